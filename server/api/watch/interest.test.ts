import assert from "node:assert/strict";
import { test } from "node:test";
import { type Interest, InterestIndex } from "./interest.ts";

const INTERESTS: Readonly<Record<string, Interest>> = {
  key: { keys: ["key"], prefixes: [], spans: [] },
  prefix: { keys: [], prefixes: ["k"], spans: [] },
  range: { keys: [], prefixes: [], spans: [{ start: "a", end: "z" }] },
};
const WATCHERS = 40_000;
/** The removals take milliseconds. With a search for each watcher, they take many seconds. */
const CPU_MICROSECONDS_MAX = 1_000_000;

for (const [kind, interest] of Object.entries(INTERESTS)) {
  test(`Many watchers of one ${kind} leave without stalling the node`, () => {
    const index = new InterestIndex<number>();
    for (let watcher = 0; watcher <= WATCHERS; watcher += 1) index.add(interest, watcher);
    const before = process.cpuUsage();
    for (let watcher = 0; watcher < WATCHERS; watcher += 1) {
      index.remove(interest, watcher);
      if (watcher % 1_000 === 0) assert.ok(process.cpuUsage(before).user < CPU_MICROSECONDS_MAX);
    }
    const found: number[] = [];
    index.match("key", (watcher) => found.push(watcher));
    assert.deepEqual(found, [WATCHERS]);
  });

  test(`A watcher of a ${kind} that leaves during a search hides no other watcher`, () => {
    const index = new InterestIndex<number>();
    for (const watcher of [1, 2, 3]) index.add(interest, watcher);
    const found: number[] = [];
    index.match("key", (watcher) => {
      found.push(watcher);
      index.remove(interest, watcher);
    });
    assert.deepEqual(found, [1, 2, 3]);
  });
}
