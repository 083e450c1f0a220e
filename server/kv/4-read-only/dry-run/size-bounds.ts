/**
 * Bounds that follow from the size of a key, for operations whose rows have none, such as the trim
 * of a capped list. They decide which commands an entry defers, so the log depends on them.
 */
import { lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { Operation, OperationOf } from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { ranksKeptBy } from "../../3-execution/collections/trimming.ts";
import { type Head, recordsOf } from "../../3-execution/formats/head.ts";
import type { CommandBudget } from "../../3-execution/limits/budget.ts";
import { BYTES_PER_WORK, WORK } from "../../3-execution/limits/work.ts";
import { lengthOfRecord, lengthsOfSources } from "../../3-execution/values/value-sizes.ts";

/** A record is found or visited, and then changed. */
const RECORD_WORK = 1 + WORK.find + WORK.change;
const LOOK_UPS_MAX = 16;
/** The checks of the keys, and the changes of their heads. */
const KEY_WORK = LOOK_UPS_MAX * WORK.find + 4 * WORK.change;
/**
 * A search may end at its first item, but its bound counts all of them. A higher bound would let
 * fewer such commands share an entry than a dry run does.
 */
const SEARCH_WORK_MAX = 750;
/** Combining so many bytes takes as long as writing one. */
const COMBINED_PER_WRITTEN = 4;

/**
 * Returns the most work of an operation that is executed next, and alone. Infinity if it needs a
 * dry run.
 */
export function boundBySize(operation: Operation, keys: KeyStores, budget: CommandBudget): number {
  if (!("key" in operation)) return Infinity;
  // A long key is work each time that it is looked up.
  const names = lengthOf(operation.key) + ("to" in operation ? lengthOf(operation.to) : 0);
  const work = KEY_WORK + LOOK_UPS_MAX * workOfBytes(names) + workOf(operation, keys);
  return work * BYTES_PER_WORK <= budget.bytesMax ? work : Infinity;
}

function workOf(operation: Operation, { records, collections }: KeyStores): number {
  switch (operation.kind) {
    case "copy": {
      const head = collections.headOf(operation.key);
      const bytes = head?.bytes ?? lengthOfRecord(records, operation.key);
      return recordsOf(head) * RECORD_WORK + workOfBytes(bytes);
    }
    case "combine-bits": {
      const { longest, total } = lengthsOfSources(records, operation);
      const names = operation.sources.reduce((sum, source) => sum + lengthOf(source), 0);
      const lookUps = operation.sources.length * WORK.find + workOfBytes(names);
      return LOOK_UPS_MAX * lookUps + workOfBytes(longest + total / COMBINED_PER_WRITTEN);
    }
    case "trim": {
      const length = collections.headOf(operation.key)?.length ?? 0;
      const { from, to } = ranksKeptBy(length, operation);
      const removed = length - (to - from);
      // The kept items may be moved if they are fewer, and their size is unknown.
      return to - from < removed ? Infinity : WORK.rank + removed * RECORD_WORK;
    }
    case "insert-item": {
      const length = collections.headOf(operation.key)?.length ?? 0;
      return ofSearch(length + 2 * WORK.rank + workOfBytes(lengthOf(operation.value)));
    }
    case "remove-items": {
      const length = collections.headOf(operation.key)?.length ?? 0;
      return ofSearch(length + Math.min(length, Math.abs(operation.count) || length) * RECORD_WORK);
    }
    case "change-stream":
      return workInStream(operation, collections.headOf(operation.key));
    default:
      return Infinity;
  }
}

/** A job has more records than its entry. */
function workInStream({ change }: OperationOf<"change-stream">, head: Head | undefined): number {
  if (change.does !== "add" && change.does !== "trim") return Infinity;
  const hasJobs = head?.stream?.isQueue === true || head?.stream?.hasLanes === true;
  if (change.trim?.by !== "length" || hasJobs) return Infinity;
  const added = change.does === "add" ? 1 : 0;
  const surplus = Math.max(0, (head?.length ?? 0) + added - change.trim.length);
  const bytes = change.does === "add" ? lengthOf(change.value) : 0;
  return (added + Math.min(surplus, change.trim.limit)) * RECORD_WORK + workOfBytes(bytes);
}

function ofSearch(work: number): number {
  return work <= SEARCH_WORK_MAX ? work : Infinity;
}

function workOfBytes(bytes: number): number {
  return Math.ceil(bytes / BYTES_PER_WORK);
}
