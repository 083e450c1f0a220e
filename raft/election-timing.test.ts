/** Tests the random timeout. slow-members.test.ts tests the other times on whole nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ElectionTiming } from "./election-timing.ts";

test("elections that lead to nothing are given more and more time, up to a bound", () => {
  const timing = new ElectionTiming(250);
  const drawn = [0, 1, 2, 3, 4, 5, 100].map((n) => timing.drawTimeoutMs({ below: () => 0 }, n));
  assert.deepEqual(drawn, [250, 250, 250, 500, 1_000, 1_000, 1_000]);
});
