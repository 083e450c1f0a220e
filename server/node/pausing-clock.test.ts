import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { pausingClock } from "./pausing-clock.ts";

test("a timer is delayed by the pauses since its start, and can still be cancelled", () => {
  const real = new ManualClock();
  let pausedMs = 500;
  const clock = pausingClock(real, () => pausedMs);
  const fired: string[] = [];
  clock.after(100, () => fired.push("kept"));
  const cancelled = clock.after(100, () => fired.push("cancelled"));
  pausedMs += 50;
  real.advance(149);
  assert.deepEqual([...fired], []);
  cancelled.cancel();
  real.advance(1);
  assert.deepEqual(fired, ["kept"]);
});
