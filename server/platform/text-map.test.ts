import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { TextMap, TextSet } from "./text-map.ts";

const TEXTS = [1, 16_383, 16_384, 20_000].flatMap((length) =>
  ["a", "\xe9", "€"].map((end) => end.padStart(length, "k")),
);

test("a TextMap and a TextSet behave as a Map and a Set, in their order too", () => {
  const random = new SeededRandom(1);
  const map = new TextMap<number>([["first", 0]]);
  const set = new TextSet(["first"]);
  const plain = new Map([["first", 0]]);
  for (let step = 0; step < 200; step += 1) {
    const text = TEXTS[random.below(TEXTS.length)] ?? "";
    const had = plain.has(text);
    assert.deepEqual([map.get(text), map.has(text), set.has(text)], [plain.get(text), had, had]);
    if (step === 100) for (const each of [map, set, plain]) each.clear();
    else if (random.below(3) === 0) {
      for (const each of [map, set, plain]) assert.equal(each.delete(text), had);
    } else {
      for (const each of [map, plain]) each.set(text, step);
      set.add(text);
    }
    const visited: [string, number][] = [];
    map.forEach((value, key) => void visited.push([key, value]));
    for (const all of [[...map], [...map.entries()], visited]) assert.deepEqual(all, [...plain]);
    for (const keys of [map.keys(), set]) assert.deepEqual([...keys], [...plain.keys()]);
    assert.deepEqual([map.size, set.size], [plain.size, plain.size]);
  }
});

test("a TextMap gives V8 no string that it would hash by its length", () => {
  const map = new TextMap(TEXTS.map((text) => [text, 0]));
  const stored: string[] = [...Map.prototype.keys.call(map)];
  assert.equal(stored.length, TEXTS.length);
  assert.equal(Math.max(...stored.map(({ length }) => length)), 16_383);
});
