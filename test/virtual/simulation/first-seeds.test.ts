/**
 * Runs a few seeds of the simulator. simulation.heavy.test.ts runs many, and checks which faults
 * they had.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as letSignalsIn } from "node:timers/promises";
import { holds } from "./holds.ts";

const SEEDS = 2;
const DURATION_MS = 8_000;

test(`every promise holds over ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const run = await holds({ seed, durationMs: DURATION_MS });
    assert.ok(run.judged > 0, `seed ${seed} answers somebody`);
    // A run never waits for the event loop, so signals that stop the tests would be ignored without
    // this.
    await letSignalsIn();
  }
});
