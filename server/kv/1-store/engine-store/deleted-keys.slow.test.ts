import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf, textOf } from "../bytes/byte-range.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { DeletedKeys, type MergedKeys } from "./deleted-keys.ts";

const CHANGES = 60_000;

function allOf(keys: MergedKeys): string[] {
  const found: string[] = [];
  for (; keys.next !== undefined; keys.pass()) found.push(textOf(keys.next));
  return found;
}

test("the keys deleted since a change are listed in order and without duplicates, across parts", () => {
  const random = new SeededRandom(3);
  const deleted = new DeletedKeys(new BtreeEngine());
  /** The places of each key's deletions among the changes. */
  const places = new Map<string, number[]>();
  for (let place = 1; place <= CHANGES; place += 1 + random.below(20)) {
    const key = `key ${random.below(2_000)}`;
    deleted.add(rangeOf(key), place);
    places.set(key, [...(places.get(key) ?? []), place]);
  }
  const trimmed = CHANGES / 4;
  for (const [key, all] of places) {
    for (const place of all) if (place < trimmed) deleted.remove(rangeOf(key), place);
  }
  for (let run = 0; run < 60; run += 1) {
    const first = trimmed + random.below(CHANGES - trimmed);
    const start = `key ${random.below(10)}`;
    const end = `key ${random.below(10)}`;
    const reverse = run % 2 === 0;
    const range = { start: rangeOf(start), end: rangeOf(end), reverse };
    const expected = [...places]
      .flatMap(([key, all]) => (all.some((place) => place >= first) ? [key] : []))
      .filter((key) => key >= start && key < end)
      .sort((a, b) => (a < b ? -1 : 1));
    const found = allOf(deleted.since(first, CHANGES, range));
    assert.deepEqual(found, reverse ? expected.reverse() : expected);
  }
});
