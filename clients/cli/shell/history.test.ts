import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { LineHistory } from "./history.ts";

function historyFile(context: { after(run: () => void): void }): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-history-"));
  context.after(() => rmSync(directory, { recursive: true }));
  return join(directory, "history");
}

test("lines are kept for the next time, in a file that nobody else may read", {
  skip: process.platform === "win32" && "needs file modes",
}, (context) => {
  const path = historyFile(context);
  const env = { RAFT_KV_HISTORY: path };
  const history = new LineHistory(env);
  for (const line of ["get a", "", "put a 1"]) history.add(line);
  assert.deepEqual(new LineHistory(env).lines, ["get a", "put a 1"]);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  chmodSync(path, 0o644);
  assert.equal(new LineHistory(env).lines.length, 2);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("what may hold a token or a secret is not kept, nor what begins with a space", (context) => {
  const path = historyFile(context);
  const history = new LineHistory({ RAFT_KV_HISTORY: path });
  for (const line of [
    "put a 1 --lock backup;17",
    "put a 1 --lock=backup;17",
    "get a -e https://ana:pw@example.org",
    "put api-token abc",
    "put db/password abc",
    " put a 1",
  ]) {
    history.add(line);
  }
  history.add("get a");
  assert.equal(readFileSync(path, "utf8"), "get a\n");
});

test("a file that grew long is cut, and one that cannot be written is done without", (context) => {
  const path = historyFile(context);
  writeFileSync(path, Array.from({ length: 2_500 }, (_, at) => `get ${at}\n`).join(""));
  const { lines } = new LineHistory({ RAFT_KV_HISTORY: path });
  assert.deepEqual([lines.length, lines.at(-1)], [1_000, "get 2499"]);
  assert.equal(readFileSync(path, "utf8").split("\n").length, 1_001);
  const none = new LineHistory({ RAFT_KV_HISTORY: "/no/such/directory/history" });
  none.add("get a");
  assert.deepEqual(none.lines, []);
});
