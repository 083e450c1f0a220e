/** Tests an upgrade to the next version and back on real processes, while clients write. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { Journey } from "../runs/grow/journey.ts";
import { thereAndBack } from "../support/upgrade/there-and-back.ts";

test("an upgrade, its way back and its end lose nothing and show nobody an error", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-next-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const flags = ["--snapshot-every-entries", `${sized(150, 400)}`];
  const options = { clients: 4, calmMsMax: sized(100, 16), seed: 1, places: 3, flags };
  const report = await Journey.run(options, (journey) => thereAndBack(journey, directory));
  assert.deepEqual(report.violations, []);
  assert.ok(report.acknowledged > 100, `${report.acknowledged} writes`);
  t.diagnostic(`the longest pause: ${report.longestPauseMs.toFixed(0)} ms`);
});
