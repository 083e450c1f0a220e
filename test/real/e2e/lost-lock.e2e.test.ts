/** Tests which processes end when `raft-kv lock` loses its lock. No cluster is needed for that. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { listedByPs } from "../../../server/node/program/processes.ts";
import { runProgram } from "../../../server/node/program/run-program.ts";

/** Writes its process id to the pipe in `$0`, and works until it is ended. */
const WORK = `sh -c 'echo $$ > "$0"; exec sleep 20' "$0"`;
const TERMINATED = 143;

/** Loses the lock once the work has begun. Resolves with whether the work is still running. */
async function outlivesLock(starter: readonly string[], script: string): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-lock-"));
  try {
    const file = join(folder, "pid");
    execFileSync("mkfifo", [file]);
    const lock = new AbortController();
    const words = [...starter, "sh", "-c", script, file];
    const ended = runProgram(words, { RAFT_KV_LOCK: folder }, lock.signal);
    const work = Number(await readFile(file, "latin1"));
    assert.ok(work > 0);
    lock.abort();
    assert.equal(await ended, TERMINATED);
    const isRunning = listedByPs().some(({ pid }) => pid === work);
    if (isRunning) process.kill(work);
    return isRunning;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const ENDED: readonly (readonly [what: string, starter: readonly string[], script: string])[] = [
  ["a program that has cleared its environment", ["env", "-i"], `exec ${WORK}`],
  ["the children of a program without an environment", ["env", "-i"], `${WORK}; true`],
  ["a child that has cleared its environment", [], `env -i ${WORK}; true`],
  ["a program in a session of its own, with its children", ["setsid"], `${WORK}; true`],
  ["a process whose parent has ended", [], `(${WORK} &); sleep 20`],
];

for (const [what, starter, script] of ENDED) {
  test(`the loss of a lock ends ${what}`, async () => {
    assert.equal(await outlivesLock(starter, script), false);
  });
}

test("a service that a program has started with setsid outlives the lock", async () => {
  assert.equal(await outlivesLock([], `setsid ${WORK} & wait`), true);
});
