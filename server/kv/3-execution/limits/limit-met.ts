/** Distinguishes a step that a limit, quota or index stopped from one that would fail in Redis. */

import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Block, Operation, Step } from "../../2-commands/command/operation.ts";
import type {
  BlockDone,
  OperationResult,
  Refused,
  StepResult,
} from "../../2-commands/results/result.ts";

type Reason = Refused["reason"];

const LIMITS: ReadonlySet<Reason> = new Set([
  "too-large",
  "too-many-keys",
  "no-room",
  "over-quota",
  "not-indexable",
]);

/** Returns why the step was refused, was done in part, or could not show all that it read. */
export function limitMetBy(step: Step<Bytes> | Step, result: StepResult): Reason | undefined {
  if (result.kind === "refused") return LIMITS.has(result.reason) ? result.reason : undefined;
  if (result.kind !== "transaction") {
    return step.kind === "operation" && isCut(step.operation, result) ? "too-large" : undefined;
  }
  if (step.kind !== "transaction" || result.results === "omitted") return undefined;
  const operations = result.succeeded ? step.transaction.whenMet : step.transaction.otherwise;
  for (const [at, one] of result.results.entries()) {
    const operation = operations[at];
    const reason = operation && limitMetBy({ kind: "operation", operation }, one);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** Like `limitMetBy`, for a block of several steps. A single step is atomic by itself. */
export function limitMetInBlock(
  part: Step | Block,
  done: StepResult | BlockDone,
): Reason | undefined {
  if (part.kind !== "block" || done.kind !== "block" || part.steps.length < 2) return undefined;
  for (const [at, step] of part.steps.entries()) {
    const result = done.results[at];
    const reason = result && limitMetBy(step, result);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function isCut(operation: Operation<Bytes> | Operation, result: OperationResult): boolean {
  switch (result.kind) {
    case "record":
      return result.record === "omitted";
    case "condition-failed":
      return result.current === "omitted" && "wantPrevious" in operation && operation.wantPrevious;
    case "elements":
      return result.isMore && !isPage(operation);
    default:
      return false;
  }
}

/** The cursor of HSCAN tells its client to ask for the rest. */
function isPage(operation: Operation<Bytes> | Operation): boolean {
  return operation.kind === "elements" && operation.pick.by === "after";
}
