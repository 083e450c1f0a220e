/**
 * Tests blocks whose steps change elements that earlier steps added, moved or renamed. The check
 * before a block cannot see these elements, but the limits must still hold.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import type { StepResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const LEVEL = 5;
const LARGE = "v".repeat(2 ** 20);
const FIRST = { by: "rank", first: 0, last: 0, reverse: false } as const;
const POP = { kind: "take", key: "l", of: "list", pick: FIRST, shows: "all" } as const;

function newLog(): LogWriter {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  return log;
}

function stepsOf(operations: readonly Operation<string>[]): readonly Step<string>[] {
  return operations.map((operation) => ({ kind: "operation", operation }));
}

function push(...values: readonly string[]): Operation<string> {
  return { kind: "push", key: "l", end: "last", values, onlyExisting: false };
}

function block(log: LogWriter, ...operations: readonly Operation<string>[]) {
  const steps = stepsOf(operations);
  const result = log.apply(encodeRun([{ kind: "block", compares: [], steps }], {}));
  const one = result.kind === "run" ? result.results[0] : undefined;
  assert(one?.kind === "block");
  return one.results;
}

function lengthOf({ machine }: LogWriter, key: string): number {
  return machine.reader.withCollections.get(key)?.collection?.length ?? 0;
}

function countRefused(results: readonly StepResult[]): number {
  return results.filter(({ kind }) => kind === "refused").length;
}

test("a block can move an item that it has pushed only a limited number of times", () => {
  const log = newLog();
  const move = { kind: "move-item", key: "l", from: "first", to: "l", end: "last" } as const;
  const results = block(log, push(LARGE), ...Array<Operation<string>>(40).fill(move));
  assert.equal(countRefused(results), 34);
  assert.equal(lengthOf(log, "l"), 1);
});

test("a block pops no more items than fit into an answer", () => {
  const log = newLog();
  block(log, push("short"));
  for (let item = 0; item < 12; item += 1) block(log, push(LARGE));
  const results = block(log, ...Array<Operation<string>>(13).fill(POP));
  const refused = countRefused(results);
  // A message between nodes has 8 MiB.
  assert.equal(refused, 6);
  assert.equal(lengthOf(log, "l"), refused);
});

test("a block compares a limited number of new items", () => {
  const log = newLog();
  const remove = { kind: "remove-items", key: "l", value: "y", count: 0 } as const;
  const items = Array<string>(5_000).fill("x");
  const results = block(log, push(...items), ...Array<Operation<string>>(200).fill(remove));
  assert.equal(countRefused(results), 120);
});

test("a block removes a limited number of elements from a collection that it has renamed", () => {
  const log = newLog();
  for (let part = 0; part < 3; part += 1) {
    const elements = Array.from({ length: 5_000 }, (_, at) => {
      return { name: `${part}-${at}`, value: "", score: 0 };
    });
    block(log, {
      kind: "set-elements",
      key: "s",
      of: "set",
      when: "always",
      than: "any",
      elements,
    });
  }
  const pick = { by: "after", name: undefined, limit: 14_000 } as const;
  const results = block(
    log,
    { kind: "rename", key: "s", to: "t", isReplacing: true },
    { kind: "take", key: "t", of: "set", pick, shows: "count" },
  );
  assert.deepEqual(results[1], { kind: "refused", reason: "too-many-keys", at: 0 });
  assert.equal(lengthOf(log, "t"), 15_000);
});
