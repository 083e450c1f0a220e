/**
 * Checks whether operations write a key twice. The result would depend on their order in unexpected
 * ways, and the store checks each operation against the state before all of them. All
 * operations on the jobs of one queue count as one write.
 */

import { type ByteString, KeySet, type Operation, textOf } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";

interface Span {
  readonly start: ByteString;
  /** Exclusive. */
  readonly end: ByteString | undefined;
}

export function isWrittenTwice(operations: readonly Operation[]): boolean {
  const keys = new KeySet(operations.length);
  let hasRanges = false;
  let queues: TextSet | undefined;
  for (const operation of operations) {
    switch (operation.kind) {
      case "get":
      case "range":
        break;
      case "delete-range":
        hasRanges = true;
        break;
      case "add-job":
      case "acknowledge-job": {
        const queue = textOf(operation.key);
        queues ??= new TextSet();
        if (!queues.has(queue) && !keys.add(operation.key)) return true;
        queues.add(queue);
        break;
      }
      default:
        if (!keys.add(operation.key)) return true;
    }
  }
  return (
    hasRanges && doOverlap([...operations.flatMap(spanOf), ...Array.from(queues ?? [], spanOfKey)])
  );
}

/** The second acknowledgement would fail after the first change. */
export function isAcknowledgedTwice(operations: readonly Operation[]): boolean {
  let jobs: TextSet | undefined;
  for (const operation of operations) {
    if (operation.kind !== "acknowledge-job") continue;
    // An id has a fixed length.
    const job = operation.receipt.id + textOf(operation.key);
    jobs ??= new TextSet();
    if (jobs.has(job)) return true;
    jobs.add(job);
  }
  return false;
}

function spanOfKey(key: ByteString): Span {
  return { start: key, end: `${key}\0` };
}

function spanOf(operation: Operation): readonly Span[] {
  if (operation.kind === "get" || operation.kind === "range") return [];
  if (operation.kind === "add-job" || operation.kind === "acknowledge-job") return [];
  if (operation.kind !== "delete-range") return [spanOfKey(textOf(operation.key))];
  const start = textOf(operation.start);
  const end = operation.end === undefined ? undefined : textOf(operation.end);
  return end === undefined || start < end ? [{ start, end }] : [];
}

function doOverlap(spans: readonly Span[]): boolean {
  const sorted = spans.toSorted((a, b) => (a.start < b.start ? -1 : 1));
  // After sorting by their starts, two overlapping ranges always have overlapping neighbours
  // between them.
  return sorted.some(({ end }, at) => {
    const next = sorted[at + 1];
    return next !== undefined && (end === undefined || next.start < end);
  });
}
