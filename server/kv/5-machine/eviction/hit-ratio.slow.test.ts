/** The hit ratio of a quota under several loads, beside that of an exact LRU. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { sized } from "../../../../raft/testing/sized.ts";
import { CACHE_LOADS, leadMinOf, ratioOfQuota } from "../../testing/cache-loads.ts";
import { ratioOfLru } from "../../testing/cache-trace.ts";

const ENTRIES = sized(300, 3_000);

for (const [name, load] of Object.entries(CACHE_LOADS)) {
  const claim = load.isStatic === true ? "three points above" : "within five points of";
  test(`${name}: the hit ratio is ${claim} an exact LRU`, () => {
    const trace = load.trace(new SeededRandom(1), ENTRIES, 30 * ENTRIES);
    const ratio = ratioOfQuota(trace, ENTRIES, load);
    const exact = ratioOfLru(trace, ENTRIES);
    assert.ok(ratio >= exact + leadMinOf(load), `${ratio}, exact LRU ${exact}`);
  });
}
