import assert from "node:assert/strict";
import { test } from "node:test";
import { SaturationWatch } from "./saturation.ts";

test("The advice begins after five saturated seconds, and ends within a minute", () => {
  const watch = new SaturationWatch();
  for (let second = 0; second < 5; second += 1) watch.look(1_000 * second);
  assert.deepEqual(watch.advice(2), []);
  watch.look(5_000);
  assert.match(watch.advice(2)[0]?.text ?? "", /saturated.* node 2 .* 5 s/u);
  for (let second = 0; second < 60; second += 1) watch.look(5_000);
  assert.deepEqual(watch.advice(2), []);
});
