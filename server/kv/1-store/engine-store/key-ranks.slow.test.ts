/** Tests that an engine counts like a sorted array, without visiting every key of the range. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf, textOf } from "../bytes/byte-range.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { EngineStore } from "./engine-store.ts";

const NOBODY_TOLD = { add: () => {}, remove: () => {} };
const PLAIN = { type: "text", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;
const NOTHING = rangeOf("");

class CountingEngine extends BtreeEngine {
  visited = 0;

  override scan(...[range, visit]: Parameters<BtreeEngine["scan"]>): void {
    super.scan(range, (key, value) => {
      this.visited += 1;
      return visit(key, value);
    });
  }
}

function inOrder(a: string, b: string): number {
  return a < b ? -1 : 1;
}

function opened(engine: BtreeEngine): EngineStore {
  return new EngineStore(engine, new HashSum(), NOBODY_TOLD, undefined, undefined, true);
}

test("counts and ranks are right while keys come and go, and after a restart", () => {
  for (const seed of [1, 2, 3]) {
    const random = new SeededRandom(seed);
    const engine = new CountingEngine();
    let store = opened(engine);
    const keys = new Set<string>();
    const draw = (): string => String(random.below(9_000));
    for (let revision = 1; revision <= 12_000; revision += 1) {
      const key = seed === 3 ? String(100_000 + revision) : draw();
      // The number of keys first grows, then shrinks.
      const isRemoving = random.below(4) < (revision < 7_000 ? 1 : 3);
      const [first = ""] = keys;
      if (!isRemoving) {
        keys.add(key);
        store.put(rangeOf(key), NOTHING, { ...PLAIN, revision });
      } else if (keys.delete(first)) store.remove(rangeOf(first), revision);
      if (revision % 1_500 !== 0) continue;
      if (revision % 3_000 === 0) {
        store.noteNumbers();
        store = opened(engine);
      }
      const sorted = [...keys].sort(inOrder);
      for (let times = 0; times < 30; times += 1) {
        const [a = "", b = ""] = [draw(), draw()].sort(inOrder);
        const end = times % 5 === 0 ? undefined : b;
        const within = sorted.filter((one) => one >= a && (end === undefined || one < end));
        const range = { start: rangeOf(a), end: end === undefined ? undefined : rangeOf(end) };
        engine.visited = 0;
        assert.equal(store.count(range), within.length);
        const place = random.below(within.length + 2);
        const [found, back] = [false, true].map((reverse) => {
          const record = store.nth({ ...range, reverse }, place);
          return record === undefined ? undefined : textOf(record.key);
        });
        assert.equal(found, within[place]);
        assert.equal(back, within[within.length - 1 - place]);
        assert.ok(engine.visited < 3_000, `${engine.visited} entries visited`);
      }
    }
  }
});
