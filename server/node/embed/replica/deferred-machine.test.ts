import assert from "node:assert/strict";
import { test } from "node:test";
import { DeferredMachine } from "./deferred-machine.ts";

function restart(snapshot: unknown, save: () => unknown, load: (saved: never) => unknown): void {
  const machine = new DeferredMachine({ apply: () => 0, save, load });
  machine.load(snapshot as never);
  machine.resume();
}

test("A load is refused if it returns the revived state, and does not assign it", () => {
  const seats = new Map<string, number>();
  const revive = (saved: [string, number][]) => new Map(saved);
  assert.throws(() => restart([["ann", 1]], () => [...seats], revive), /load has not/u);
  assert.throws(() => restart('{"ann":1}', () => "{}", JSON.parse), /load has not/u);
});

test("A load may give an empty state another shape", () => {
  let state: object = { jobs: [], done: 0 };
  const merge = (saved: object): object => {
    state = { ...state, ...saved };
    return state;
  };
  for (const load of [merge, async (saved: object) => merge(saved), (saved: object) => saved]) {
    restart([], () => state, load);
    restart({ jobs: [] }, () => state, load);
  }
  assert.deepEqual(state, { jobs: [], done: 0 });
});
