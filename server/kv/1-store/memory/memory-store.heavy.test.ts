import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { sized } from "../../../../raft/testing/sized.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import type { RecordView } from "../records/record-store.ts";
import { FAMILIES, runModel, STORES } from "../records/testing/run-model.ts";
import { Items } from "./items.ts";
import { MemoryStore } from "./memory-store.ts";
import { KeyTree } from "./tree.ts";

for (const [name, habits] of Object.entries(FAMILIES)) {
  test(`the store gives the same answers as the model: ${name}`, () => {
    for (let seed = 1; seed <= sized(2, 6); seed += 1) runModel(STORES.memory, seed, habits, 1_500);
  });
}

const PLAIN = { lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;

/** Writes like the state machine, without keeping history. */
function write(store: MemoryStore, n: number, value: string | undefined): void {
  const key = rangeOf(`key-${n}`);
  const revision = store.revision + 1;
  if (value === undefined) store.remove(key, revision);
  else store.put(key, rangeOf(value), { type: "text", revision, ...PLAIN });
  store.compact(revision);
  store.trim(4);
}

/** Returns the number of versions that must be examined to read the first key. */
function costOfFirst(view: RecordView): number {
  const looks = mock.method(Items.prototype, "at");
  let found = 0;
  view.scan({ start: rangeOf("key-"), end: rangeOf("key.") }, () => {
    found += 1;
    return false;
  });
  looks.mock.restore();
  assert.equal(found, 1);
  return looks.mock.callCount();
}

test("the cost of a range read does not grow with the keys deleted earlier", () => {
  const store = new MemoryStore(new HashSum());
  const key = (n: number) => rangeOf(`key-${100_000 + n}`);
  for (let n = 0; n < 20_000; n += 1) {
    const revision = store.revision + 1;
    store.put(key(n), rangeOf("job"), { type: "text", revision, ...PLAIN });
    if (n >= 50) store.remove(key(n - 50), revision + 1);
  }
  assert.equal(store.size, 50);
  const present = costOfFirst(store);
  assert.ok(present < 50, `${present} versions`);
  const past = costOfFirst(store.at(store.revision - 20));
  assert.ok(past < 200, `${past} versions, of a moment ago`);
});

const MIB = 2 ** 20;

test("memory stays near the size of the records, however often they are overwritten", () => {
  const store = new MemoryStore(new HashSum());
  const keys = 20_000;
  const value = "v".repeat(200);
  let most = 0;
  for (let n = 0; n < 20 * keys; n += 1) {
    write(store, Math.imul(n, 7_919) % keys, value);
    most = Math.max(most, store.memoryBytes);
  }
  // Items have 272 bytes. A fifth of the chunks may consist of dead items, and some chunks are
  // still being filled.
  const needed = keys * 272;
  assert.ok(most < needed / 0.75 + 8 * MIB, `${most} bytes for ${needed}`);
});

test("held versions are freed soon after the release, and deleted keys leave nothing behind", () => {
  const store = new MemoryStore(new HashSum());
  const value = "v".repeat(1_000);
  for (let n = 0; n < 1_000; n += 1) write(store, n, value);
  const held = store.hold(store.revision);
  for (let n = 0; n < 20_000; n += 1) write(store, n % 1_000, value);
  assert.ok(store.memoryBytes > 20 * MIB, "all versions since the hold are kept");
  held.release();
  for (let n = 0; n < 20_000; n += 1) write(store, n % 1_000, value);
  assert.ok(store.memoryBytes < 10 * MIB, `${store.memoryBytes} bytes`);
  for (let n = 0; n < 1_000; n += 1) write(store, n, undefined);
  assert.equal(store.size, 0);
  assert.equal(store.recordBytes, 0);
  store.check();
});

test("held versions take the place of dead ones, and cause a limited number of copies", (context) => {
  const limits = {
    chunkBytesMin: 16_384,
    chunkBytesMax: 16_384,
    chunksMax: 999,
    longValueBytes: 999,
  };
  const store = new MemoryStore(new HashSum(), { limits });
  const random = new SeededRandom(1);
  const keys = 10_000;
  const overwrite = (count: number): void => {
    for (let n = 0; n < count; n += 1) {
      write(store, random.below(keys), "v".repeat(200));
      if (n % 100 === 0) store.tick();
    }
  };
  overwrite(5 * keys);
  const before = store.memoryBytes;
  const copies = context.mock.method(Items.prototype, "relink").mock;
  store.hold(store.revision);
  overwrite(keys / 6);
  assert.ok(store.memoryBytes < 1.03 * before, `${store.memoryBytes} bytes after ${before}`);
  overwrite(2 * keys);
  assert.ok(copies.callCount() < 0.75 * keys, `${copies.callCount()} copies`);
  store.check();
});

test("ticks free dead items without further writes, and long values leave no empty chunks", () => {
  for (const { length, keys, apart } of [
    { length: 1_000, keys: 50_000, apart: 0 },
    { length: 33_000, keys: 2_000, apart: 33_000 },
  ]) {
    const store = new MemoryStore(new HashSum());
    const value = rangeOf("v".repeat(length));
    for (let n = 0; n < 2 * keys; n += 1) {
      // Every fourth key is written only once, and remains among dead items.
      if (n > keys && n % 4 === 0) continue;
      const revision = store.revision + 1;
      store.put(rangeOf(`key-${n % keys}`), value, { type: "text", revision, ...PLAIN });
    }
    store.compact(store.revision);
    for (let tick = 0; tick < 2_000; tick += 1) {
      store.trim(200);
      store.tick();
    }
    store.check();
    const inChunks = store.memoryBytes - keys * apart;
    const needed = keys * (length - apart + 72);
    assert.ok(inChunks < needed * 1.5 + 8 * MIB, `${inChunks} bytes for ${needed}`);
  }
});

test("chunk numbers are reused, and a store that runs out of them throws", () => {
  const limits = { chunkBytesMin: 1_024, chunkBytesMax: 1_024, chunksMax: 8, longValueBytes: 300 };
  const store = new MemoryStore(new HashSum(), { limits });
  for (let n = 0; n < 2_000; n += 1) write(store, n % 10, "v".repeat(100));
  store.check();
  assert.throws(() => {
    for (let n = 0; n < 100; n += 1) write(store, n, "v".repeat(100));
  }, /last position/);
});

test("a store that is filled inserts its keys in batches, and leaves none for a later read", () => {
  const store = new MemoryStore(new HashSum());
  const batches = mock.method(KeyTree.prototype, "insertSorted");
  const fill = (keys: readonly string[]): number[] => {
    store.setFilling(true);
    for (const key of keys) {
      store.put(rangeOf(key), rangeOf("v"), {
        type: "text",
        revision: store.revision + 1,
        ...PLAIN,
      });
    }
    store.setFilling(false);
    const sizes = batches.mock.calls.map(({ arguments: [slots] }) => slots.length);
    batches.mock.resetCalls();
    return sizes;
  };
  try {
    const short = Array.from({ length: 70_000 }, (_, n) => `key-${(n * 7_919) % 70_000}`);
    assert.deepEqual(fill(short), [65_536, 4_464]);
    const long = Array.from({ length: 300 }, (_, n) => `${(n * 7) % 300}`.padStart(16_384, "k"));
    assert.deepEqual(fill(long), [256, 44]);
    store.check();
    assert.equal(batches.mock.callCount(), 0);
  } finally {
    batches.mock.restore();
  }
});
