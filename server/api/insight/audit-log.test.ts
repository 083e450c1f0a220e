import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { AuditLog } from "./audit-log.ts";

function open(context: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-audit-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "audit.log");
  const warnings: string[] = [];
  const log = { warn: (_fields: object, message: string) => void warnings.push(message) };
  const entries = () =>
    readFileSync(path, "utf8")
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => JSON.parse(line));
  const clock = new ManualClock();
  return { clock, folder, path, warnings, entries, audit: new AuditLog(path, clock, log) };
}

test("no key can forge a line, and only the owner can read the file", {
  skip: process.platform === "win32" && "needs file modes",
}, async (context) => {
  const { audit, path, entries } = open(context);
  const keys = ['"}\n{"token":"admin"}', "\r\u0085\u2028\u001b[2K\u007f😀"];
  audit.add({ keys });
  await audit.flush();
  assert.match(readFileSync(path, "latin1"), /^[ -~]+\n$/u);
  assert.deepEqual(entries(), [{ keys }]);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("the file can be rotated, and tells of lines that were lost", async (context) => {
  const { audit, path, entries, warnings } = open(context);
  renameSync(path, `${path}.1`);
  mkdirSync(path);
  audit.add({ number: 1 });
  await audit.flush();
  assert.deepEqual(warnings, ["lines of the audit log are lost"]);
  rmSync(path, { recursive: true });
  audit.add({ number: 2, key: "x".repeat(16 * 1024 * 1024) });
  audit.add({ number: 3 });
  await audit.flush();
  audit.add({ number: 4 });
  await audit.flush();
  assert.deepEqual(
    entries().map(({ number, dropped }) => number ?? `${dropped} dropped`),
    [2, "2 dropped", 4],
  );
  assert.equal(audit.dropped, 2);
});

test("a file that cannot be written is refused at the start", (context) => {
  const path = join(open(context).folder, "missing", "audit.log");
  assert.throws(
    () => new AuditLog(path, new ManualClock(), { warn: () => {} }),
    /--audit-log: ENOENT/u,
  );
});

test("a named pipe without a reader holds up no stop, and a later reader gets the lines", {
  skip: process.platform === "win32" && "needs mkfifo",
}, async (context) => {
  const { audit, clock, path, warnings } = open(context);
  rmSync(path);
  execFileSync("mkfifo", [path]);
  const entry = { key: "more than a pipe holds".repeat(10_000) };
  audit.add(entry);
  const closed = audit.close();
  clock.advance(1_000);
  await closed;
  assert.deepEqual(warnings, ["lines of the audit log are lost"]);
  assert.deepEqual(JSON.parse(await readFile(path, "utf8")), entry);
});
