import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "./clock.ts";

function timers(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;
}

test("a delay beyond what a timer can take never ends, instead of at once", () => {
  const before = timers();
  const stop = systemClock.after(2 ** 31 - 1, () => {});
  assert.equal(timers(), before + 1);
  stop();
  systemClock.after(2 ** 31, () => {});
  systemClock.after(Number.POSITIVE_INFINITY, () => {});
  assert.equal(timers(), before);
});

test("A deadline that has passed gives no timer a negative delay", (t) => {
  const setTimer = t.mock.method(globalThis, "setTimeout");
  systemClock.after(-200, () => {})();
  assert.equal(setTimer.mock.calls[0]?.arguments[1], 0);
});
