import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { sortedSlots } from "./sort-slots.ts";

const FIRST = 1_000;
const FAMILIES: Readonly<Record<string, (n: number) => string>> = {
  "numbers of any length": (n) => String(n),
  "families with long common beginnings": (n) => `/${n % 3}/registry/pods/${n % 5}/default/${n}`,
  "keys that are prefixes of each other": (n) => "a".repeat(n % 400),
  "zeros at the end": (n) => String.fromCharCode(n % 3, 255) + "\0".repeat(n % 70),
  "any bytes": (n) => Buffer.from([n * 7, n >> 8, n, n * 31]).toString("latin1"),
};

for (const [family, keyNumber] of Object.entries(FAMILIES)) {
  test(`slots are sorted in the byte order of their keys: ${family}`, () => {
    const random = new SeededRandom(1);
    for (const count of [1, 2, 12, 13, 3_000]) {
      const keys = Array.from({ length: count }, () => keyNumber(random.below(100_000)));
      const keyAt = (slot: number): string => keys[slot - FIRST] ?? "";
      const slots = [
        ...sortedSlots(FIRST, FIRST + count, { keyOf: (slot) => rangeOf(keyAt(slot)) }),
      ];
      assert.deepEqual(
        slots.map(keyAt),
        keys.toSorted((a, b) => (a < b ? -1 : 1)),
      );
      assert.equal(new Set(slots).size, count);
    }
  });
}
