/** Tests that a draft of elements reads like a store with the same changes, and as cheaply. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pooledRangeOf, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { PackedStore } from "../../1-store/packed/packed-store.ts";
import type {
  KeyRange,
  RecordStore,
  StoredRecord,
  Visit,
} from "../../1-store/records/record-store.ts";
import { COLLECTION_PREFIX_BYTES } from "../../3-execution/formats/element-key.ts";
import { Meter } from "../dry-run/meter.ts";
import { DraftChanges } from "./draft-changes.ts";
import { DraftElements } from "./draft-elements.ts";

const WRITTEN = {
  type: "binary",
  revision: 1,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
} as const;
const EVERYTHING: KeyRange = { start: rangeOf(""), end: undefined };

/** Counts no work, so it stops nothing. */
class IdleMeter extends Meter {
  constructor() {
    super({ elementsMax: Number.POSITIVE_INFINITY, bytesMax: Number.POSITIVE_INFINITY }, "script");
  }

  override spend(): void {}

  override hold(): void {}
}

/** Counts the records that scans visit. */
class CountingStore extends PackedStore {
  visited = 0;
  /** The calls of `count` and `nth`, each of which costs an engine about a hundred visits. */
  ranked = 0;

  constructor() {
    super(new HashSum());
  }

  override count(range: KeyRange): number {
    this.ranked += 1;
    return super.count(range);
  }

  override nth(range: KeyRange, place: number): StoredRecord | undefined {
    this.ranked += 1;
    return super.nth(range, place);
  }

  override scan(range: KeyRange, visit: Visit): void {
    super.scan(range, (record) => {
      this.visited += 1;
      return visit(record);
    });
  }
}

/** Ten consecutive keys share the prefix of a collection. */
function keyOf(number: number): string {
  return String(number).padStart(COLLECTION_PREFIX_BYTES + 1, "0");
}

/** Without a value, the key is removed. */
function write(store: RecordStore, key: string, value: string | undefined): void {
  if (value !== undefined) store.put(rangeOf(key), rangeOf(value), WRITTEN);
  else if (store.find(rangeOf(key)) !== undefined) store.remove(rangeOf(key), 1);
}

function scanned(store: RecordStore, range: KeyRange, countMax: number): readonly string[] {
  const found: string[] = [];
  store.scan(
    range,
    ({ key, valueBytes }) => found.push(`${textOf(key)}=${textOf(valueBytes)}`) < countMax,
  );
  return found;
}

for (const seed of [1, 2, 3, 4, 5, 6]) {
  test(`a draft counts, scans and finds ranks like a store, seed ${seed}`, () => {
    const random = new SeededRandom(seed);
    const below = (end: number): number => random.below(end);
    const keys = seed % 2 === 0 ? 12 : 150;
    const base = new CountingStore();
    const model = new CountingStore();
    for (let left = keys; left > 0; left -= 1) {
      const key = keyOf(below(keys));
      for (const store of [base, model]) write(store, key, "old");
    }
    for (let drafts = 0; drafts < 20; drafts += 1) {
      const draft = new DraftElements(base, new IdleMeter());
      const kept: (readonly [string, string | undefined])[] = [];
      let undone: typeof kept = [];
      for (let step = 0; step < 60; step += 1) {
        const first = below(keys);
        const value = below(2) === 0 ? undefined : `v${step}`;
        // Scans jump over long runs of changes.
        for (let left = below(8) === 0 ? below(30) : 0; left >= 0; left -= 1) {
          const key = keyOf(first + left);
          undone.unshift([key, model.find(rangeOf(key))?.copy().value.toString()]);
          kept.push([key, base.find(rangeOf(key))?.copy().value.toString()]);
          for (const store of [draft, model]) write(store, key, value);
        }
        if (below(5) === 0) {
          if (below(2) === 0) draft.keep();
          else {
            draft.undo();
            for (const [one, before] of undone) write(model, one, before);
          }
          undone = [];
        }
        if (below(3) === 0) continue;
        const range = {
          start: rangeOf(keyOf(below(keys / 2))),
          end: below(4) === 0 ? undefined : rangeOf(keyOf(below(keys + 1))),
          reverse: below(2) === 0,
        };
        const count = model.count(range);
        assert.equal(draft.count(range), count);
        assert.equal(draft.size, model.size);
        const most = 1 + below(count + 1);
        assert.deepEqual(scanned(draft, range, most), scanned(model, range, most));
        for (const place of [0, below(count + 1), count - 1, count, count + 40]) {
          const found = draft.nth(range, place)?.copyWithKey();
          const wanted = model.nth(range, place)?.copyWithKey();
          assert.deepEqual([found?.key, found?.record.value], [wanted?.key, wanted?.record.value]);
        }
      }
      for (const [key, before] of kept) write(model, key, before);
    }
  });
}

test("pops from either end do not visit the elements that earlier pops removed", () => {
  const base = new CountingStore();
  for (let number = 0; number < 5_000; number += 1) write(base, keyOf(number), "old");
  const draft = new DraftElements(base, new IdleMeter());
  for (let popped = 0; popped < 1_000; popped += 1) {
    for (const reverse of [false, true]) {
      const key = keyOf(reverse ? 4_999 - popped : popped);
      assert.deepEqual(scanned(draft, { ...EVERYTHING, reverse }, 1), [`${key}=old`]);
      write(draft, key, undefined);
    }
  }
  assert.ok(base.visited < 12_000, `${base.visited} records were passed`);
});

test("scans with varying bounds do not visit removed elements", () => {
  const base = new CountingStore();
  for (let number = 0; number < 5_000; number += 1) write(base, keyOf(number), "old");
  const draft = new DraftElements(base, new IdleMeter());
  for (let number = 1_000; number < 4_000; number += 1) write(draft, keyOf(number), undefined);
  for (let number = 3_999; number >= 1_000; number -= 1) {
    const bound = rangeOf(keyOf(number));
    assert.deepEqual(scanned(draft, { start: bound, end: undefined }, 1), [`${keyOf(4_000)}=old`]);
    assert.deepEqual(scanned(draft, { ...EVERYTHING, end: bound, reverse: true }, 1), [
      `${keyOf(999)}=old`,
    ]);
  }
  assert.ok(base.visited < 20_000, `${base.visited} records were passed`);
});

test("the tree of changes stays balanced in any order of insertion, seed 1", () => {
  const random = new SeededRandom(1);
  const orders = [
    (at: number) => at,
    (at: number) => 9_999 - at,
    (at: number) => (at % 2 === 0 ? at : 9_999 - at),
    () => random.below(10_000),
  ];
  for (const order of orders) {
    const changes = new DraftChanges();
    for (let at = 0; at < 4_096; at += 1) {
      const key = keyOf(order(at));
      changes.set(changes.known(key) ?? changes.add(key), undefined, true);
    }
    const height = changes.treeFor({ start: "", end: "z" })?.height ?? 0;
    assert.ok(height >= 12 && height <= 17);
  }
});

test("finding a rank in a changed collection does not scan the collection", () => {
  const base = new CountingStore();
  for (let number = 0; number < 20_000; number += 2) write(base, keyOf(number), "old");
  const draft = new DraftElements(base, new IdleMeter());
  write(draft, keyOf(0), undefined);
  write(draft, keyOf(7), "new");
  write(draft, keyOf(19_999), "new");
  const found = [false, true].map((reverse) => draft.nth({ ...EVERYTHING, reverse }, 9_000));
  assert.deepEqual(
    found.map((record) => record && textOf(record.key)),
    [keyOf(18_000), keyOf(2_000)],
  );
  assert.ok(base.visited < 20, `${base.visited} records were passed`);
});

test("each random pop needs few rank queries on the base store, seed 1", () => {
  const base = new CountingStore();
  const random = new SeededRandom(1);
  for (let number = 0; number < 20_000; number += 1) write(base, keyOf(number), "old");
  const draft = new DraftElements(base, new IdleMeter());
  for (let popped = 0; popped < 1_000; popped += 1) {
    const found = draft.nth(EVERYTHING, random.below(draft.size));
    assert.ok(found !== undefined);
    write(draft, textOf(found.key), undefined);
  }
  assert.ok(base.ranked <= 2_000, `${base.ranked} ranks were asked for`);
});

test("the records of a draft do not retain the buffers of keys that were only read", () => {
  const draft = new DraftElements(new CountingStore(), new IdleMeter());
  const buffers = new Set<Buffer>();
  for (let number = 0; number < 200; number += 1) {
    draft.find(pooledRangeOf("n".repeat(900)));
    buffers.add(draft.put(rangeOf(keyOf(number)), rangeOf("v"), WRITTEN).valueBytes.bytes);
  }
  assert.ok(buffers.size <= 2, `${buffers.size} buffers`);
});

test("a scan misses no record if its visitor reads other collections", () => {
  const draft = new DraftElements(new CountingStore(), new IdleMeter());
  for (let number = 0; number < 200; number += 1) write(draft, keyOf(number), "new");
  let visits = 0;
  draft.scan({ start: rangeOf(keyOf(100)), end: rangeOf(keyOf(109)) }, () => {
    visits += 1;
    return draft.count(EVERYTHING) === 200;
  });
  assert.equal(visits, 9);
});
