/** A node whose lock of the data directory is lost, or cannot be checked. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import { singleNode, start } from "../support/lone-node.ts";

const home = mkdtempSync(join(tmpdir(), "raft-kv-lock-"));
after(() => rmSync(home, { recursive: true, force: true }));

test("an idle node whose lock was removed ends with a failure", async (context) => {
  const { words, data } = await singleNode(home);
  const node = start(context, [process.execPath], words);
  await node.says("won the election");
  rmSync(join(data, "lock"), { recursive: true });
  await until(
    { what: "the node ends", limitMs: PATIENCE_MS },
    () => node.child.exitCode ?? undefined,
  );
  assert.equal(await node.ended, 1);
  assert.match(node.output(), /the lock of .* is lost/u);
});

test("an embedded node that lost its directory answers nothing, and can be closed", async (t) => {
  const { data, peer, url } = await singleNode(home);
  const failures: Error[] = [];
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const onFailure = (error: Error): void => void failures.push(error);
  const cluster = `1=${peer}/${new URL(url).host}`;
  const node = createNode({ id: 1, cluster, data, log, onFailure });
  t.after(() => node.close());
  await node.ready();
  const ask = async (init: RequestInit = {}): Promise<number> =>
    (await node.fetch(new Request("http://localhost/v1/kv/a", init))).status;
  assert.equal(await ask({ method: "PUT", body: "x" }), 200);
  // The machine wakes from an hour's sleep, during which another one has taken the directory.
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + 3_600_000);
  writeFileSync(join(data, "lock-owner"), "the successor");
  const answers = Promise.all([ask(), ask({ method: "PUT", body: "y" })]);
  await until({ what: "the node fails", limitMs: PATIENCE_MS }, async () => failures[0]);
  assert.match(String(failures[0]), /the lock of .* is lost/u);
  await node.close();
  for (const status of await answers) assert.ok(status >= 500, `${status}`);
  assert.equal(readFileSync(join(data, "lock-owner"), "utf8"), "the successor");
  assert.ok(existsSync(join(data, "lock")));
});

test("an embedded node whose lock was removed fails once, and can be created again", async (t) => {
  const { data, peer, url } = await singleNode(home);
  const failures: Error[] = [];
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const onFailure = (error: Error): void => void failures.push(error);
  const options = { id: 1, cluster: `1=${peer}/${new URL(url).host}`, data, log, onFailure };
  const node = createNode(options);
  t.after(() => node.close());
  await node.kv.put("a", "kept");
  rmSync(join(data, "lock"), { recursive: true });
  await until({ what: "the node fails", limitMs: PATIENCE_MS }, async () => failures[0]);
  await node.close();
  const again = createNode(options);
  t.after(() => again.close());
  assert.equal((await again.kv.get("a"))?.value, "kept");
  assert.equal(failures.length, 1);
});

for (const engine of ["memory", "disk"]) {
  test(`only probes and stale reads pass while the check of the lock hangs: ${engine}`, {
    skip: process.platform !== "linux" && "needs a named pipe",
  }, async (context) => {
    const { words, data, url } = await singleNode(home);
    const flags = ["--engine", engine, "--lease-drift-bound", "0.1"];
    // The signal moves the wall clock, as a suspension does, so that the lock must be checked.
    const suspension = `data:text/javascript,process.on("SIGURG", () => {
      const { now } = Date; Date.now = () => now() + 60_000; console.log("suspended"); })`;
    const nfs = `data:text/javascript,import fs from "node:fs"; const { statfsSync } = fs;
      fs.statfsSync = (path) => ({ ...statfsSync(path), type: 0x6969 })`;
    const launcher = [process.execPath, "--import", suspension, "--import", nfs];
    const node = start(context, launcher, [...words, ...flags]);
    const statusOf = async (path: string, init: RequestInit = {}): Promise<number> =>
      (await fetch(`${url}${path}`, { ...init, signal: AbortSignal.timeout(PATIENCE_MS) })).status;
    const put = (key: string) => statusOf(`/v1/kv/${key}`, { method: "PUT", body: "x" });
    const patience = { what: "a write succeeds", limitMs: PATIENCE_MS };
    await node.says('"serving"');
    await until(patience, async () => (await put("a")) === 200 || undefined);
    // A read of a named pipe hangs like that of a file whose server does not answer.
    const owner = join(data, "lock-owner");
    renameSync(owner, `${owner}.kept`);
    execFileSync("mkfifo", [owner]);
    const pipe = openSync(owner, "r+");
    node.child.kill("SIGURG");
    await node.says("suspended");
    const answered: number[] = [];
    const held = [statusOf("/v1/kv/a"), put("b")].map(async (call) => answered.push(await call));
    const unready = { ...patience, what: "the node is not ready" };
    await until(unready, async () => (await statusOf("/readyz")) === 503 || undefined);
    assert.equal(await statusOf("/livez"), 200);
    assert.equal(await statusOf("/v1/kv/a?consistency=stale"), 200);
    assert.equal(await statusOf("/v1/kv/b?consistency=stale"), 404);
    assert.deepEqual(answered, []);
    renameSync(`${owner}.kept`, owner);
    closeSync(pipe);
    await Promise.all(held);
    assert.deepEqual(answered, [200, 200]);
  });
}
