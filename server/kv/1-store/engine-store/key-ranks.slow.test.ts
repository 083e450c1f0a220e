/** Tests that an engine counts like a sorted array, without visiting every key of the range. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf, textOf, wholeOf } from "../bytes/byte-range.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import type { KeyRange, Visit } from "../records/record-store.ts";
import { EngineStore } from "./engine-store.ts";
import { KeyRanks } from "./key-ranks.ts";
import { readNumbers, readRanks, writeNumbers, writeRanks } from "./store-numbers.ts";

const NOBODY_TOLD = { add: () => {}, remove: () => {} };
const PLAIN = { type: "text", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;
const NOTHING = rangeOf("");

class CountingEngine extends BtreeEngine {
  visited = 0;

  override scan(...[range, visit]: Parameters<BtreeEngine["scan"]>): void {
    super.scan(range, (key, value) => {
      this.visited += 1;
      return visit(key, value);
    });
  }
}

function inOrder(a: string, b: string): number {
  return a < b ? -1 : 1;
}

function opened(engine: BtreeEngine): EngineStore {
  return new EngineStore(engine, new HashSum(), NOBODY_TOLD, undefined, undefined, true);
}

test("counts and ranks are right while keys come and go, and after a restart", () => {
  for (const seed of [1, 2, 3]) {
    const random = new SeededRandom(seed);
    const engine = new CountingEngine();
    let store = opened(engine);
    const keys = new Set<string>();
    const draw = (): string => String(random.below(9_000));
    for (let revision = 1; revision <= 12_000; revision += 1) {
      const key = seed === 3 ? String(100_000 + revision) : draw();
      // The number of keys first grows, then shrinks.
      const isRemoving = random.below(4) < (revision < 7_000 ? 1 : 3);
      const [first = ""] = keys;
      if (!isRemoving) {
        keys.add(key);
        store.put(rangeOf(key), NOTHING, { ...PLAIN, revision });
      } else if (keys.delete(first)) store.remove(rangeOf(first), revision);
      if (revision % 1_500 !== 0) continue;
      if (revision % 3_000 === 0) {
        store.noteNumbers();
        store = opened(engine);
      }
      const sorted = [...keys].sort(inOrder);
      for (let times = 0; times < 30; times += 1) {
        const [a = "", b = ""] = [draw(), draw()].sort(inOrder);
        const end = times % 5 === 0 ? undefined : b;
        const within = sorted.filter((one) => one >= a && (end === undefined || one < end));
        const range = { start: rangeOf(a), end: end === undefined ? undefined : rangeOf(end) };
        engine.visited = 0;
        assert.equal(store.count(range), within.length);
        const place = random.below(within.length + 2);
        const [found, back] = [false, true].map((reverse) => {
          const record = store.nth({ ...range, reverse }, place);
          return record === undefined ? undefined : textOf(record.key);
        });
        assert.equal(found, within[place]);
        assert.equal(back, within[within.length - 1 - place]);
        assert.ok(engine.visited < 3_000, `${engine.visited} entries visited`);
      }
    }
  }
});

/** A store with history, as that of the values is, and the keys that it must have. */
class Values {
  readonly engine = new CountingEngine();
  readonly keys = new Set<string>();
  store = new EngineStore(this.engine, new HashSum(), NOBODY_TOLD);

  /** Writes a key that is absent, and overwrites or removes one that exists. */
  change(key: string, isRemoving: boolean): void {
    const revision = this.store.revision + 1;
    if (isRemoving && this.keys.delete(key)) this.store.remove(rangeOf(key), revision);
    else {
      this.keys.add(key);
      this.store.put(rangeOf(key), NOTHING, { ...PLAIN, revision });
    }
  }

  /** Release 1.1.0 keeps the saved ranks, but drops the flag that vouches for them. */
  restart(by: "this release" | "1.1.0"): void {
    this.store.noteNumbers();
    const { isRanked: _, ...numbers } = readNumbers(this.engine);
    if (by === "1.1.0") writeNumbers(this.engine, numbers);
    this.store = new EngineStore(this.engine, new HashSum(), NOBODY_TOLD);
  }

  savedParts(): number {
    this.store.noteNumbers();
    return readRanks(this.engine).length;
  }

  /** Returns the number of visited entries. */
  checkCount(view: Pick<EngineStore, "count"> = this.store, keys = this.keys): number {
    this.engine.visited = 0;
    const count = view.count({ start: rangeOf("2"), end: rangeOf("9") });
    assert.equal(count, [...keys].filter((key) => key >= "2" && key < "9").length);
    return this.engine.visited;
  }
}

function filled(random: SeededRandom): Values {
  const values = new Values();
  for (let left = 20_000; left > 0; left -= 1) values.change(String(random.below(1e5)), false);
  return values;
}

test("an older file gets its ranks in slices, while its keys change", () => {
  const random = new SeededRandom(1);
  const values = filled(random);
  assert.ok(values.checkCount() < 600);
  values.restart("1.1.0");
  let ticks = 0;
  for (; values.store.isRanking; ticks += 1) {
    // A restart before the end must not take the outdated ranks of the file for current.
    if (ticks === 5) values.restart("this release");
    for (let left = 200; left > 0; left -= 1) values.change(String(random.below(1e5)), true);
    values.checkCount();
    values.engine.visited = 0;
    values.store.tick();
    assert.ok(values.engine.visited < 600);
  }
  assert.ok(ticks > 30);
  assert.ok(values.checkCount() < 600);
  values.restart("this release");
  assert.ok(values.checkCount() < 600);
});

test("the count of an earlier revision costs its changes, or else a scan", () => {
  const random = new SeededRandom(2);
  const values = filled(random);
  const view = values.store.at(values.store.revision);
  const keys = new Set(values.keys);
  for (const [changes, visitedMax] of [
    [0, 600],
    [2_000, 7_000],
    [20_000, 50_000],
  ] as const) {
    // The same keys come and go several times.
    for (let left = changes; left > 0; left -= 1) values.change(String(random.below(999)), true);
    assert.ok(values.checkCount(view, keys) < visitedMax, `${values.engine.visited} visited`);
  }
});

test("the ranks of the longest keys are saved in values that an engine takes", () => {
  const values = new Values();
  const ranks = Array.from({ length: 500 }, () => ["A".repeat(22_000), 1] as const);
  const put = values.engine.put.bind(values.engine);
  values.engine.put = (key, value) => {
    assert.ok(value.length < 4 * 1024 * 1024);
    put(key, value);
  };
  writeRanks(values.engine, ranks);
  assert.deepEqual(readRanks(values.engine), ranks);
});

test("the start of a part keeps no other bytes in memory, however the part began", () => {
  const keys = Array.from({ length: 2_000 }, (_, at) => String(10_000 + at));
  for (const way of ["ascending", "descending", "in slices"]) {
    const values = new Values();
    const starts = new Set<Buffer>();
    const scan = (range: KeyRange, visit: Visit): void => {
      starts.add(range.start.bytes);
      values.store.scan(range, visit);
    };
    const ranks = new KeyRanks({ scan }, way === "in slices" ? undefined : []);
    for (const key of way === "descending" ? keys.toReversed() : keys) {
      values.change(key, false);
      ranks.note(rangeOf(key), 1);
    }
    while (!ranks.isComplete) ranks.countSome();
    starts.clear();
    // Such a count scans from the start of the key's part.
    for (const key of keys.slice(300)) ranks.count({ start: rangeOf(key), end: undefined });
    assert.ok(starts.size > 5, way);
    for (const start of starts) assert.equal(start.buffer.byteLength, start.length, way);
  }
});

test("the ranks of many values grow far slower than their number, since each checkpoint saves all", () => {
  const keyCount = 4_000_000;
  const bytes = Buffer.alloc(4);
  const ranks = new KeyRanks({ scan: () => {} }, [], "growing");
  for (let number = 0; number < keyCount; number += 1) {
    bytes.writeUInt32BE(number);
    ranks.note(wholeOf(bytes), 1);
  }
  assert.ok(ranks.saved.length < 8_000, `${ranks.saved.length} parts`);
});

test("counts and ranks are right while the parts grow and shrink, and after a restart", () => {
  const random = new SeededRandom(3);
  const values = new Values();
  const keyOf = (number: number): string => String(200_000 + number);
  for (let number = 0; number < 150_000; number += 1) values.change(keyOf(4 * number), false);
  const ascending = values.savedParts();
  assert.ok(ascending < 150_000 / 128 - 50, `${ascending} parts`);
  values.restart("this release");
  // The parts still take more than 256 keys.
  for (let number = 1; number < 40_000; number += 2) values.change(keyOf(number), false);
  assert.equal(values.savedParts(), ascending);
  for (const isRemoving of [false, true]) {
    for (let left = 60_000; left > 0; left -= 1) {
      values.change(keyOf(isRemoving ? 4 * left : random.below(40_000)), isRemoving);
    }
    assert.ok(values.checkCount() < 1_000);
    const sorted = [...values.keys].sort(inOrder);
    for (let place = 0; place < sorted.length; place += 997) {
      const record = values.store.nth({ start: NOTHING, end: undefined }, place);
      assert.equal(record && textOf(record.key), sorted[place]);
    }
  }
});
