import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { compareRanges, rangeOf, textOf } from "../bytes/byte-range.ts";
import { KeyTree } from "./tree.ts";

/** The existing keys by slot. */
class KeyTable {
  readonly keys = new Map<number, string>();

  added(slot: number) {
    return { key: this.keyOf(slot), slot };
  }

  keyOf(slot: number) {
    const key = this.keys.get(slot);
    assert(key !== undefined, `slot ${slot} has no key`);
    return rangeOf(key);
  }
}

const FAMILIES: Readonly<Record<string, (n: number) => string>> = {
  "numbers of equal length": (n) => String(n).padStart(12, "0"),
  "a long common beginning": (n) => `/registry/pods/default/${n}`,
  "one letter, more and more often": (n) => "a".repeat(1 + (n % 900)),
  "zeros behind zeros": (n) => "\0".repeat(n % 40) + String.fromCharCode(n % 256),
  "any bytes": (n) => Buffer.from([n * 7, n >> 8, n, n * 31]).toString("latin1"),
};

const PRESENT = Number.POSITIVE_INFINITY;

interface Bounds {
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
}

function keysOf(
  tree: KeyTree,
  table: KeyTable,
  { start, end, reverse }: Bounds = {},
  revision = PRESENT,
): string[] {
  const seen: string[] = [];
  const range = {
    start: start === undefined ? undefined : rangeOf(start),
    end: end === undefined ? undefined : rangeOf(end),
    reverse,
  };
  tree.scan(range, revision, (slot) => seen.push(textOf(table.keyOf(slot))) > 0);
  return seen;
}

for (const [family, keyNumber] of Object.entries(FAMILIES)) {
  test(`keys stay sorted through inserts and removals: ${family}`, () => {
    const random = new SeededRandom(3);
    const table = new KeyTable();
    const tree = new KeyTree(table);
    const slots = new Map<string, number>();
    for (let step = 1; step <= 9_000; step += 1) {
      const key = keyNumber(random.below(2_500));
      const slot = slots.get(key);
      const isGrowing = Math.floor(step / 3_000) % 2 === 0;
      if (slot === undefined && (isGrowing || random.below(4) === 0)) {
        table.keys.set(step, key);
        slots.set(key, step);
        tree.insert(table.added(step));
      } else if (slot !== undefined && (!isGrowing || random.below(4) === 0)) {
        tree.remove(slot);
        table.keys.delete(slot);
        slots.delete(key);
      }
      if (step % 1_000 !== 0) continue;
      assert.equal(tree.check(), slots.size);
      const sorted = [...slots.keys()].sort((a, b) => (a < b ? -1 : 1));
      assert.deepEqual(keysOf(tree, table), sorted);
      const from = keyNumber(random.below(2_500));
      const range = { start: rangeOf(from), end: undefined };
      assert.equal(tree.count(range), sorted.filter((each) => each >= from).length);
      const start = keyNumber(random.below(2_500));
      const end = keyNumber(random.below(2_500));
      const between = sorted.filter((each) => each >= start && each < end);
      assert.deepEqual(keysOf(tree, table, { start, end }), between);
      assert.deepEqual(keysOf(tree, table, { start, end, reverse: true }), between.toReversed());
    }
    for (const slot of slots.values()) tree.remove(slot);
    assert.equal(tree.check(), 0);
  });
}

for (const [family, keyNumber] of Object.entries(FAMILIES)) {
  test(`only scans of earlier revisions visit deleted keys: ${family}`, () => {
    const random = new SeededRandom(5);
    const table = new KeyTable();
    const tree = new KeyTree(table);
    const slots = new Map<string, { readonly slot: number; readonly deletedAt: number }>();
    for (let step = 1; step <= 12_000; step += 1) {
      const key = keyNumber(random.below(1_500));
      const known = slots.get(key);
      // Phases of 2,000 steps alternate between mostly writing and mostly deleting.
      const isWritten = random.below(10) < (Math.floor(step / 2_000) % 2 === 0 ? 7 : 1);
      if (known === undefined) {
        if (!isWritten) continue;
        table.keys.set(step, key);
        tree.insert(table.added(step));
        slots.set(key, { slot: step, deletedAt: PRESENT });
      } else if (known.deletedAt === PRESENT) {
        if (isWritten) continue;
        tree.markDeleted(known.slot, step);
        slots.set(key, { ...known, deletedAt: step });
      } else if (isWritten) {
        tree.markLiving(known.slot);
        slots.set(key, { ...known, deletedAt: PRESENT });
      } else if (random.below(2) === 0) {
        tree.remove(known.slot);
        table.keys.delete(known.slot);
        slots.delete(key);
      }
      if (step % 500 !== 0) continue;
      assert.equal(tree.check(), slots.size);
      const sorted = [...slots].sort(([a], [b]) => (a < b ? -1 : 1));
      const aliveAt = (revision: number): string[] =>
        sorted.flatMap(([each, { deletedAt }]) => (deletedAt > revision ? [each] : []));
      const living = sorted.flatMap(([each, { deletedAt }]) =>
        deletedAt === PRESENT ? [each] : [],
      );
      assert.deepEqual(keysOf(tree, table), living);
      const past = step - random.below(1_000);
      const found = new Set(keysOf(tree, table, {}, past));
      assert.deepEqual(
        aliveAt(past).filter((each) => !found.has(each)),
        [],
      );
    }
  });
}

test("a scan skips keys that were deleted long before its revision", () => {
  const table = new KeyTable();
  const tree = new KeyTree(table);
  const count = 20_000;
  for (let n = 1; n <= count; n += 1) {
    table.keys.set(n, String(n).padStart(6, "0"));
    tree.insert(table.added(n));
    if (n > 10) tree.markDeleted(n - 10, n);
  }
  const last = Array.from({ length: 10 }, (_, n) => String(count - 9 + n).padStart(6, "0"));
  assert.deepEqual(keysOf(tree, table), last);
  const looked = keysOf(tree, table, {}, count - 5);
  assert.ok(looked.length < 100, `${looked.length} keys for the 15 that were there`);
  assert.deepEqual(looked.slice(-10), last);
});

test("a key without the common prefix can be inserted at any size of the tree", () => {
  for (let count = 1; count <= 150; count += 1) {
    const table = new KeyTable();
    const tree = new KeyTree(table);
    const keys = Array.from({ length: count }, (_, n) => `pods/default/${1_000 + n}`);
    const others = ["key 0", "key 1"];
    for (const [at, key] of [...keys, ...others.toReversed()].entries()) {
      table.keys.set(at + 1, key);
      tree.insert(table.added(at + 1));
    }
    assert.equal(tree.check(), count + others.length);
    assert.deepEqual(keysOf(tree, table), [...others, ...keys]);
  }
});

test("sorted batches are appended or merged, and other keys can be inserted later", () => {
  for (const [family, keyNumber] of Object.entries(FAMILIES)) {
    const all = Array.from({ length: 9_000 }, (_, n) => keyNumber(n));
    const sorted = [...new Set(all)].sort((a, b) => (a < b ? -1 : 1));
    const table = new KeyTable();
    const tree = new KeyTree(table);
    for (const [at, key] of sorted.entries()) table.keys.set(at + 1, key);
    const left = new Set(table.keys.keys());
    const take = (isTaken: (slot: number) => boolean): number[] =>
      [...left].filter((slot) => isTaken(slot) && left.delete(slot));
    const batches = [
      take((slot) => slot === 40),
      take((slot) => slot % 2 === 0 && slot > 40 && slot < sorted.length / 2),
      take((slot) => slot % 50 === 1),
      take((slot) => slot % 7 !== 0),
    ];
    for (const batch of batches) {
      tree.insertSorted(Int32Array.from(batch));
      tree.check();
    }
    for (const slot of left) tree.insert(table.added(slot));
    assert.equal(tree.check(), sorted.length, family);
    assert.deepEqual(keysOf(tree, table), sorted);
  }
});

test("a scan ends when the visitor returns false, in both directions", () => {
  const table = new KeyTable();
  const tree = new KeyTree(table);
  for (let n = 1; n <= 500; n += 1) {
    table.keys.set(n, String(n).padStart(3, "0"));
    tree.insert(table.added(n));
  }
  const range = { start: rangeOf("200"), end: rangeOf("400") };
  for (const [reverse, expected] of [
    [false, [200, 201, 202]],
    [true, [399, 398, 397]],
  ] as const) {
    const seen: number[] = [];
    tree.scan({ ...range, reverse }, PRESENT, (slot) => seen.push(slot) < 3);
    assert.deepEqual(seen, expected);
  }
});

test("ranges are ordered by their bytes, however long they are", () => {
  const random = new SeededRandom(9);
  for (let n = 0; n < 2_000; n += 1) {
    const common = "x".repeat(random.below(80));
    const [a = "", b = ""] = Array.from(
      { length: 2 },
      () => common + String.fromCharCode(random.below(256)).repeat(random.below(60)),
    );
    const order = Math.sign(compareRanges(rangeOf(a), rangeOf(b), random.below(common.length + 1)));
    assert.equal(order, Buffer.compare(Buffer.from(a, "latin1"), Buffer.from(b, "latin1")));
  }
});
