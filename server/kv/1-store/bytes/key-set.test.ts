import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "./byte-range.ts";
import { KeySet } from "./key-set.ts";

const SEED = 20_261_221;

test("add reports a key as new only once, like a Set of strings", () => {
  const random = new SeededRandom(SEED);
  for (let run = 0; run < 200; run += 1) {
    const count = 1 + random.below(300);
    const keys = new KeySet(count);
    const model = new Set<string>();
    for (let at = 0; at < count; at += 1) {
      const key = random.below(400).toString(2 + random.below(9));
      const isNew = !model.has(key);
      model.add(key);
      assert.equal(keys.add(rangeOf(key)), isNew, `seed ${SEED}, run ${run}, key ${key}`);
    }
  }
});
