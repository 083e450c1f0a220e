import assert from "node:assert/strict";
import { test } from "node:test";
import { DeferredMachine } from "./deferred-machine.ts";

function restart(snapshot: unknown, save: () => unknown, load: (saved: never) => unknown): void {
  const machine = new DeferredMachine({ apply: () => 0, save, load });
  machine.load(snapshot as never);
  machine.resume();
}

test("An asynchronous load is refused before the first snapshot, or else at its promise", () => {
  const machine = { apply: () => 0, save: () => 0, load: async () => {} };
  assert.throws(() => new DeferredMachine(machine), /load is asynchronous/u);
  assert.throws(() => restart(0, machine.save, () => machine.load()), /load is asynchronous/u);
  for (const result of [[machine.load()], [[machine.load()]]])
    assert.throws(() => restart(0, machine.save, () => result), /load is asynchronous/u);
  const lazy = { [Symbol.toStringTag]: "Iterator Helper" };
  assert.throws(() => restart(0, machine.save, () => lazy), /lazy iterator/u);
});

test("A load may return its snapshot, and drop parts of it", () => {
  let jobs: readonly string[] = [];
  const load = (saved: { readonly jobs: readonly string[] }): object => {
    ({ jobs } = saved);
    return saved;
  };
  for (const saved of [[], ["a"]]) {
    restart({ version: 1, jobs: saved }, () => ({ version: 2, jobs }), load);
    assert.deepEqual(jobs, saved);
  }
});
