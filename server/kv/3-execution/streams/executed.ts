/** The result of one operation on a stream, and whether it changed the stream. */
import type { Element, ElementsResult, OperationResult } from "../../2-commands/results/result.ts";

export interface Executed {
  readonly isChanged: boolean;
  readonly result: OperationResult;
}

export function done(isChanged: boolean, result: OperationResult): Executed {
  return { isChanged, result };
}

export function elementsOf(
  length: number,
  count: number,
  items: readonly Element[] = [],
): ElementsResult {
  return { kind: "elements", length, count, items, isMore: false };
}
