import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { readPromptly } from "./read-promptly.ts";

const skip = process.platform !== "linux" && "needs /proc, and a pipe opened in both directions";

function newPipe(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-pipe-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "key.pem");
  execFileSync("mkfifo", [path]);
  return path;
}

test("A pipe with a missing or silent writer blocks nothing", { skip }, (t) => {
  const path = newPipe(t);
  assert.equal(readPromptly(path), "");
  const writer = openSync(path, "r+");
  t.after(() => closeSync(writer));
  assert.throws(() => readPromptly(path, 2), /did not end within 2 ms/u);
});

test("A pipe whose writer waits for a reader is read to its end", { skip }, async (t) => {
  const path = newPipe(t);
  const writer = spawn("sh", ["-c", 'echo; { echo one; sleep 0.02; echo two; } > "$0"', path]);
  t.after(() => writer.kill());
  // After its empty line, the writer next sleeps in `open`. Polling the pipe instead could close
  // the pipe just as the writer opens it, which ends the writer with SIGPIPE.
  await once(writer.stdout, "data");
  while (!readFileSync(`/proc/${writer.pid}/stat`, "utf8").includes(") S ")) await sleep(1);
  assert.equal(readPromptly(path, 60_000), "one\ntwo\n");
});
