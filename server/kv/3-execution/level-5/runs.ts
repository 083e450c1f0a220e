/**
 * Executes a run with the frozen meaning of entries below feature level 6. The cost of each step is
 * predicted, and the run may stop before a step that would exceed a limit. The connection then
 * sends the remaining steps again.
 */

import type { Operation, Run } from "../../2-commands/command/operation.ts";
import type { BlockDone, RunDone, StepResult } from "../../2-commands/results/result.ts";
import type { Collections } from "../collections/collections.ts";
import type { Allowance } from "../limits/allowance.ts";
import { rowOf } from "../operations/table.ts";
import type { RecordExecutor } from "../transaction/executor.ts";
import { BlockSize } from "./block-size.ts";

export function runAtLevel5(executor: RecordExecutor, run: Run, author: number): RunDone {
  const left = executor.beginCommand(author, executor.limits);
  const results: (StepResult | BlockDone)[] = [];
  for (const step of run) {
    if (results.length > 0 && left.isExhausted) break;
    if (results.length > 0 && !hasElementsFor(executor.collections, left, step)) break;
    if (step.kind === "block" && !hasRoomFor(left, new BlockSize(executor, step.steps))) {
      // A later block is sent again, since it may fit the limits of a command of its own.
      if (results.length === 0) results.push({ kind: "refused", reason: "too-large", at: 0 });
      break;
    }
    results.push(executor.executePart(step));
  }
  return { kind: "run", results };
}

/** Returns false for an all-or-nothing step that needs more than the earlier steps have left. */
function hasElementsFor(collections: Collections, left: Allowance, step: Run[number]): boolean {
  if (step.kind === "operation") return !mustWait(collections, left, step.operation);
  if (step.kind === "block") return true;
  const { whenMet, otherwise } = step.transaction;
  const counts = [...whenMet, ...otherwise].map((operation) =>
    rowOf(operation).cost.changed(collections, operation, left.limits),
  );
  return canChange(
    left,
    counts.reduce((sum, count) => sum + count, 0),
  );
}

/** Whether this many elements can still be written or removed. */
function canChange(left: Allowance, elements: number): boolean {
  return elements === 0 || elements <= left.elements;
}

/** Whether an operation needs more than is left, and cannot be done in part. */
function mustWait(collections: Collections, left: Allowance, operation: Operation): boolean {
  const { cost } = rowOf(operation);
  if (cost.compared(collections, operation, left.limits) > left.compared) return true;
  const isPart = operation.kind === "take" && operation.isWhole !== true;
  if (isPart || operation.kind === "remove-items") return false;
  return !canChange(left, cost.changed(collections, operation, left.limits));
}

/** Whether the remaining allowance covers the answers, writes and comparisons of a whole block. */
function hasRoomFor(
  left: Allowance,
  { answeredBytes, writtenBytes, elements, compared }: BlockSize,
): boolean {
  const hasBytes = answeredBytes <= left.answerBytes && writtenBytes <= left.writtenBytes;
  return hasBytes && elements <= left.elements && compared <= left.compared;
}
