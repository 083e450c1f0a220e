/**
 * The refusals, costs, growth and results of random operations. They decide what an entry of the
 * log does, so no digest here may ever change.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { sampleWith } from "../../2-commands/command/testing/sample-commands.ts";
import { sampleOperation } from "../../2-commands/command/testing/sample-operations.ts";
import { decodeWideCommand, encodeOperation } from "../../2-commands/command/wide-command.ts";
import { commandLimitsWith } from "../../testing/limits.ts";
import { digestOf, outcomeOf, Samples } from "../../testing/samples.ts";
import { BlockSize } from "../level-5/block-size.ts";
import { runAtLevel5 } from "../level-5/runs.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { allLeft } from "../limits/transaction-allowance.ts";
import { RecordExecutor } from "../transaction/executor.ts";
import { refusalOf } from "../transaction/feasible.ts";
import { grownBy } from "../transaction/growth.ts";
import { emptyRecords } from "../transaction/record-state.ts";

const TINY_LIMITS = {
  keysMax: 2,
  elementsMax: 5,
  fewElements: 2,
  comparedMax: 8,
  writtenBytesMax: 400,
  answerBytesMax: 200,
  valueBytesMax: 45,
};
const ONE_KEY_PER_LEASE = {
  refusalOf: (_lease: unknown, more: number) => (more > 1 ? ("lease-full" as const) : undefined),
};

function drawOperation(samples: Samples): Operation {
  const command = decodeWideCommand(encodeOperation(sampleOperation(samples), {}));
  assert.ok(command?.kind === "operation");
  return command.operation;
}

function predictionOf(executor: RecordExecutor, operations: readonly Operation[]): unknown {
  const left = allLeft(executor.limits);
  const refusal = refusalOf(executor, ONE_KEY_PER_LEASE, operations, left);
  const steps = operations.map((operation): Step => ({ kind: "operation", operation }));
  // Only the limit on the state reads `elements`, and no log entry depends on that limit.
  const growth = operations.map((operation) =>
    grownBy(executor, operation).map(({ elements: _, ...forQuotas }) => forQuotas),
  );
  const { limits: _, ...amounts } = left;
  return [refusal, amounts, new BlockSize(executor, steps), growth];
}

function resultOf(executor: RecordExecutor, bytes: Buffer): unknown {
  const command = decodeWideCommand(bytes);
  if (command?.kind === "run") return runAtLevel5(executor, command.run, 0);
  assert.ok(command?.kind === "operation" || command?.kind === "transaction");
  return executor.execute(command);
}

function digestsOf(seed: number, limits?: CommandLimits) {
  const samples = new Samples(seed);
  const executor = new RecordExecutor(
    emptyRecords(new HashSum(), openMemoryStore),
    () => {},
    limits,
  );
  executor.atLevel(5);
  const predictions: string[] = [];
  const results: string[] = [];
  for (let index = 1; index <= 3_000; index += 1) {
    executor.begin({ time: index, wallMs: index, index, author: 0 });
    const prediction = predictionOf(executor, [drawOperation(samples), drawOperation(samples)]);
    predictions.push(outcomeOf(() => prediction));
    const command = sampleWith(samples, () => sampleOperation(samples), {});
    const result = resultOf(executor, command);
    results.push(outcomeOf(() => [result, executor.left.spent]));
    executor.end();
  }
  return { predictions: digestOf(predictions), results: digestOf(results) };
}

test("operations keep their refusals, costs, growth and results (seed 1)", () => {
  assert.deepEqual(digestsOf(1), { predictions: "cc7a728677935f17", results: "e884682ce3ec9c52" });
});

test("operations keep their meaning at the limits of one command (seed 2)", () => {
  assert.deepEqual(digestsOf(2, commandLimitsWith(TINY_LIMITS)), {
    predictions: "c64dfa5bac386877",
    results: "a1b4932eed7a9e08",
  });
});
