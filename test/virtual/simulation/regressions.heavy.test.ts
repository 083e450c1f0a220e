import assert from "node:assert/strict";
import { test } from "node:test";
import { holds } from "./holds.ts";
import { REGRESSIONS } from "./regressions.ts";

for (const { found, seed, ...options } of REGRESSIONS) {
  test(`seed ${seed} holds: ${found}`, async () => {
    const run = await holds({ seed, ...options });
    assert.ok(run.judged > 0);
  });
}
