/**
 * Finds the next deadline of a delayed or claimed job. No log entry acts on such a deadline, so the
 * state has no index of these deadlines. They are only searched when the log is idle.
 */
import type { ClusterTime } from "../../../../raft/index.ts";
import { keyRangeOf } from "../../1-store/bytes/byte-range.ts";
import { DATABASES, keyIn } from "../../1-store/records/database.ts";
import type { Collections } from "../../3-execution/collections/collections.ts";
import type { CollectionId } from "../../3-execution/formats/element-key.ts";
import { headIn } from "../../3-execution/formats/head.ts";
import { QueueView } from "../../3-execution/queues/queue-view.ts";

/** Searching more collections would cost more than appending a time entry. */
const SEARCHED_MAX = 1_000;

/**
 * Returns the first deadline after `time`, or Infinity. With too many collections to search, it
 * returns `time`, since a deadline may be near.
 */
export function nextJobDeadline(collections: Collections, time: ClusterTime): ClusterTime {
  if (collections.size > SEARCHED_MAX) return time;
  const streams: CollectionId[] = [];
  for (const database of DATABASES) {
    collections.heads.scan(keyRangeOf(keyIn(database, ""), undefined), ({ valueBytes }) => {
      const { kind, id } = headIn(valueBytes);
      if (kind === "stream") streams.push(id);
      return true;
    });
  }
  const now = { time, wallMs: 0 };
  return Math.min(...streams.map((id) => new QueueView(collections, id, now).nextDeadline));
}
