import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { sized } from "../../../../raft/testing/sized.ts";
import { type ByteRange, rangeOf, textOf } from "../bytes/byte-range.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { ChangeHolder } from "../records/held-changes.ts";
import type { HeldView, RecordView } from "../records/record-store.ts";
import { FAMILIES, runModel, STORES } from "../records/testing/run-model.ts";
import { EngineStore } from "./engine-store.ts";

for (const [name, habits] of Object.entries(FAMILIES)) {
  test(`a store over an engine gives the same answers as the model: ${name}`, () => {
    for (let seed = 1; seed <= sized(1, 3); seed += 1) {
      runModel(STORES.engine, seed, habits, 1_500);
      runModel(STORES["long values"], seed, habits, 1_500);
    }
  });
}

const NOBODY_TOLD = { add: () => {}, remove: () => {} };
const PLAIN = { type: "text", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;

class Watched extends BtreeEngine {
  isClosed = false;

  get entryCount(): number {
    let count = 0;
    const all = { start: Buffer.of(0), end: Buffer.of(255), reverse: false };
    this.scan(all, () => {
      count += 1;
      return true;
    });
    return count;
  }

  override close(): void {
    this.isClosed = true;
  }
}

test("long values are separate entries, read on demand and removed with their versions", () => {
  const engine = new Watched();
  const read: number[] = [];
  const get = engine.get.bind(engine);
  engine.get = (key) => {
    if (key[0] === 5) read.push(key.length);
    return get(key);
  };
  const store = new EngineStore(engine, new HashSum(), NOBODY_TOLD, 10);
  const short = rangeOf("short");
  const long = rangeOf("longer than ten bytes");
  const write = (key: string, value: ByteRange, revision: number): void => {
    store.put(rangeOf(key), value, { ...PLAIN, revision });
  };
  for (let revision = 1; revision <= 40; revision += 1) {
    // Some keys are written twice at the same revision.
    write(`key ${revision % 5}`, revision % 3 === 0 ? short : long, revision);
    if (revision % 4 === 0)
      write(`key ${revision % 5}`, revision % 8 === 0 ? short : long, revision);
  }
  store.remove(rangeOf("key 1"), 41);
  const keys: number[] = [];
  store.scan({ start: rangeOf(""), end: undefined }, ({ valueBytes }) => {
    return keys.push(valueBytes.to - valueBytes.from) > 0;
  });
  assert.deepEqual(
    keys.sort((a, b) => a - b),
    [5, 5, 21, 21],
  );
  assert.deepEqual(read, [], "nobody asked for a value");
  assert.equal(store.find(rangeOf("key 3"))?.copy().value.toString(), "longer than ten bytes");
  assert.equal(read.length, 1);
  store.compact(41);
  store.trim(1_000);
  assert.equal(engine.entryCount, 4 + 2);
});

test("a range read costs in proportion to its keys and the deletions since its revision", () => {
  const engine = new BtreeEngine();
  let entries = 0;
  const scan = engine.scan.bind(engine);
  engine.scan = (range, visit) => {
    scan(range, (key, value) => {
      entries += 1;
      return visit(key, value);
    });
  };
  const store = new EngineStore(engine, new HashSum(), NOBODY_TOLD);
  const key = (n: number) => rangeOf(`job ${100_000 + n}`);
  for (let n = 0; n < 6_000; n += 1) {
    const revision = store.revision + 1;
    store.put(key(n), rangeOf("job"), { ...PLAIN, revision });
    if (n >= 10) store.remove(key(n - 10), revision + 1);
  }
  const costOf = (read: () => number | boolean | string): [unknown, number] => {
    entries = 0;
    return [read(), entries];
  };
  const all = { start: rangeOf("job"), end: rangeOf("joc") };
  const countIn = (view: RecordView): number => {
    let count = 0;
    view.scan(all, () => {
      count += 1;
      return true;
    });
    return count;
  };
  assert.deepEqual(
    costOf(() => countIn(store)),
    [10, 10],
  );
  const { revision } = store;
  const [count, looked] = costOf(() => countIn(store.at(revision - 20)));
  assert.equal(count, 10);
  assert.ok(looked < 100, `${looked} entries`);
  const isUnchanged = () => store.isUnchanged(all, revision - 1, { keys: 100 });
  const [answer, compared] = costOf(isUnchanged);
  assert.equal(answer, false);
  assert.ok(compared < 100, `${compared} entries`);
  const [before, passed] = costOf(() => countIn(store.at(revision - 1_500)));
  assert.equal(before, 10);
  // Deletions are stored in parts of 8,192 changes, and only the last part is searched.
  assert.ok(passed < 8_192 / 2 + 4_000, `${passed} entries`);
  assert.equal(countIn(store.at(20)), 10);
});

test("the engine keeps only readable versions, and closes when the last hold is released", () => {
  const engine = new Watched();
  const store = new EngineStore(engine, new HashSum(), NOBODY_TOLD);
  for (let revision = 1; revision <= 100; revision += 1) {
    store.put(rangeOf(`key ${revision % 5}`), rangeOf("value"), { ...PLAIN, revision });
  }
  assert.equal(engine.entryCount, 200);
  const held = store.hold(50);
  store.compact(100);
  store.trim(1_000);
  assert.equal(engine.entryCount, 5 + 50 + 50);
  held.release();
  store.trim(1_000);
  assert.equal(engine.entryCount, 5);
  assert.equal(store.historyBytes, 0);
  const last = store.hold(100);
  store.close();
  assert.equal(engine.isClosed, false);
  assert.equal(last.find(rangeOf("key 1"))?.copy().value.toString(), "value");
  last.release();
  assert.equal(engine.isClosed, true);
});

test("a store without history keeps earlier versions only while they are held", () => {
  const engine = new Watched();
  const all = { start: rangeOf(""), end: undefined };
  const store = new EngineStore(engine, new HashSum(), NOBODY_TOLD, 10, 0, true);
  const random = new SeededRandom(1);
  const expected = new Map<string, string>();
  const contentOf = (view: RecordView): readonly string[] => {
    const found: string[] = [];
    view.scan(all, ({ key, valueBytes }) => found.push(`${textOf(key)}=${textOf(valueBytes)}`) > 0);
    return found;
  };
  const now = () => {
    const lines = [...expected].map(([key, value]) => `${key}=${value}`);
    return lines.sort((a, b) => (a < b ? -1 : 1));
  };
  const held: { readonly view: HeldView; readonly content: readonly string[] }[] = [];
  let smallest = Number.POSITIVE_INFINITY;
  for (let revision = 1; revision <= 3_000; revision += 1) {
    for (let write = 0; write < 3; write += 1) {
      const key = `key ${10 + random.below(30)}`;
      if (random.below(2) === 0) {
        const value = "v".repeat(random.below(20)) + revision;
        store.put(rangeOf(key), rangeOf(value), { ...PLAIN, revision });
        expected.set(key, value);
      } else if (expected.delete(key)) store.remove(rangeOf(key), revision);
    }
    store.advance(revision);
    store.compact(revision);
    store.trim(random.below(20));
    if (random.below(100) === 0) held.push({ view: store.hold(revision), content: now() });
    if (random.below(40) === 0) held.shift()?.view.release();
    for (const { view, content } of held) assert.deepEqual(contentOf(view), content);
    assert.deepEqual(contentOf(store), now(), `revision ${revision}`);
    if (held.length === 0) smallest = Math.min(smallest, engine.entryCount - 2 * store.size);
    store.check();
  }
  for (const { view } of held) view.release();
  store.trim(Number.POSITIVE_INFINITY);
  const apart = [...expected.values()].filter(({ length }) => length > 10).length;
  assert.equal(engine.entryCount, store.size + apart);
  assert.ok(smallest <= 0, "nothing was kept while nobody held anything");
});

test("held changes include a key's deletion even after compaction", () => {
  const store = new EngineStore(new BtreeEngine(), new HashSum(), NOBODY_TOLD);
  store.put(rangeOf("a"), rangeOf("value"), { ...PLAIN, revision: 1 });
  const held = new ChangeHolder(store, 0, () => {});
  store.remove(rangeOf("a"), 2);
  store.compact(2);
  const kinds: string[] = [];
  held.changesAfter(0, ({ kind }) => {
    kinds.push(kind);
    return true;
  });
  assert.deepEqual(kinds, ["put", "delete"]);
  held.release();
});
