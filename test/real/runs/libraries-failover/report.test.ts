import assert from "node:assert/strict";
import { test } from "node:test";
import { longestPauseMs, problemsOf, type Result } from "./report.ts";

function after(pauseMs: number | undefined, more: Partial<Result> = {}): Result {
  return { pauseMs, errors: [], doubled: 0, lost: 0, ...more };
}

test("a set-up has recovered only when its writes are steady again", () => {
  const writes = [100, 6_000, 7_000, 8_000, 9_000];
  assert.equal(longestPauseMs(writes.slice(0, 1), 0, 5_000), undefined);
  assert.equal(longestPauseMs(writes.slice(0, 3), 0, 7_100), undefined);
  assert.equal(longestPauseMs(writes, 0, 9_100), 5_900);
  assert.equal(longestPauseMs(writes, 0, 12_000), undefined);
});

test("a set-up must recover in time if it recovers with Redis, and never lose a write", () => {
  const count = (here: Result, redis: Result, anySpeed = false): number =>
    problemsOf("jedis", "kill", { here, redis }, anySpeed).length;
  assert.equal(count(after(4_900), after(1_000)), 0);
  assert.equal(count(after(5_100), after(1_000)), 1);
  assert.equal(count(after(5_100), after(1_000), true), 0);
  assert.equal(count(after(21_000), after(20_000)), 0);
  assert.equal(count(after(undefined), after(20_000), true), 1);
  assert.equal(count(after(undefined), after(undefined)), 0);
  assert.equal(count(after(1_000, { lost: 1 }), after(undefined), true), 1);
});

test("ioredis must not notice a planned restart", () => {
  for (const more of [{ errors: ["closed"] }, { doubled: 1 }]) {
    const compared = { here: after(300, more), redis: after(300) };
    assert.equal(problemsOf("ioredis", "restart", compared, true).length, 1);
  }
});
