import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "../../../raft/index.ts";
import { WritePace } from "./write-pace.ts";

const ENTRY: Entry = {
  type: "time",
  group: 0,
  term: 1,
  index: 1,
  time: 0,
  encoded: new Uint8Array(2 * 1024 * 1024),
};

function setUp(electionTimeoutMs = 1_000) {
  const state = { isBehind: true, nowMs: 0 };
  const deps = { isBehind: () => state.isBehind, now: () => state.nowMs, electionTimeoutMs };
  const pace = new WritePace(deps);
  const started: string[] = [];
  const admit = (names: string, entries = [ENTRY], mustSyncHardState = false): void => {
    for (const name of names) pace.admit({ entries, mustSyncHardState }, () => started.push(name));
  };
  const startedAt = (nowMs: number): string => {
    state.nowMs = nowMs;
    pace.tick();
    return started.join("");
  };
  return { state, admit, started, startedAt };
}

test("while a snapshot is behind, 4 MiB of writes start after each pause", () => {
  const { admit, startedAt } = setUp();
  admit("abcde");
  assert.deepEqual([249, 250, 499, 500, 750].map(startedAt), ["", "ab", "ab", "abcd", "abcde"]);
});

test("a pause is no longer than the election timeout", () => {
  const { admit, startedAt } = setUp(50);
  admit("a");
  assert.deepEqual([49, 50].map(startedAt), ["", "a"]);
});

test("once the snapshot has caught up, writes start in their order, and then at once", () => {
  const { state, admit, started, startedAt } = setUp();
  admit("abc");
  state.isBehind = false;
  admit("d");
  assert.deepEqual([10, 20].map(startedAt), ["ab", "abcd"]);
  admit("e");
  assert.equal(started.at(-1), "e");
});

test("a vote does not wait, and takes earlier writes with it", () => {
  const { admit, started } = setUp();
  admit("abc");
  admit("v", [], true);
  admit("w");
  assert.equal(started.join(""), "abcv");
});
