import assert from "node:assert/strict";
import { test } from "node:test";
import { ClockOffset } from "./clock-offset.ts";

test("A date that arrives just before a short jump is converted as after the jump", () => {
  const offsetWith = (storedMs: number | undefined, wallTimeMs: number): number =>
    new ClockOffset(() => storedMs).between({ clusterTime: 0, wallTimeMs });
  assert.equal(offsetWith(5_000, 5_330), 5_000);
  assert.equal(offsetWith(5_000, 4_900), 4_900);
  assert.equal(offsetWith(5_000, 60_000), 60_000);
  assert.equal(offsetWith(Number.POSITIVE_INFINITY, 5_330), 5_330);
  assert.equal(offsetWith(undefined, 5_330), 5_330);
});

test("A deadline follows from the stored offset, however old the node's cluster time is", () => {
  const clocks = { clusterTime: 0, wallTimeMs: 60_000 };
  assert.equal(new ClockOffset(() => 5_000).forDeadline(clocks), 5_000);
  assert.equal(new ClockOffset().forDeadline(clocks), 60_000);
});
