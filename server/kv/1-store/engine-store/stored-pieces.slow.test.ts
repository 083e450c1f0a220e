import assert from "node:assert/strict";
import { test } from "node:test";
import { rangeOf, wholeOf } from "../bytes/byte-range.ts";
import type { PassingBytes } from "../engines/engine.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { MemoryStore } from "../memory/memory-store.ts";
import { PIECE_BYTES } from "../pieces/piece-node.ts";
import { editedValue, inPieces } from "../pieces/pieced-value.ts";
import type { LoadedStore } from "../records/record-store.ts";
import { PIECES, runModel, STORES } from "../records/testing/run-model.ts";
import { EngineStore } from "./engine-store.ts";

const MIB = 1024 * 1024;
const NOBODY_TOLD = { add: () => {}, remove: () => {} };
const PLAIN = { type: "binary", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;
const KEY = rangeOf("key");

class MeasuredEngine extends BtreeEngine {
  longestValue = 0;

  override put(key: PassingBytes, value: PassingBytes): void {
    this.longestValue = Math.max(this.longestValue, value.length);
    super.put(key, value);
  }

  get byteCount(): number {
    let bytes = 0;
    this.scan({ start: Buffer.of(0), end: Buffer.of(255), reverse: false }, (_key, value) => {
      bytes += value.length;
      return true;
    });
    return bytes;
  }
}

function forgetPast(store: LoadedStore): void {
  store.compact(store.revision);
  store.trim(Number.POSITIVE_INFINITY);
}

for (const [name, open] of Object.entries(STORES)) {
  test(`values in pieces and their edits give the same answers as the model: ${name}`, () => {
    runModel(open, 1, PIECES, 500);
  });
}

for (const isOfPresent of [false, true]) {
  const what = isOfPresent ? "an element" : "a value";
  test(`an engine gets ${what} above 4 MiB in pieces, which leave with it`, () => {
    const engine = new MeasuredEngine();
    const sums = [new HashSum(), new HashSum()] as const;
    const stores = [new EngineStore(engine, sums[0], NOBODY_TOLD), new MemoryStore(sums[1])].map(
      (first, at) => first.beside(1, sums[at] ?? new HashSum(), NOBODY_TOLD, isOfPresent),
    );
    for (const revision of [1, 2]) {
      const value = Buffer.alloc(5 * MIB, `é${revision}`);
      for (const store of stores) {
        store.put(KEY, wholeOf(value), { ...PLAIN, revision });
        assert.ok(store.find(KEY)?.valueBytes.bytes.equals(value));
        forgetPast(store);
      }
      assert.equal(sums[0].valueWithItem(), sums[1].valueWithItem());
      assert.ok(engine.byteCount < 5.1 * MIB);
    }
    assert.equal(engine.longestValue, PIECE_BYTES);
    for (const store of stores) {
      store.remove(KEY, 3);
      forgetPast(store);
    }
    assert.equal(engine.byteCount, 0);
  });
}

test("a plain value of 4 MiB stays one entry, which earlier releases can read", () => {
  const engine = new MeasuredEngine();
  const store = new EngineStore(engine, new HashSum(), NOBODY_TOLD);
  store.put(KEY, wholeOf(Buffer.alloc(4 * MIB)), { ...PLAIN, revision: 1 });
  assert.equal(engine.longestValue, 4 * MIB);
});

test("a store that reopens an engine edits and frees the pieces of the earlier process", () => {
  const engine = new MeasuredEngine();
  const expected = Buffer.alloc(100_000, "a");
  let store = new EngineStore(engine, new HashSum(), NOBODY_TOLD);
  store.put(KEY, inPieces(wholeOf(expected)), { ...PLAIN, revision: 1 });
  for (let revision = 2; revision < 10; revision += 1) {
    store.noteNumbers();
    store = new EngineStore(engine, new HashSum(), NOBODY_TOLD);
    const edit = { offset: revision * 10_000, bytes: rangeOf("b") };
    const before = store.find(KEY)?.valueBytes ?? assert.fail();
    store.put(KEY, editedValue(before, edit), { ...PLAIN, revision });
    expected.write("b", edit.offset);
  }
  assert.equal(store.at(1).find(KEY)?.copy().value.toString(), "a".repeat(100_000));
  assert.ok(store.replacedPieces.total > 8 * PIECE_BYTES);
  forgetPast(store);
  assert.equal(store.find(KEY)?.copy().value.toString(), expected.toString());
  assert.equal(store.replacedPieces.total, 0);
  assert.ok(engine.byteCount < 102_000);
});
