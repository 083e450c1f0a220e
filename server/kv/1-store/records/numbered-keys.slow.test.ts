import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf, textOf } from "../bytes/byte-range.ts";
import { NumberedKeysInMemory } from "./numbered-keys.ts";

test("an index that collects its changes has the same keys as one that makes them at once", () => {
  const random = new SeededRandom(1);
  const direct = new NumberedKeysInMemory();
  const collecting = new NumberedKeysInMemory();
  const numbers = new Map<string, number>();
  collecting.collect();
  for (let step = 1; step <= 9_000; step += 1) {
    const n = random.below(2_000);
    const key = `key-${n}`.padEnd(n % 100 === 0 ? 2_040 + n / 100 : 0, "p");
    const before = numbers.get(key);
    const next = random.below(4) === 0 ? undefined : 1_800_000_000_000 + random.below(3);
    for (const index of [direct, collecting]) {
      if (before !== undefined) index.remove(before, rangeOf(key));
      if (next !== undefined) index.add(next, rangeOf(key));
    }
    if (next === undefined) numbers.delete(key);
    else numbers.set(key, next);
    if (step !== 6_000 && step !== 9_000) continue;
    const all = (index: NumberedKeysInMemory): string[] => index.upTo(2 ** 50, 1e9).map(textOf);
    assert.deepEqual(all(collecting), all(direct));
    assert.equal(collecting.size, numbers.size);
  }
});
