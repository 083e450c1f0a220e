/** Tests the times of a follower. slow-members.test.ts tests the other times on whole nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ElectionTiming } from "./election-timing.ts";

test("elections that lead to nothing are given more and more time, up to a bound", () => {
  const timing = new ElectionTiming(250);
  const drawn = [0, 1, 2, 3, 4, 5, 100].map((n) => timing.drawTimeoutMs({ below: () => 0 }, n));
  assert.deepEqual(drawn, [250, 250, 250, 500, 1_000, 1_000, 1_000]);
});

/** Returns how long a follower waits at first, and after each of these silences of its leader. */
function waitsMs(silencesMs: readonly number[], ownPauseMs: number): number[] {
  const timing = new ElectionTiming(250);
  const waits = [timing.leaderSilenceMs];
  let awakeMs = 0;
  for (const silenceMs of silencesMs) {
    awakeMs += silenceMs;
    timing.tick(ownPauseMs, awakeMs);
    timing.silenceEnded(silenceMs, awakeMs);
    waits.push(timing.leaderSilenceMs);
  }
  return waits;
}

test("a quick follower waits one timeout, and at most four for a leader that is often silent", () => {
  assert.deepEqual(waitsMs([50, 200, 400, 900, 1_800], 10), [250, 250, 400, 800, 1_000, 1_000]);
});

test("a follower that pauses waits at most four times as long as its own pauses", () => {
  assert.deepEqual(waitsMs([900, 1_800, 3_000], 400), [250, 1_000, 1_600, 1_600]);
});
