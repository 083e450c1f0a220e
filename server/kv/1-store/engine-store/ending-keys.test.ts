import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { nextInt64 } from "../../../../storage/index.ts";
import { rangeOf, textOf } from "../bytes/byte-range.ts";
import type { EngineRange } from "../engines/engine.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { NumberedKeysInMemory } from "../records/numbered-keys.ts";
import { BY_DEADLINE, EndingKeys } from "./ending-keys.ts";

test("first and upTo return the keys with the lowest numbers after random adds and removes", () => {
  const random = new SeededRandom(3);
  const keys = new EndingKeys(new BtreeEngine(), BY_DEADLINE);
  const expected = new Set<number>();
  for (let step = 0; step < 3_000; step += 1) {
    const number = random.below(60);
    if (expected.has(number)) keys.remove(number, rangeOf(`key ${number}`));
    else keys.add(number, rangeOf(`key ${number}`));
    if (!expected.delete(number)) expected.add(number);
    const lowest = random.below(3) === 0 ? random.below(60) : 0;
    const first = Math.min(...[...expected].filter((each) => each >= lowest));
    const found = keys.first(lowest);
    assert.equal(found?.number ?? Number.POSITIVE_INFINITY, first);
    if (found !== undefined) assert.equal(textOf(found.key), `key ${first}`);
    const highest = random.below(60);
    const due = [...expected].filter((each) => each <= highest).sort((one, other) => one - other);
    assert.deepEqual(
      keys.upTo(highest, 5).map(textOf),
      due.slice(0, 5).map((each) => `key ${each}`),
    );
  }
});

test("keys can be indexed under the highest lease id that a client can choose", () => {
  const highest = 2n ** 63n - 1n;
  for (const keys of [new EndingKeys(new BtreeEngine(), BY_DEADLINE), new NumberedKeysInMemory()]) {
    keys.add(highest, rangeOf("key"));
    assert.deepEqual(keys.keysOf(highest).map(textOf), ["key"]);
    assert.equal(keys.first(highest)?.number, highest);
    assert.equal(keys.first(nextInt64(highest)), undefined);
  }
});

/** Simulates an engine whose scans must skip deleted keys (tombstones) to reach an existing key. */
class Lingering extends BtreeEngine {
  readonly #deleted = new BtreeEngine();
  passed = 0;

  override delete(key: Uint8Array): void {
    super.delete(key);
    this.#deleted.put(key, key);
  }

  override scan(...[range, visit]: Parameters<BtreeEngine["scan"]>): void {
    let end: EngineRange["end"] = range.end;
    super.scan(range, (key) => {
      end = key;
      return false;
    });
    this.#deleted.scan({ ...range, end }, () => {
      this.passed += 1;
      return true;
    });
    super.scan(range, visit);
  }
}

test("removing many keys with one deadline skips each deleted entry at most once", () => {
  const engine = new Lingering();
  const keys = new EndingKeys(engine, BY_DEADLINE);
  for (let n = 0; n < 1_000; n += 1) keys.add(7, rangeOf(`key ${n}`));
  for (let n = 0; n < 1_000; n += 1) {
    const first = keys.first();
    assert.ok(first !== undefined);
    keys.remove(first.number, first.key);
  }
  assert.equal(keys.first(), undefined);
  assert.ok(engine.passed <= 1_001, `passed over ${engine.passed}`);
});
