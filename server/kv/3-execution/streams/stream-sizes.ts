/** Predicts the cost and growth of operations on streams, for checks against limits. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type {
  ChangeStreamOperation,
  StreamChange,
  StreamOperation,
  StreamPart,
  Trim,
} from "../../2-commands/command/stream-operation.ts";
import type { Collections } from "../collections/collections.ts";
import { keyBehind, rangeOfCollection } from "../formats/element-key.ts";
import { HEAD_BYTES, headIn } from "../formats/head.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { consumerKey, entryKey, groupKey } from "../formats/stream-key.ts";
import {
  consumerIn,
  GROUP_BYTES,
  type GroupState,
  groupIn,
  STREAM_STATE_BYTES,
} from "../formats/stream-records.ts";
import { bytesAddedInLanes } from "../lanes/lane-sizes.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Grown } from "../system/usage.ts";

const NO_ID = { revision: 0, ordinal: 0 };
const NO_LIMIT = 0xffff_ffff;

/**
 * Delivering an entry takes as long as writing this many elements: it needs a lookup and two
 * records. So within the fixed limits, one command delivers a thousand entries.
 */
export const ELEMENTS_PER_DELIVERY = 5;

/** How many delayed jobs of a queue one delivery skips in search of new entries. */
export const SKIPPED_MAX = 5_000;

export function deliveredMax(limits: CommandLimits): number {
  return limits.elementsMax / ELEMENTS_PER_DELIVERY;
}

/**
 * Entries are delivered even if a quota is full, since processing them frees space. So consumers
 * and pending entries may exceed the quota, up to a higher limit (system/usage.ts). Claims of
 * pending entries are always allowed, so that a lost consumer's entries can be acknowledged.
 */
export function grownByStream(
  collections: Collections,
  { key, change }: ChangeStreamOperation<ByteRange>,
): Grown {
  const nothing = { key, bytes: 0, keys: 0 };
  const record = collections.find(key);
  const isNew = record === undefined;
  const keys = isNew ? 1 : 0;
  const headBytes = keys * emptyStreamBytes(key);
  switch (change.does) {
    case "add": {
      if (isNew && change.onlyExisting) return nothing;
      const head = record && headIn(record.valueBytes);
      const ofLanes = bytesAddedInLanes(collections, head, change.value, false);
      return { key, bytes: headBytes + entryBytes(change.value) + ofLanes, keys, elements: 1 };
    }
    case "create-group": {
      if (isNew && !change.makesStream) return nothing;
      if (groupOf(collections, key, change.group) !== undefined) return nothing;
      const group = recordBytes(lengthOf(groupKey(NO_ID, change.group)), GROUP_BYTES);
      return { key, bytes: headBytes + group, keys, elements: 1 };
    }
    case "create-consumer":
    case "deliver":
    case "set-date":
    case "set-deadline":
    case "set-pending":
      return { ...nothing, isWork: true };
    case "claim":
      return change.isForced ? { ...nothing, isWork: true } : nothing;
    default:
      return nothing;
  }
}

export function entryBytes(value: ByteRange): number {
  return recordBytes(lengthOf(entryKey(NO_ID, ZERO_ID)), lengthOf(value));
}

export function emptyStreamBytes(key: ByteRange): number {
  return recordBytes(lengthOf(key), HEAD_BYTES + STREAM_STATE_BYTES);
}

/**
 * Returns the cost of a change, in written elements. A delivery counts as 0, since it adapts to the
 * remaining allowance, except in a script, where each delivery has its own limits.
 */
export function changedInStream(
  collections: Collections,
  { key, at, change }: ChangeStreamOperation<ByteRange>,
  limits: CommandLimits,
): number {
  switch (change.does) {
    case "deliver":
    case "deliver-again":
    case "claim-idle": {
      if (at === undefined) return 0;
      const most = Math.min(
        change.limit,
        deliverableBy(collections, key, change),
        deliveredMax(limits),
      );
      return most * ELEMENTS_PER_DELIVERY;
    }
    case "add":
      return 1 + removedByAdding(collections, key, change, limits);
    case "delete":
    case "acknowledge":
      return change.ids.length;
    case "claim":
      return change.ids.length * ELEMENTS_PER_DELIVERY;
    case "set-date":
    case "set-deadline":
    case "set-pending":
      return ELEMENTS_PER_DELIVERY;
    case "trim":
      return trimmedBy(collections, key, change.trim, 0, limits);
    case "delete-consumer": {
      const id = collections.headOf(key)?.id;
      const group = id && collections.elements.find(groupKey(id, change.group));
      if (id === undefined || group === undefined) return 0;
      const { number } = groupIn(group.valueBytes);
      const consumer = collections.elements.find(consumerKey(id, number, change.consumer));
      return consumer === undefined ? 0 : consumerIn(consumer.valueBytes).pending;
    }
    default:
      return 0;
  }
}

/** Returns how many entries a consumer could get. */
function deliverableBy(
  collections: Collections,
  key: ByteRange,
  {
    does,
    group: name,
  }: { readonly does: StreamChange<ByteRange>["does"]; readonly group: ByteRange },
): number {
  const id = collections.headOf(key)?.id;
  const group = groupOf(collections, key, name);
  if (id === undefined || group === undefined) return 0;
  if (does !== "deliver") return group.pending;
  const start = keyBehind(entryKey(id, group.last));
  return collections.elements.count({ ...rangeOfCollection(id, "name"), start });
}

/** Examining one pending entry takes as long as comparing this many items of a list. */
const COMPARED_PER_PENDING = 4;
/** A search among one consumer's entries also looks up each delivery. */
const COMPARED_PER_OWNED = 20;

type Pending = Extract<StreamPart<ByteRange>, { readonly part: "pending" }>;

/** Returns how many pending entries a search examines at most. */
export function examinedMax(
  { consumer }: Pick<Pending, "consumer">,
  limits: CommandLimits,
): number {
  return consumer === undefined ? limits.pendingMax : limits.lookedUpMax;
}
/** A claim also checks whether the entry still exists. */
const COMPARED_PER_CLAIM = 20;
const EXAMINED_PER_CLAIM = 10;

/** Returns how many pending entries a search for `limit` idle ones examines at most. */
export function examinedForClaims(limit: number, limits: CommandLimits): number {
  return Math.min(limit * EXAMINED_PER_CLAIM, limits.lookedUpMax);
}

/**
 * Returns the cost of the records that an operation examines without changing them. The unit is one
 * comparison of a list's item. A single operation is always within the limit for a command.
 */
export function examinedInStream(
  collections: Collections,
  operation: StreamOperation<ByteRange>,
  limits: CommandLimits,
): number {
  const { key } = operation;
  if (operation.kind === "change-stream") {
    const { change } = operation;
    if (change.does !== "claim-idle") return 0;
    const most = examinedForClaims(change.limit, limits);
    return Math.min(pendingIn(collections, key, change.group), most) * COMPARED_PER_CLAIM;
  }
  const { part } = operation;
  if (part.part !== "pending") return 0;
  const isAnyTime = part.until === Number.MAX_SAFE_INTEGER;
  const most = Math.min(
    isAnyTime ? part.limit : examinedMax(part, limits),
    examinedMax(part, limits),
  );
  const each = part.consumer === undefined ? COMPARED_PER_PENDING : COMPARED_PER_OWNED;
  return Math.min(pendingIn(collections, key, part.group), most) * each;
}

function pendingIn(collections: Collections, key: ByteRange, group: ByteRange): number {
  return groupOf(collections, key, group)?.pending ?? 0;
}

function groupOf(
  collections: Collections,
  key: ByteRange,
  group: ByteRange,
): GroupState | undefined {
  const head = collections.headOf(key);
  if (head?.stream === undefined) return undefined;
  const record = collections.elements.find(groupKey(head.id, group));
  return record === undefined ? undefined : groupIn(record.valueBytes);
}

/** A trim without a limit must remove the whole surplus. Any other trim is approximate. */
export function isExact({ limit }: Trim): boolean {
  return limit === NO_LIMIT;
}

/** Returns how many entries an exact trim removes when this entry is added. */
function removedByAdding(
  collections: Collections,
  key: ByteRange,
  { trim }: Pick<Extract<StreamChange<ByteRange>, { readonly does: "add" }>, "trim">,
  limits: CommandLimits,
): number {
  return trim !== undefined && isExact(trim) ? trimmedBy(collections, key, trim, 1, limits) : 0;
}

function trimmedBy(
  collections: Collections,
  key: ByteRange,
  trim: Trim,
  added: number,
  limits: CommandLimits,
): number {
  const head = collections.headOf(key);
  if (head === undefined) return 0;
  const { id, length } = head;
  if (trim.by === "length") return Math.min(trim.limit, Math.max(0, length + added - trim.length));
  let count = 0;
  const before = { ...rangeOfCollection(id, "name"), end: entryKey(id, trim.id) };
  collections.elements.scan(before, () => {
    count += 1;
    return count < trim.limit && count <= limits.elementsMax;
  });
  return count;
}
