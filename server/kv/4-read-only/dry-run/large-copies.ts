/**
 * Recognizes short commands that write a large value all the same. From feature level 8 on they
 * need a long entry, and even a dry run that the meter stops would first build the value.
 */
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { Block, Operation, Step } from "../../2-commands/command/operation.ts";
import type { QueueChange, QueueOperation } from "../../2-commands/command/queue-operation.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { FIXED_LIMITS } from "../../3-execution/limits/limits.ts";
import { rowOf } from "../../3-execution/operations/table.ts";
import { JOBS_PER_COMMAND } from "../../3-execution/queues/queue-limits.ts";
import { type Candidate, QueueView } from "../../3-execution/queues/queue-view.ts";
import { bytesUpTo, lengthOfRecord } from "../../3-execution/values/value-sizes.ts";

export function writesLargeValue(part: Step | Block, keys: KeyStores): boolean {
  if (part.kind === "block") return part.steps.some((step) => writesLargeValue(step, keys));
  if (part.kind === "operation")
    return createdBytesOf(part.operation, keys) > ENTRY_VALUE_BYTES_MAX;
  return part.transaction.whenMet.some((one) => createdBytesOf(one, keys) > ENTRY_VALUE_BYTES_MAX);
}

/** Returns the size of the value that an operation copies, or of the gap that it fills. */
function createdBytesOf(operation: Operation, keys: KeyStores): number {
  switch (operation.kind) {
    case "copy":
    case "rename":
      return lengthOfRecord(keys.records, operation.key);
    case "move-item": {
      const head = keys.collections.headOf(operation.key);
      if (head?.kind !== "list" || head.bytes <= ENTRY_VALUE_BYTES_MAX) return 0;
      return rowOf(operation).elementCost.takenBytes(keys.collections, operation, FIXED_LIMITS);
    }
    case "set-bit":
    case "set-range": {
      const { kind, key, offset } = operation;
      const end = kind === "set-bit" ? bytesUpTo(offset) : offset;
      return end > ENTRY_VALUE_BYTES_MAX ? end - lengthOfRecord(keys.records, key) : 0;
    }
    default:
      return 0;
  }
}

/** Whether a call of a queue may move a large job, or store an error with one. */
export function rewritesLargeJob(
  { key, change }: QueueOperation<ByteRange>,
  { collections }: KeyStores,
  time: number,
): boolean {
  if (change.does === "add" || change.does === "acknowledge" || change.does === "renew")
    return false;
  const head = collections.headOf(key);
  if (head?.kind !== "stream" || head.bytes <= ENTRY_VALUE_BYTES_MAX) return false;
  // The wall clock only decides the order between new jobs and due ones.
  const queue = new QueueView(collections.elements, head.id, { time, wallMs: 0 });
  return rewrittenBy(change, queue).some((id) => queue.bytesOf(id) > ENTRY_VALUE_BYTES_MAX);
}

function rewrittenBy(change: QueueChange<ByteRange>, queue: QueueView): readonly EntryId[] {
  switch (change.does) {
    case "fail":
      return change.receipts.map(({ id }) => id);
    case "release":
      return change.deadLetter === undefined ? [] : change.receipts.map(({ id }) => id);
    case "claim":
      return change.deadLetter === undefined
        ? []
        : firstOf(queue.due(change.visibilityMs), change.limit);
    case "move":
      return [queue.unread(), queue.due()].flatMap((jobs) => firstOf(jobs, change.limit));
    case "move-jobs":
      return change.ids;
    default:
      return [];
  }
}

function firstOf(jobs: Iterable<Candidate>, limit: number): readonly EntryId[] {
  const ids: EntryId[] = [];
  for (const { id } of jobs) {
    if (ids.push(id) >= Math.min(limit, JOBS_PER_COMMAND)) break;
  }
  return ids;
}
