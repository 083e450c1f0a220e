/** Why an operation on a queue is refused, and what it adds to quotas. */

import {
  type ByteRange,
  isSameKey,
  lengthOf,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { LANE_BYTES_MAX } from "../../2-commands/command/job-lane.ts";
import {
  isLaneChange,
  type JobLimits,
  type LaneChange,
  type QueueChange,
  type QueueOperation,
  targetOf,
  unconditional,
} from "../../2-commands/command/queue-operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { isOtherThan } from "../formats/head.ts";
import { ORIGIN_BYTES } from "../formats/job-origin.ts";
import { QUEUE_CONSUMERS, QUEUE_GROUP } from "../formats/job-state.ts";
import { hasLimits } from "../formats/lane-records.ts";
import { LAST_ID, LAST_IDS, ZERO_ID } from "../formats/stream-id.ts";
import { consumerKey, queueGroupOf } from "../formats/stream-key.ts";
import { ORDINAL_MAX } from "../formats/stream-records.ts";
import { bytesAddedInLanes, laneViewOf } from "../lanes/lane-sizes.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { CONSUMERS_MAX, JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { PENDING_JOB_BYTES } from "../streams/open-group.ts";
import { hasAllGroups } from "../streams/stream-refusals.ts";
import { entryBytes, grownByStream } from "../streams/stream-sizes.ts";
import type { Grown } from "../system/usage.ts";

type Reason = Refused["reason"];

export function refusalInQueue(
  keys: KeyStores,
  { key, change: given }: QueueOperation<ByteRange>,
  _head: unknown,
  limits: CommandLimits,
): Reason | undefined {
  const change = unconditional(given);
  // A leader would ask again and again.
  if (change.does === "tidy" && keys.collections.headOf(key)?.kind === "stream") return undefined;
  if (change.does === "add" && lengthOf(change.value) > limits.elementBytesMax) return "too-large";
  if ("receipts" in change && change.receipts.length > JOBS_PER_COMMAND) return "too-many-keys";
  if ("ids" in change && change.ids.length > JOBS_PER_COMMAND) return "too-many-keys";
  if ("jobs" in change && change.jobs.length > 2 * JOBS_PER_COMMAND) return "too-many-keys";
  const ofLanes = isLaneChange(change) ? refusalOfSettings(change) : undefined;
  if (ofLanes !== undefined) return ofLanes;
  const to = targetOf(change);
  if (to !== undefined && isSameKey(key, to)) return "out-of-range";
  return refusalOfKey(keys, key, change.does === "add") ?? (to && refusalOfKey(keys, to, true));
}

function refusalOfSettings(change: LaneChange<ByteRange>): Reason | undefined {
  if ("lane" in change && change.lane && lengthOf(change.lane) > LANE_BYTES_MAX) return "too-large";
  if (!("limits" in change)) return undefined;
  const isBad =
    hasZero(change.limits) ||
    (change.does === "set-limits" && (hasZero(change.eachLane) || change.limits.ordered === true));
  return isBad ? "out-of-range" : undefined;
}

function hasZero({ concurrency, rate }: JobLimits): boolean {
  return concurrency === 0 || rate?.count === 0 || rate?.perMs === 0;
}

/** Whether the change creates a queue that does not exist. */
export function createsQueue({ does }: QueueChange<ByteRange>): boolean {
  return does === "add" || does === "set-limits" || does === "set-lane-limits" || does === "pause";
}

export function refusalOfKey(
  keys: KeyStores,
  key: ByteRange,
  getsJobs: boolean,
): Reason | undefined {
  const { elements } = keys.collections;
  const head = keys.collections.headOf(key);
  if (isOtherThan("stream", keys, key, head)) return "wrong-type";
  if (head === undefined) return undefined;
  if (getsJobs && head.stream?.last.startsWith(LAST_IDS)) return "overflow";
  const group = queueGroupOf(elements, head.id);
  if (group === undefined) return hasAllGroups(head) ? "no-room" : undefined;
  const room = Math.min(CONSUMERS_MAX - group.consumers, ORDINAL_MAX - group.consumersMade);
  const names = Object.values(QUEUE_CONSUMERS);
  const isMissing = (name: string) =>
    elements.find(consumerKey(head.id, group.number, rangeOf(name))) === undefined;
  return room < names.length && room < names.filter(isMissing).length ? "no-room" : undefined;
}

/**
 * Which jobs move depends on the time, so the quota for a move is checked during execution. A full
 * queue must drain and must be stoppable, so settings count at most as work, like claims. In lanes,
 * claims are never refused, since the next turn may belong to a new job while others are pending.
 */
export function grownByQueue(keys: KeyStores, operation: QueueOperation<ByteRange>): Grown {
  const { key } = operation;
  const change = unconditional(operation.change);
  if (change.does === "add") {
    const bytes = entryBytes(change.value) + PENDING_JOB_BYTES;
    return grownByJobs(keys, key, bytes + bytesInLanes(keys, key, change.value));
  }
  const nothing = { key, bytes: 0, keys: 0 };
  if (change.does === "set-origins") {
    const bytes = change.jobs.reduce((sum, { queue }) => sum + ORIGIN_BYTES + lengthOf(queue), 0);
    return { ...nothing, bytes };
  }
  if (change.does === "claim") {
    const isWork = !change.onlyPending && keys.collections.headOf(key)?.stream?.hasLanes !== true;
    return { ...nothing, isWork };
  }
  if (!createsQueue(change)) return nothing;
  if (!keys.collections.find(key)) return grownByJobs(keys, key, 0);
  return { ...nothing, isWork: !keys.collections.hasExactQueues || addsRecords(keys, key, change) };
}

/**
 * Whether a setting gives records to a lane that has none, or gives the queue an index for new
 * limits. Only the number of those records has no bound. A pause may need the index.
 */
function addsRecords(
  { collections }: KeyStores,
  key: ByteRange,
  change: QueueChange<ByteRange>,
): boolean {
  const head = collections.headOf(key);
  const view = laneViewOf(collections, head);
  const indexedUpTo = view?.queue.indexedUpTo ?? "";
  if (change.does === "set-limits") return indexedUpTo === "" && hasLimits(change.eachLane);
  if (!("lane" in change) || change.lane === undefined) return false;
  if (change.does === "set-lane-limits" && !hasLimits(change.limits)) return false;
  // Until the index is whole, any lane may have jobs.
  if (change.does === "pause" && indexedUpTo !== LAST_ID && head?.length !== 0) return false;
  return (
    view === undefined ||
    collections.elements.find(view.keys.lane(textOf(change.lane))) === undefined
  );
}

/** What a new job adds to the records of lanes. */
export function bytesInLanes({ collections }: KeyStores, key: ByteRange, entry: ByteRange): number {
  return bytesAddedInLanes(collections, collections.headOf(key), entry, true);
}

/** Adds the stream and the group to the size of new jobs, if the queue lacks them. */
export function grownByJobs({ collections }: KeyStores, key: ByteRange, bytes: number): Grown {
  const place = { group: rangeOf(QUEUE_GROUP), after: ZERO_ID, read: undefined };
  const change = { does: "create-group", ...place, makesStream: true } as const;
  const created = grownByStream(collections, { kind: "change-stream", key, change });
  return { ...created, bytes: created.bytes + bytes };
}
