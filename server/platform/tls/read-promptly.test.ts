import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { readPromptly } from "./read-promptly.ts";

const skip = process.platform !== "linux" && "needs Linux, to open a pipe in both directions";

test("A pipe is read to its end, but a missing or silent writer blocks nothing", { skip }, (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-pipe-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "key.pem");
  execFileSync("mkfifo", [path]);
  assert.equal(readPromptly(path), "");
  const writer = openSync(path, "r+");
  assert.throws(() => readPromptly(path, 2), /did not end within 2 ms/u);
  closeSync(writer);
  spawn("sh", ["-c", '{ echo one; sleep 0.02; echo two; } > "$0"', path], { stdio: "ignore" });
  const untilMs = Date.now() + 60_000;
  let text = "";
  while (text === "" && Date.now() < untilMs) text = readPromptly(path, 60_000);
  assert.equal(text, "one\ntwo\n");
});
