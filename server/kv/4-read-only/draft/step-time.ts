/**
 * Stream operations depend on the time: ids are made from it, and claims compare it. So a step
 * carries the time that the draft used, and the log gets the same result.
 */

import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { StreamTime } from "../../2-commands/command/stream-operation.ts";

export function atTime(step: Step<Bytes>, at: StreamTime): Step<Bytes> {
  if (step.kind === "operation") {
    return isTimed(step.operation)
      ? { kind: "operation", operation: timed(step.operation, at) }
      : step;
  }
  const { whenMet, otherwise } = step.transaction;
  if (!whenMet.some(isTimed) && !otherwise.some(isTimed)) return step;
  const transaction = {
    ...step.transaction,
    whenMet: whenMet.map((operation) => timed(operation, at)),
    otherwise: otherwise.map((operation) => timed(operation, at)),
  };
  return { kind: "transaction", transaction };
}

function isTimed({ kind }: Operation<Bytes>): boolean {
  return kind === "change-stream";
}

function timed(operation: Operation<Bytes>, at: StreamTime): Operation<Bytes> {
  if (operation.kind !== "change-stream") return operation;
  const { kind, key, change } = operation;
  return { kind, key, change, at };
}
