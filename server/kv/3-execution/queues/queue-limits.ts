/** Why an operation on a queue is refused, and what it adds to quotas. */

import { type ByteRange, isSameKey, lengthOf, rangeOf } from "../../1-store/bytes/byte-range.ts";
import { type QueueOperation, targetOf } from "../../2-commands/command/queue-operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { isOtherThan } from "../formats/head.ts";
import { QUEUE_CONSUMERS, QUEUE_GROUP } from "../formats/job-state.ts";
import { LAST_IDS, ZERO_ID } from "../formats/stream-id.ts";
import { consumerKey } from "../formats/stream-key.ts";
import { ORDINAL_MAX } from "../formats/stream-records.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { CONSUMERS_MAX } from "../limits/stream-limits.ts";
import { PENDING_JOB_BYTES } from "../streams/open-group.ts";
import { hasAllGroups } from "../streams/stream-refusals.ts";
import { entryBytes, grownByStream } from "../streams/stream-sizes.ts";
import type { Grown } from "../system/usage.ts";
import { queueGroupOf } from "./queue-view.ts";

type Reason = Refused["reason"];

/** How many jobs one command delivers, moves or discards. */
export const JOBS_PER_COMMAND = 500;

export function refusalInQueue(
  keys: KeyStores,
  { key, change }: QueueOperation<ByteRange>,
  _head: unknown,
  limits: CommandLimits,
): Reason | undefined {
  if (change.does === "add" && lengthOf(change.value) > limits.elementBytesMax) return "too-large";
  if ("receipts" in change && change.receipts.length > JOBS_PER_COMMAND) return "too-many-keys";
  if ("ids" in change && change.ids.length > JOBS_PER_COMMAND) return "too-many-keys";
  const to = targetOf(change);
  if (to !== undefined && isSameKey(key, to)) return "out-of-range";
  return refusalOfKey(keys, key, change.does === "add") ?? (to && refusalOfKey(keys, to, true));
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

/** Which jobs move depends on the time, so the quota for a move is checked during execution. */
export function grownByQueue(keys: KeyStores, { key, change }: QueueOperation<ByteRange>): Grown {
  return change.does === "add"
    ? grownByJobs(keys, key, entryBytes(change.value) + PENDING_JOB_BYTES)
    : { key, bytes: 0, keys: 0, isWork: change.does === "claim" && !change.onlyPending };
}

/** Adds the stream and the group to the size of new jobs, if the queue lacks them. */
export function grownByJobs({ collections }: KeyStores, key: ByteRange, bytes: number): Grown {
  const place = { group: rangeOf(QUEUE_GROUP), after: ZERO_ID, read: undefined };
  const change = { does: "create-group", ...place, makesStream: true } as const;
  const created = grownByStream(collections, { kind: "change-stream", key, change });
  return { ...created, bytes: created.bytes + bytes };
}
