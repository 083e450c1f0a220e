import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { HashIndex, SlotTable } from "./hash-index.ts";

const SLOTS = 400;
const KEYS = { keyOf: (slot: number) => rangeOf(`key ${slot}`) };

/** Hashes that no good function would return. */
const HASHES: Readonly<Record<string, (slot: number) => number>> = {
  "all the same": () => 5,
  "all the same, and negative": () => -1,
  "homes around the end": (slot) => 0x7fff_fff0 + (slot % 16),
  "alike until the table grows": (slot) => 1 + (slot << 5),
  random: (slot) => Math.imul(slot + 1, 0x9e3779b1) | 1,
};

for (const [shape, hashOf] of Object.entries(HASHES)) {
  test(`slots are found by their keys whatever the hashes: ${shape}`, () => {
    const random = new SeededRandom(7);
    const table = new SlotTable();
    const taken = new Set<number>();
    const find = (slot: number): number => table.find(hashOf(slot), KEYS.keyOf(slot), KEYS);
    for (let step = 0; step < 6_000; step += 1) {
      const slot = 1 + random.below(SLOTS);
      const isFilling = Math.floor(step / 1_000) % 2 === 0;
      const isWanted = random.below(10) < (isFilling ? 8 : 2);
      if (isWanted && !taken.has(slot)) {
        table.add(hashOf(slot), slot);
        taken.add(slot);
      } else if (!isWanted && taken.delete(slot)) {
        table.remove(hashOf(slot), slot);
      }
      const other = 1 + random.below(SLOTS);
      assert.equal(find(other), taken.has(other) ? other : 0);
    }
    for (const slot of taken) table.remove(hashOf(slot), slot);
    assert.deepEqual([table.places, table.displacement], [16, 0], "emptied");
  });
}

test("a table refuses the hash 0, and the removal of a slot that it does not contain", () => {
  const table = new SlotTable();
  assert.throws(() => table.add(0, 1), /free place/);
  table.add(7, 1);
  assert.throws(() => table.remove(7, 2), /is here/);
});

/**
 * Each pair of words has an alternative that a hash based on multiplying and shifting cannot
 * distinguish, regardless of its initial value. This gives 2^17 keys with the same hash.
 */
function chosen(n: number): string {
  const pair = (bit: number): string => ((n >> bit) & 1 ? "aaa\x80aa\x01\x80" : "aaa\0aa\0\0");
  return Array.from({ length: 17 }, (_, bit) => pair(bit)).join("");
}

/** Keys as applications create them: they differ at the beginning, at the end or in the middle. */
const FAMILIES: Readonly<Record<string, (n: number) => string>> = {
  "a common beginning": (n) => `/registry/pods/default/${n}`,
  "a common ending": (n) => `${n}/the same end of many keys`,
  "numbers in four bytes": (n) =>
    String.fromCharCode(n >>> 24, (n >> 16) & 255, (n >> 8) & 255, n & 255),
  "bits that cancel each other out": chosen,
  "one letter, more and more often": (n) => "a".repeat(n % 1_000) + String.fromCharCode(n / 1_000),
};

for (const [family, keyNumber] of Object.entries(FAMILIES)) {
  test(`keys stay close to their ideal places: ${family}`, () => {
    const index = new HashIndex({ keyOf: (slot) => rangeOf(keyNumber(slot)) });
    const count = 20_000;
    for (let slot = 1; slot <= count; slot += 1) index.add(rangeOf(keyNumber(slot)), slot);
    // The expected distance for linear probing with a perfect hash is (1 / (1 - load) - 1) / 2,
    // which is up to 1.5 here.
    const mean = index.displacement / count;
    assert.ok(mean < 1.8, `${mean} places from home`);
    for (let slot = 1; slot <= count; slot += 97) {
      assert.equal(index.find(rangeOf(keyNumber(slot))), slot);
    }
  });
}
