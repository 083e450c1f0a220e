/**
 * Lists queues with their counts, for HTTP and for the metrics. The list is read in short steps, so
 * its queues may be counted at different revisions.
 */
import type { QueueCounts } from "../../clients/contract.ts";
import { type ByteString, type Hold, nameOf, textOfId } from "../kv/index.ts";
import type { SlicedWork } from "../platform/sliced-work.ts";
import type { Gateway } from "./gateway.ts";

export type QueueSource = Pick<Gateway, "reader" | "clocks">;

export interface ListedQueue {
  readonly key: ByteString;
  readonly counts: QueueCounts;
  /** When the newest dead letter arrived, on the leader's wall clock; 0 while there are none. */
  readonly lastDeathMs: number;
}

export interface QueueSelection {
  /** Begins with the database, like a key. */
  readonly start: ByteString;
  /** Whether the list ends before this key. */
  readonly isBeyond: (key: ByteString) => boolean;
  readonly includes: (key: ByteString) => boolean;
}

/** The default dead-letter queue begins like its queue, so the same rights and quotas apply. */
export const DEAD_ENDING = ":dead";

const HEADS_PER_STEP = 200;
const EMPTY = { waiting: 0, delayed: 0, claimed: 0, oldestMs: 0 } as const;

/** Returns undefined unless the key is a stream. */
export function queueViewOf({ reader, clocks }: QueueSource, key: ByteString) {
  const now = { time: Math.floor(clocks.clusterTime), wallMs: Math.floor(clocks.wallTimeMs) };
  return reader.withCollections.queue(key, now);
}

export function countQueue(source: QueueSource, key: ByteString, deadKey: ByteString): ListedQueue {
  const queue = queueViewOf(source, key);
  const { oldestMs, ...counts } = queue?.counts() ?? EMPTY;
  const hold = counts.waiting > 0 ? queue?.hold : undefined;
  const held = holdJson(source, hold, queue?.settings.pausedUntil ?? 0);
  const view = source.reader.withCollections.view();
  const letters = view.get(deadKey)?.collection;
  const dead = letters?.kind === "stream" ? letters.length : 0;
  const last = dead > 0 ? view.stream(deadKey)?.last : undefined;
  const lastDeathMs = last === undefined ? 0 : Number.parseInt(textOfId(last), 10);
  return { key, counts: { ...counts, dead, oldestMs, ...held }, lastDeathMs };
}

/** Says why a queue or a lane waits. Without a hold or a pause, the object is empty. */
export function holdJson(
  { clocks }: Pick<QueueSource, "clocks">,
  hold: Hold | undefined,
  pausedUntil: number,
): Pick<QueueCounts, "limitedBy" | "paused" | "resumesInMs"> {
  const leftMs = pausedUntil - Math.floor(clocks.clusterTime);
  return {
    ...(hold && { limitedBy: hold.reason === "lanes" ? "groups" : hold.reason }),
    ...(leftMs > 0 && { paused: true }),
    ...(leftMs > 0 && leftMs < Infinity && { resumesInMs: leftMs }),
  };
}

/** Visits the queues in the order of their keys, until `visit` returns false. */
export function visitQueues(
  source: QueueSource,
  work: SlicedWork,
  selection: QueueSelection,
  visit: (queue: ListedQueue) => boolean,
): Promise<void> {
  let { start } = selection;
  const step = (): boolean => {
    const keys = source.reader.withCollections;
    if (!keys.queueIndex.isComplete) {
      keys.searchQueues(HEADS_PER_STEP);
      return false;
    }
    const key = keys.queueIndex.first(start);
    if (key === undefined || selection.isBeyond(key)) return true;
    start = `${key}\0`;
    if (!isQueue(source, key)) keys.queueIndex.remove(key);
    return isListed(source, selection, key) && !visit(countQueue(source, key, key + DEAD_ENDING));
  };
  return new Promise((resolve, reject) => {
    work.add(() => {
      try {
        if (!step()) return false;
        resolve();
      } catch (error) {
        reject(error);
      }
      return true;
    });
  });
}

function isQueue(source: QueueSource, key: ByteString): boolean {
  return queueViewOf(source, key)?.hasGroup === true;
}

/** A dead-letter queue is left out if it is counted with its queue. */
function isListed(source: QueueSource, selection: QueueSelection, key: ByteString): boolean {
  if (!selection.includes(key) || !isQueue(source, key)) return false;
  if (!key.endsWith(DEAD_ENDING) || nameOf(key) === DEAD_ENDING) return true;
  return !isListed(source, selection, key.slice(0, -DEAD_ENDING.length));
}
