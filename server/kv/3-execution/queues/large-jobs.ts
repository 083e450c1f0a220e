/** Recognizes the calls of a queue that write a large job again, and so need a long entry. */
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { QueueChange, QueueOperation } from "../../2-commands/command/queue-operation.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { firstOf } from "./candidates.ts";
import { viewOfQueue } from "./limited-view.ts";
import type { QueueView } from "./queue-view.ts";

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
  const queue = viewOfQueue(collections, head, { time, wallMs: 0 });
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
        : queue.mayDie(Math.min(change.limit, JOBS_PER_COMMAND), change.visibilityMs);
    case "move":
      return [queue.unread(), queue.due()].flatMap((jobs) =>
        firstOf(jobs, Math.min(change.limit, JOBS_PER_COMMAND)),
      );
    case "move-jobs":
      return change.ids;
    default:
      return [];
  }
}
