/**
 * Tests changes of the membership on real processes while clients write. `npm run long -- grow`
 * tests more of them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { Journey } from "../runs/grow/journey.ts";
import { byCommand } from "../runs/grow/long.ts";

test("a cluster grows, moves and shrinks without an error or a lost write", async (t) => {
  const options = { clients: 4, calmMsMax: sized(48, 16), seed: 1, places: 6 };
  const report = await Journey.run(options, async (journey) => {
    await journey.add();
    await journey.add();
    await journey.replace(1, (old, next) => byCommand(journey, old, next));
    await journey.move(2);
    await journey.remove(await journey.leader());
    assert.equal(journey.ids.length, 2);
  });
  assert.deepEqual(report.violations, []);
  assert.ok(report.acknowledged > 100, `${report.acknowledged} writes`);
  t.diagnostic(`the longest pause: ${report.longestPauseMs.toFixed(0)} ms`);
});
