import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { LastUseOrder, type Linked } from "./last-use-order.ts";

class Item implements Linked<Item> {
  lastUse = 0;
  before: Item | undefined = undefined;
  after: Item | undefined = undefined;
  isRestored = false;
}

function allOf(order: LastUseOrder<Item>): Item[] {
  const items: Item[] = [];
  for (let item = order.first; item !== undefined; item = item.after) items.push(item);
  return items;
}

test("items stay in the order of their last use through random appends and deletes", () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = new SeededRandom(seed);
    const order = new LastUseOrder<Item>();
    let model: Item[] = [];
    for (let time = 1; time <= 300; time += 1) {
      const old = model[random.below(30)];
      if (old !== undefined) {
        order.delete(old);
        model = model.filter((item) => item !== old);
      }
      if (random.below(4) === 0) continue;
      const used = old ?? new Item();
      used.lastUse = time;
      order.append(used);
      model.push(used);
      assert.deepEqual(allOf(order), model, `seed ${seed}`);
    }
  }
});

test("restored items come first, sorted by last use, whatever order they were restored in", () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = new SeededRandom(seed);
    const order = new LastUseOrder<Item>();
    let model: Item[] = [];
    for (let n = 0; n < 60; n += 1) {
      const item = new Item();
      item.lastUse = random.below(20);
      order.restore(item);
      model.push(item);
    }
    for (let time = 20; model.length > 0; time += 1) {
      const oldest = Math.min(...model.map(({ lastUse }) => lastUse));
      assert.equal(order.first?.lastUse, oldest, `seed ${seed}`);
      const gone = model[random.below(model.length)];
      assert(gone !== undefined);
      order.delete(gone);
      model = model.filter((item) => item !== gone);
      if (random.below(3) > 0) continue;
      gone.lastUse = time;
      order.append(gone);
      model.push(gone);
    }
    assert.equal(order.first, undefined);
  }
});

test("appending an item with an earlier time violates an invariant", () => {
  const order = new LastUseOrder<Item>();
  const first = new Item();
  const second = new Item();
  first.lastUse = 2;
  second.lastUse = 1;
  order.append(first);
  assert.throws(() => order.append(second), /runs back/);
});
