import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import type { Engine, EngineRange } from "../engines/engine.ts";
import { SkipListEngine } from "../engines/skip-list.ts";
import { ShortKeyEngine } from "../engines/testing/btree.ts";
import { LONG_KEYS, runModel, STORES_OF_LONG_KEYS } from "../records/testing/run-model.ts";
import { LongKeyEngine } from "./long-key-engine.ts";

const SEGMENT = 1_166;
const ALL = { start: Buffer.alloc(0), end: Buffer.of(255), reverse: false };

/** Most keys end at the end of a segment, or next to it. */
function drawKey(random: SeededRandom): Buffer {
  const segments = Array.from({ length: pick(random, [0, 1, 1, 2, 3, 14]) }, (_, at) =>
    at > 0 && random.below(6) === 0 ? "b".repeat(SEGMENT) : "a".repeat(SEGMENT),
  );
  const whole = segments.join("").slice(0, pick(random, [-1, undefined, undefined]));
  return Buffer.from(
    `${whole || "a"}${pick(random, ["", "\0", "\0\0", "\x01", "\xff"])}`,
    "latin1",
  );
}

function entriesOf(engine: Engine, range: EngineRange, limit = Infinity): readonly string[] {
  const found: string[] = [];
  engine.scan(
    range,
    (key, value) => found.push(Buffer.concat([key, value]).toString("hex")) < limit,
  );
  return found;
}

test("long keys keep their order in an engine for short keys, and leave no entry behind", () => {
  for (let seed = 1; seed <= 2; seed += 1) {
    const random = new SeededRandom(seed);
    const inner = new ShortKeyEngine();
    const engine = new LongKeyEngine(inner);
    const model = new SkipListEngine();
    const keys: Buffer[] = [];
    for (let step = 0; step < 200; step += 1) {
      const key = drawKey(random);
      keys.push(key);
      const isPut = random.below(3) > 0;
      for (const one of [engine, model]) {
        if (isPut) one.put(key, Buffer.of(step));
        else one.delete(key);
      }
      const start = drawKey(random);
      assert.equal(engine.get(start)?.[0], model.get(start)?.[0], `seed ${seed}`);
      const range = { start, end: drawKey(random), reverse: random.below(2) === 0 };
      const limit = pick(random, [1, 3, Infinity]);
      assert.deepEqual(
        entriesOf(engine, range, limit),
        entriesOf(model, range, limit),
        `seed ${seed}`,
      );
    }
    for (const key of keys) engine.delete(key);
    assert.deepEqual(entriesOf(inner, ALL), [], `seed ${seed}`);
  }
});

test("the longest key of earlier releases is stored as it is", () => {
  const inner = new ShortKeyEngine();
  // A version of a key of 1,024 bytes, in the store for the heads of another database.
  const key = Buffer.alloc(2 + 1 + 9 * 128 + 8, 16);
  inner.put(key, Buffer.of(7));
  assert.equal(new LongKeyEngine(inner).get(key)?.[0], 7);
});

for (const [name, open] of Object.entries(STORES_OF_LONG_KEYS)) {
  test(`a store with long keys gives the same answers as the model: ${name}`, () => {
    runModel(open, 1, LONG_KEYS, 1_200);
  });
}
