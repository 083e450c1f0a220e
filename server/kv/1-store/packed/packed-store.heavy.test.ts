import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../../raft/testing/sized.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { PACKED_FAMILIES, runPackedModel } from "../records/testing/run-model.ts";
import { PackedStore } from "./packed-store.ts";

for (const [name, habits] of Object.entries(PACKED_FAMILIES)) {
  test(`the packed store gives the same answers as the model: ${name}`, () => {
    for (let seed = 1; seed <= sized(1, 3); seed += 1) runPackedModel(seed, habits, 2_300);
  });
}

const PLAIN = { type: "binary", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;
const COUNT = 20_000;
const keyOf = (n: number) => rangeOf(`a collection/${100_000 + n}`);
const scattered = (n: number): number => (n * 7_919) % COUNT;

function put(store: PackedStore, n: number, length = 16): void {
  store.put(keyOf(n), rangeOf("v".repeat(length)), { ...PLAIN, revision: store.revision + 1 });
}

function filled(order = (n: number) => n, length = 16): PackedStore {
  const store = new PackedStore(new HashSum());
  for (let n = 0; n < COUNT; n += 1) put(store, order(n), length);
  return store;
}

function assertPacked({ memoryBytes, size }: PackedStore, bytesEach: number): void {
  assert.ok(memoryBytes < size * bytesEach, `${memoryBytes / size} bytes for each record`);
}

test("a record of 35 bytes takes less than 40, in any order of writes", () => {
  for (const order of [undefined, scattered, (n: number) => COUNT - n]) {
    assertPacked(filled(order), 40);
  }
});

test("memory shrinks with shorter values and with scattered removals", () => {
  const store = filled(scattered, 300);
  for (let n = 0; n < COUNT; n += 100) put(store, n, 10_000);
  for (let n = 0; n < COUNT; n += 1) put(store, scattered(n));
  assertPacked(store, 70);
  for (let n = 500; n < COUNT; n += 1) store.remove(keyOf(scattered(n)), store.revision);
  assertPacked(store, 70);
  for (let n = 0; n < 500; n += 1) store.remove(keyOf(scattered(n)), store.revision);
  assert.ok(store.memoryBytes >= 0 && store.memoryBytes < 2_000, `${store.memoryBytes} bytes`);
});

test("memory stays near the counted size while long values are removed", () => {
  const store = filled(undefined, 500);
  for (let n = 0; n < COUNT / 2; n += 1) {
    store.remove(keyOf(scattered(n)), store.revision);
    const times = store.memoryBytes / (store.recordBytes - store.size * store.savedBytes);
    assert.ok(times < 1.35, `${times} times the count after ${n} removals`);
  }
});

test("a hold retains no page after a few writes, and each page at most once after many", () => {
  const store = filled();
  const { memoryBytes } = store;
  const held = store.hold(store.revision);
  for (let n = 0; n < COUNT / 20; n += 1) put(store, scattered(n));
  assert.ok(store.oldBytes > 0 && store.oldBytes < memoryBytes / 4, `${store.oldBytes} bytes`);
  for (let n = 0; n < 2 * COUNT; n += 1) put(store, scattered(n));
  const part = store.oldBytes / memoryBytes;
  assert.ok(part >= 1 && part < 1.25, `${part} of the store`);
  held.release();
  assert.equal(store.oldBytes, 0);
  assert.throws(() => held.find(keyOf(0)), /released/u);
});

test("pages that only released holds needed do not count for an older hold", () => {
  const store = filled();
  store.hold(store.revision);
  for (let n = 0; n < 2_000; n += 1) {
    const short = store.hold(store.revision);
    put(store, 7);
    short.release();
  }
  assert.ok(store.oldBytes < 20_000, `${store.oldBytes} bytes`);
});

test("a damaged record throws before a wrong hash is subtracted from the sum", () => {
  const store = filled();
  const value = store.find(keyOf(7))?.valueBytes;
  assert.ok(value !== undefined);
  value.bytes.write("w", value.from);
  // Longer neighbours move the damaged record to another page.
  for (let n = 8; n < 100; n += 1) put(store, n, 100);
  assert.throws(() => put(store, 7), /what was written/u);
  assert.throws(() => store.remove(keyOf(7), store.revision), /what was written/u);
});
