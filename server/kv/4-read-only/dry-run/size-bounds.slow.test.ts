import assert from "node:assert/strict";
import { test } from "node:test";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import { decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { drawOnList } from "../../3-execution/collections/testing/list-draws.ts";
import { ModelledCollections } from "../../3-execution/collections/testing/model.ts";
import { drawOnStream } from "../../3-execution/collections/testing/stream-draws.ts";
import { DEFAULT_BUDGET } from "../../3-execution/limits/budget.ts";
import { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import { emptyRecords } from "../../3-execution/transaction/record-state.ts";
import { BudgetedCommands } from "../../5-machine/budgeted-commands.ts";
import { DueRemovals } from "../../5-machine/due-removals.ts";
import { LEVEL_12, LEVEL_13 } from "../../testing/levels.ts";
import { Samples } from "../../testing/samples.ts";
import { Meter, shortWorkOf } from "./meter.ts";
import { Overlay, tried } from "./overlay.ts";
import { boundBySize } from "./size-bounds.ts";

function runOf(operations: readonly Operation<string>[]) {
  const steps = operations.map((operation) => ({ kind: "operation", operation }) as const);
  const command = decodeCommand(encodeRun(steps, {}));
  assert.ok(command.kind === "run");
  return command;
}

function storeAt(level: number) {
  const executor = new RecordExecutor(emptyRecords(new HashSum(), openMemoryStore), () => {});
  executor.atLevel(level);
  let index = 0;
  /** Returns how many of the operations one entry has executed. */
  const execute = (...operations: readonly Operation<string>[]): number => {
    index += 1;
    executor.begin({ time: index, wallMs: index, index, author: 0 });
    const commands = new BudgetedCommands({ executor }, new DueRemovals({ executor }));
    const result = commands.run(runOf(operations));
    executor.end(false);
    return result.kind === "run" ? result.results.length : 0;
  };
  return { executor, execute };
}

const SEED = 1;
const BUDGETS = [
  DEFAULT_BUDGET,
  { ...DEFAULT_BUDGET, elementsMax: 40 },
  { ...DEFAULT_BUDGET, bytesMax: 10_000 },
];

test(`an operation that skips its dry run would have passed it within the bound (seed ${SEED})`, () => {
  const samples = new Samples(SEED);
  const model = new ModelledCollections(samples);
  const { executor, execute } = storeAt(LEVEL_13);
  const skipping = new Set<string>();
  for (let round = 0; round < 10_000; round += 1) {
    const operation = samples.either<Operation<string>>(
      () => drawOnList(samples),
      () => drawOnStream(samples),
      () => model.draw(),
    );
    const [step] = runOf([operation]).run;
    assert.ok(step?.kind === "operation");
    for (const budget of BUDGETS) {
      const bound = boundBySize(step.operation, executor, budget);
      if (bound > shortWorkOf(budget)) continue;
      skipping.add(operation.kind);
      const meter = new Meter(budget, "short", true);
      tried(executor, step, 0, meter);
      assert.equal(meter.stop, undefined, JSON.stringify(operation));
      assert.ok(meter.work <= bound, `${meter.work} > ${bound}: ${JSON.stringify(operation)}`);
    }
    execute(operation);
  }
  const kinds = ["change-stream", "copy", "insert-item", "remove-items", "trim"];
  assert.deepEqual(skipping, new Set(kinds));
});

function pushOf(count: number): Operation<string> {
  const values = Array.from({ length: count }, () => "x");
  return { kind: "push", key: "l", end: "first", values, onlyExisting: false };
}

test("the trim of a capped list has a dry run only below level 13", (t) => {
  const { mock } = t.mock.method(Overlay.prototype, "try");
  for (const level of [LEVEL_13, LEVEL_12]) {
    const { execute } = storeAt(level);
    for (let left = 5; left > 0; left -= 1) execute(pushOf(1_000));
    assert.equal(execute({ kind: "trim", key: "l", first: 0, last: 4_998 }), 1);
    assert.equal(mock.callCount(), level === LEVEL_13 ? 0 : 1);
  }
});

test("searches that end early share an entry, however long their list is", () => {
  for (const length of [100, 700, 1_500]) {
    const { execute } = storeAt(LEVEL_13);
    execute(pushOf(length));
    const removal = { kind: "remove-items", key: "l", value: "x", count: 1 } as const;
    assert.equal(execute(...Array.from({ length: 50 }, () => removal)), 50, `of ${length}`);
  }
});
