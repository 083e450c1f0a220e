/**
 * What feature level 10 means. Its entries do what those of level 9 do (level-9-meaning.test.ts),
 * and it adds settings that every member obeys. Nothing here may change, for the reasons and with
 * the exception in level-8-meaning.test.ts.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LEGACY_XINFO, REDIS_OUTAGES, WALL_OFFSET } from "../3-execution/system/system-space.ts";
import { encodeSystemWrite } from "../index.ts";
import { LEVEL_9, LEVEL_10 } from "../testing/levels.ts";
import { RecordedLog, STORES } from "../testing/recorded-log.ts";
import { encodeWallOffset } from "../testing/wall-offset.ts";

for (const [store, openStore] of Object.entries(STORES)) {
  test(`An upgrade to level 10 adds nothing to the state (${store})`, () => {
    const upgraded = new RecordedLog(openStore, LEVEL_9);
    upgraded.raiseLevel(LEVEL_10);
    const states = [new RecordedLog(openStore, LEVEL_10), upgraded].map(
      ({ machine }) => `${machine.hash.value} at ${machine.revision}`,
    );
    assert.deepEqual(states, ["194af05d66e0f173 at 0", "194af05d66e0f173 at 0"]);
  });

  test(`The settings of level 10 keep their records (${store})`, () => {
    const log = new RecordedLog(openStore, LEVEL_10);
    const { system } = log.machine.reader;
    const records = { [LEGACY_XINFO]: "1", [REDIS_OUTAGES]: "1", [WALL_OFFSET]: "Infinity" };
    const changes = Object.entries(records).map(([name, value]) => ({ name, value, ttlMs: 0 }));
    log.apply(encodeSystemWrite({ compares: [], changes }));
    assert.equal(system.clockOffsetMs, Number.POSITIVE_INFINITY);
    log.apply(encodeWallOffset(system, 1_800_000_000_000));
    assert.equal(system.clockOffsetMs, 1_800_000_000_000);
    assert.deepEqual(log.digests(), { results: "1099a9af0a046232", states: "69c2ac5855441363" });
  });
}
