/**
 * Executes a run as entries below feature level 6 mean it, which never changes. Its cost is
 * predicted before each step, and execution may stop before one that would exceed a limit. The
 * connection then sends the rest again.
 */

import type { Operation, Run } from "../../2-commands/command/operation.ts";
import type { BlockDone, RunDone, StepResult } from "../../2-commands/results/result.ts";
import type { Collections } from "../collections/collections.ts";
import { rowOf } from "../operations/table.ts";
import type { Allowance } from "../transaction/allowance.ts";
import type { RecordExecutor } from "../transaction/executor.ts";
import { BlockSize } from "./block-size.ts";

export function runAtLevel5(executor: RecordExecutor, run: Run, author: number): RunDone {
  const left = executor.beginCommand(author, executor.limits);
  const results: (StepResult | BlockDone)[] = [];
  for (const step of run) {
    if (results.length > 0 && left.isExhausted) break;
    if (results.length > 0 && !hasElementsFor(executor.collections, left, step)) break;
    if (step.kind === "block" && !hasRoomFor(left, new BlockSize(executor, step.steps))) {
      // The step may still be possible with the limits of a whole command.
      if (results.length === 0) results.push({ kind: "refused", reason: "too-large", at: 0 });
      break;
    }
    results.push(executor.executePart(step));
  }
  return { kind: "run", results };
}

/** A step that does everything or nothing is sent again if the steps before it did too much. */
function hasElementsFor(collections: Collections, left: Allowance, step: Run[number]): boolean {
  if (step.kind === "operation") return !mustWait(collections, left, step.operation);
  if (step.kind === "block") return true;
  const { whenMet, otherwise } = step.transaction;
  const counts = [...whenMet, ...otherwise].map((operation) =>
    rowOf(operation).elementCost.changed(collections, operation, left.limits),
  );
  return canChange(
    left,
    counts.reduce((sum, count) => sum + count, 0),
  );
}

/** Whether so many elements can still be written or removed. */
function canChange(left: Allowance, elements: number): boolean {
  return elements === 0 || elements <= left.elements;
}

/** Whether an operation that does everything or nothing would be refused only here. */
function mustWait(collections: Collections, left: Allowance, operation: Operation): boolean {
  const cost = rowOf(operation).elementCost;
  if (cost.compared(collections, operation, left.limits) > left.compared) return true;
  const isPart = operation.kind === "take" && operation.isWhole !== true;
  if (isPart || operation.kind === "remove-items") return false;
  return !canChange(left, cost.changed(collections, operation, left.limits));
}

/** Whether a whole block can still be executed and answered. */
function hasRoomFor(
  left: Allowance,
  { answeredBytes, writtenBytes, elements, compared }: BlockSize,
): boolean {
  const hasBytes = answeredBytes <= left.answerBytes && writtenBytes <= left.writtenBytes;
  return hasBytes && elements <= left.elements && compared <= left.compared;
}
