import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { NestedOperation } from "./nested-transaction.ts";
import { writesTwice } from "./written-twice.ts";

function put(key: string): NestedOperation {
  const rest = { type: "text", lease: 0, wantPrevious: false } as const;
  return { kind: "put", key: rangeOf(key), value: rangeOf("v"), ...rest };
}

function remove(start: string, end?: string): NestedOperation {
  const keys = { start: rangeOf(start), end: end === undefined ? undefined : rangeOf(end) };
  return { kind: "delete", keys, wantPrevious: false };
}

function inner(whenMet: NestedOperation[], otherwise: NestedOperation[] = []): NestedOperation {
  return { kind: "transaction", transaction: { compares: [], whenMet, otherwise } };
}

function isTwice(...whenMet: NestedOperation[]): boolean {
  const first = writesTwice({ compares: [], whenMet, otherwise: [] });
  assert.equal(writesTwice({ compares: [], whenMet: [], otherwise: whenMet }), first);
  return first;
}

test("a key may be put only once, and may not also be deleted", () => {
  assert.ok(!isTwice(put("a"), put("b")));
  assert.ok(isTwice(put("a"), put("a")));
  assert.ok(isTwice(put("b"), remove("a", "c")));
  assert.ok(isTwice(remove("a"), put("z")));
  assert.ok(!isTwice(put("c"), remove("a", "c")));
  assert.ok(!isTwice(remove("a", "c"), remove("b", "d")), "deletions may overlap");
});

test("branches exclude each other, and inner transactions count for the outer one", () => {
  assert.ok(!isTwice(inner([put("a")], [put("a")])));
  assert.ok(isTwice(inner([put("a")]), inner([], [put("a")])));
  assert.ok(isTwice(inner([inner([put("a")])]), put("a")));
  assert.ok(isTwice(inner([], [remove("a", "b")]), put("a")));
  assert.ok(isTwice(inner([remove("a", "b")]), inner([put("a")])));
  assert.ok(!isTwice(inner([put("a")]), inner([remove("a", "b")])), "as etcd allows");
  assert.ok(isTwice(inner([put("a"), put("a")])));
});

test("several range deletions cover exactly the union of their ranges", () => {
  const random = new SeededRandom(3);
  for (let run = 0; run < 300; run += 1) {
    const spans = Array.from({ length: 1 + random.below(6) }, () => {
      const from = random.below(20);
      return { from, to: random.below(12) === 0 ? 99 : from + random.below(5) };
    });
    const name = (number: number): string => String.fromCharCode(65 + number);
    const deletions = spans.map(({ from, to }) =>
      to === 99 ? remove(name(from)) : remove(name(from), name(to)),
    );
    for (let key = 0; key < 26; key += 1) {
      const isCovered = spans.some(({ from, to }) => key >= from && key < to);
      assert.equal(isTwice(...deletions, put(name(key))), isCovered, JSON.stringify([spans, key]));
    }
  }
});
