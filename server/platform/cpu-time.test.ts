/** The clock by which scripts are ended. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { cpuClock } from "./cpu-time.ts";

test("the CPU time is that of the thread, or else that of the process", {
  skip: process.platform === "win32" && "needs to delete an open file",
}, (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-cpu-"));
  context.after(() => rmSync(directory, { recursive: true }));
  context.mock.method(process, "cpuUsage", () => ({ user: 5_000, system: 2_000 }));
  const file = join(directory, "schedstat");
  assert.equal(cpuClock(file)(), 7);
  writeFileSync(file, "0 0 0\n");
  assert.equal(cpuClock(file)(), 7);
  writeFileSync(file, "12500000 999 3\n");
  const clock = cpuClock(file);
  assert.equal(clock(), 12.5);
  writeFileSync(file, "20000000 999 4\n");
  assert.equal(clock(), 20);
});
