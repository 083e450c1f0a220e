import assert from "node:assert/strict";
import { test } from "node:test";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { NestedPut } from "./nested-transaction.ts";
import { SortedPuts } from "./sorted-puts.ts";

const PUT = { kind: "put", value: undefined, type: "text", wantPrevious: false } as const;

test("the weight of a key or range is the sum of the weights of its puts", () => {
  const keys = ["d", "b", "b\0", "bb", "f", "b", "\xff"];
  // Each put has a bit of its own as its weight.
  const puts = keys.map((key, at): NestedPut => ({ ...PUT, key: rangeOf(key), lease: 2 ** at }));
  const sorted = new SortedPuts(puts, ({ lease }) => Number(lease));
  const sumOf = (isIn: (key: string) => boolean): number =>
    keys.reduce((sum, key, at) => sum + (isIn(key) ? 2 ** at : 0), 0);
  const bounds = ["", "a", "c", "\xff\xff", ...keys];
  for (const start of bounds) {
    const single = sumOf((key) => key === start);
    assert.equal(sorted.weightIn({ key: rangeOf(start) }), single);
    for (const end of [undefined, ...bounds]) {
      const range = { start: rangeOf(start), end: end === undefined ? end : rangeOf(end) };
      const expected = sumOf((key) => key >= start && (end === undefined || key < end));
      assert.equal(sorted.weightIn(range), expected, `${start} to ${end}`);
    }
  }
});
