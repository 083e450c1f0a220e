import assert from "node:assert/strict";
import { test } from "node:test";
import { holds } from "./holds.ts";
import { REGRESSIONS } from "./regressions.ts";

for (const { seed, hasIndexes = false, ...options } of REGRESSIONS) {
  test(`seed ${seed} holds`, async () => {
    const run = await holds({ seed, noIndexes: !hasIndexes, ...options });
    assert.ok(run.judged > 0);
  });
}
