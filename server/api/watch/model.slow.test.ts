import assert from "node:assert/strict";
import { test } from "node:test";
import { runModel } from "./testing/run-model.ts";

test("whoever is slow, leaves and comes back hears each change once and in order", () => {
  let heard = 0;
  for (let seed = 1; seed <= 40; seed += 1) {
    try {
      heard += runModel(seed, 1_500);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
  assert.ok(heard > 20_000, `${heard} changes are enough to find something`);
});
