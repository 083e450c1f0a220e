import assert from "node:assert/strict";
import { test } from "node:test";
import { StandstillWatch } from "./standstill-watch.ts";

test("a commit index that stands still for two seconds with entries behind it is noticed", () => {
  const watch = new StandstillWatch();
  watch.tick(1_000, 7, false);
  watch.tick(9_000, 7, false);
  assert.equal(watch.isStandingStill, false, "nothing waits for its commit");
  watch.tick(9_010, 7, true);
  watch.tick(10_990, 7, true);
  assert.equal(watch.isStandingStill, false);
  watch.tick(11_000, 7, true);
  assert.equal(watch.isStandingStill, true);
  watch.tick(11_010, 8, true);
  assert.equal(watch.isStandingStill, false, "it moves again");
});

test("A standstill is reported after five seconds, or later if the work has been that slow", () => {
  const watch = new StandstillWatch();
  const longAt = (nowMs: number, count: number): number | undefined => {
    watch.tick(nowMs, count, true);
    return watch.longMs;
  };
  assert.deepEqual([longAt(0, 1), longAt(4_990, 1)], [undefined, undefined]);
  assert.deepEqual([longAt(5_000, 1), longAt(5_000, 2)], [5_000, undefined]);
  assert.deepEqual([longAt(10_000, 2), longAt(10_000, 3)], [5_000, undefined]);
  assert.deepEqual([longAt(15_000, 3), longAt(18_000, 3)], [undefined, 8_000]);
});
