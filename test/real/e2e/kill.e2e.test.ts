import assert from "node:assert/strict";
import { test } from "node:test";
import { runKill } from "../runs/kill/run.ts";

test("four rounds of kill -9 under load lose nothing and apply nothing twice", async () => {
  const seed = 20;
  const report = await runKill({ cycles: 4, seed, nodes: 3, writers: 4 });
  assert.deepEqual(report.violations, [], `seed ${seed}`);
  assert.ok(report.acknowledged >= 100, `only ${report.acknowledged} writes, seed ${seed}`);
});
