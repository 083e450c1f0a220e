import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { type Pinnable, PinnableMap, type PinnedItems } from "./pinnable-map.ts";

interface Shown {
  readonly value: number;
}

class Counter implements Shown, Pinnable<Shown> {
  readonly createdAt: number;
  value = 0;

  constructor(createdAt: number) {
    this.createdAt = createdAt;
  }

  copy(): Shown {
    return { value: this.value };
  }
}

type Pinned = PinnedItems<Shown, Counter>;
type Model = ReadonlyMap<string, number>;

function sorted(model: Model): [string, number][] {
  return [...model].sort(([a], [b]) => (a < b ? -1 : 1));
}

function pairsOf(items: Pinned | PinnableMap<Shown, Counter>): [string, number][] {
  const pairs: [string, number][] = [];
  items.scan("", undefined, (key, { value }) => pairs.push([key, value]) > 0);
  return pairs;
}

/** Makes one change, both in the map and in its model. */
function change(
  items: PinnableMap<Shown, Counter>,
  model: Map<string, number>,
  random: SeededRandom,
  now: number,
): void {
  const key = `k${random.below(60)}`;
  const item = items.find(key);
  assert.equal(item?.value, model.get(key));
  if (item === undefined) {
    items.insert(key, new Counter(now));
    model.set(key, 0);
  } else if (random.below(3) === 0) {
    items.delete(key, item);
    model.delete(key);
  } else {
    items.keep(key, item);
    item.value = now;
    model.set(key, now);
  }
}

test("the items match the model, and pinned items keep their old values", () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new SeededRandom(seed);
    const items = new PinnableMap<Shown, Counter>();
    const model = new Map<string, number>();
    const pins: { pinned: Pinned; model: Model }[] = [];
    for (let now = 1; now <= 1_000; now += 1) {
      change(items, model, random, now);
      if (random.below(50) === 0) pins.push({ pinned: items.pin(now), model: new Map(model) });
      if (random.below(60) === 0) {
        const [oldest] = pins.splice(0, 1);
        if (oldest === undefined) continue;
        assert.deepEqual(pairsOf(oldest.pinned), sorted(oldest.model), `seed ${seed}`);
        items.unpin(oldest.pinned);
      }
    }
    for (const { pinned, model: then } of pins) {
      assert.equal(pinned.size, then.size);
      assert.deepEqual(pairsOf(pinned), sorted(then), `seed ${seed}`);
    }
    assert.deepEqual(pairsOf(items), sorted(model), `seed ${seed}`);
    assert.equal(items.size, model.size);
  }
});

test("a pin copies a changed item once, and copies no item that was added later", () => {
  const items = new PinnableMap<Shown, Counter>();
  const old = new Counter(1);
  items.insert("old", old);
  const pinned = items.pin(1);
  for (let now = 2; now < 100; now += 1) {
    items.keep("old", old);
    old.value = now;
    const passing = new Counter(now);
    items.insert("new", passing);
    items.delete("new", passing);
  }
  assert.equal(pinned.kept, 1);
  assert.deepEqual(pairsOf(pinned), [["old", 0]]);
});

test("a pin cannot be released twice", () => {
  const items = new PinnableMap<Shown, Counter>();
  const pinned = items.pin(0);
  items.unpin(pinned);
  assert.throws(() => items.unpin(pinned), /pinned/);
});
