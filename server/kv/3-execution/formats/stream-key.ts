/**
 * The keys of a stream's records other than its entries, shown from after the collection's id. An
 * entry is stored like the field of a hash, with its id as the name.
 *
 *     3 | name                          a group
 *     4 | group 4 | 1 | name            a consumer
 *     4 | group 4 | 2 | consumer 4      the name of a consumer
 *     4 | group 4 | 3 | id 16           an entry that was delivered and not acknowledged
 *     4 | group 4 | 4 | consumer 4 | id 16     the same, by consumer
 *     4 | group 4 | 5 | state 1 | time 6 | id 16     the same by time, if the group is a queue's
 *     4 | group 4 | 6 to 16 | …         the lanes of a queue (lane-key.ts)
 *     4 | 0 4 | 17 or 18 | …            the origins of jobs that have moved (job-origin.ts)
 */

import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteRange,
  lengthOf,
  pooledRangeOf,
  rangeOf,
} from "../../1-store/bytes/byte-range.ts";
import { writeBytes } from "../../1-store/bytes/bytes.ts";
import type { KeyRange, RecordView } from "../../1-store/records/record-store.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { setUint32, setUint48, uint48At } from "../numbers/big-endian.ts";
import {
  type CollectionId,
  keyBehind,
  keyByBytes,
  keyByName,
  keyOfWork,
  rangeOfCollection,
  rangeWithPrefix,
} from "./element-key.ts";
import { JOB_STATES, type JobState, QUEUE_GROUP } from "./job-state.ts";
import { idIn, LAST_ID, ZERO_ID } from "./stream-id.ts";
import { atMost, type GroupState, groupIn, type StreamState } from "./stream-records.ts";

const ID_BYTES = 16;
const TIME_BYTES = 6;
const ORDINAL_BYTES = 4;
const LANE_PARTS = {
  queue: 6,
  queueStart: 7,
  lane: 8,
  start: 9,
  job: 10,
  turn: 11,
  sweep: 12,
  slot: 13,
  queueSlot: 14,
  laneSlot: 15,
  cancelled: 16,
};
const GROUP_PARTS = { consumer: 1, name: 2, delivery: 3, owned: 4, timed: 5 };
const PARTS = { ...GROUP_PARTS, ...LANE_PARTS, origin: 17, presentId: 18 } as const;
/** The number in the keys of records that outlast all groups. No group has it. */
export const NO_GROUP = 0;
export type LanePart = keyof typeof LANE_PARTS;
type Part = keyof typeof PARTS;

/** An engine takes keys of up to 1,200 bytes. */
export const STREAM_NAME_BYTES_MAX = LIMITS.groupBytesMax;

export function entryKey(id: CollectionId, entry: EntryId): ByteRange {
  return keyByName(id, pooledRangeOf(entry));
}

/**
 * Cuts a name to one byte more than the maximum. No stored name is that long, so a lookup finds
 * nothing, and no engine gets a key that is too long.
 */
function shortened({ bytes, from, to }: ByteRange): Uint8Array {
  return bytes.subarray(from, Math.min(to, from + STREAM_NAME_BYTES_MAX + 1));
}

export function groupKey(id: CollectionId, name: ByteRange): ByteRange {
  return keyByBytes(id, "group", shortened(name));
}

/** The key prefix of a group's consumers and pending entries. */
export function workOf(id: CollectionId, group: number): ByteRange {
  return keyOfWork(id, group, 0);
}

/** The caller fills the `gapBytes` before the ending. */
export function partKey(
  id: CollectionId,
  group: number,
  part: Part,
  ending: EntryId | Uint8Array,
  gapBytes = 0,
): ByteRange {
  const key = keyOfWork(id, group, 1 + gapBytes + ending.length);
  const at = key.to - ending.length;
  key.bytes[at - gapBytes - 1] = PARTS[part];
  writeBytes(key.bytes, ending, at);
  return key;
}

export function queueGroupOf(
  elements: Pick<RecordView, "find">,
  id: CollectionId,
): GroupState | undefined {
  const record = elements.find(groupKey(id, rangeOf(QUEUE_GROUP)));
  return record && groupIn(record.valueBytes);
}

export function consumerKey(id: CollectionId, group: number, name: ByteRange): ByteRange {
  return partKey(id, group, "consumer", shortened(name));
}

export function consumerNameKey(id: CollectionId, group: number, consumer: number): ByteRange {
  return partKey(id, group, "name", ordinal(consumer));
}

export function deliveryKey(id: CollectionId, group: number, entry: EntryId): ByteRange {
  return partKey(id, group, "delivery", entry);
}

export function ownedKey(
  id: CollectionId,
  group: number,
  consumer: number,
  entry: EntryId,
): ByteRange {
  const key = partKey(id, group, "owned", entry, ORDINAL_BYTES);
  setUint32(key.bytes, key.to - ID_BYTES - ORDINAL_BYTES, consumer);
  return key;
}

export function timedKey(
  id: CollectionId,
  group: number,
  state: JobState,
  time: number,
  entry: EntryId,
): ByteRange {
  const key = partKey(id, group, "timed", entry, 1 + TIME_BYTES);
  const at = key.to - ID_BYTES - TIME_BYTES;
  key.bytes[at - 1] = JOB_STATES.indexOf(state);
  setUint48(key.bytes, at, atMost(time));
  return key;
}

/** The pending entries in one state, up to and including this time. */
export function timedUntil(
  id: CollectionId,
  group: number,
  state: JobState,
  time: number,
): KeyRange {
  const end = keyBehind(timedKey(id, group, state, time, LAST_ID));
  return { start: timedKey(id, group, state, 0, ZERO_ID), end };
}

/** The pending entries in one state whose time is later than this. */
export function timedAfter(
  id: CollectionId,
  group: number,
  state: JobState,
  time: number,
): KeyRange {
  const { end } = timedUntil(id, group, state, Number.POSITIVE_INFINITY);
  return { start: timedKey(id, group, state, time + 1, ZERO_ID), end };
}

export function timeInKey({ bytes, to }: ByteRange): number {
  return uint48At(bytes, to - ID_BYTES - TIME_BYTES);
}

/** The pending entries of a group, from the id `first` on. */
export function deliveriesFrom(id: CollectionId, group: number, first: EntryId): KeyRange {
  const all = rangeWithPrefix(partKey(id, group, "delivery", ""));
  return { ...all, start: deliveryKey(id, group, first) };
}

/** The pending entries of one consumer, after the id `after`. */
export function ownedBehind(
  id: CollectionId,
  group: number,
  consumer: number,
  after: EntryId,
): KeyRange {
  const all = rangeWithPrefix(partKey(id, group, "owned", ordinal(consumer)));
  return { ...all, start: keyBehind(ownedKey(id, group, consumer, after)) };
}

export function consumersOf(id: CollectionId, group: number): KeyRange {
  return rangeWithPrefix(partKey(id, group, "consumer", ""));
}

const ENDING_AT = lengthOf(workOf({ revision: 0, ordinal: 0 }, 0)) + 1;

/** Returns the rest of the key of a group's record, such as the name of a consumer or a lane. */
export function endingIn({ bytes, from, to }: ByteRange): ByteRange {
  return { bytes, from: from + ENDING_AT, to };
}

/** Returns the name in the key of a consumer. */
export function consumerInKey(key: ByteRange): ByteRange {
  return endingIn(key);
}

/** Returns the id at the end of a key. */
export function entryInKey({ bytes, to }: ByteRange): EntryId {
  return idIn(bytes, to - ID_BYTES);
}

/** Returns the ranges of a stream's records, without the leftovers of deleted groups. */
export function rangesOfStream(
  elements: Pick<RecordView, "scan">,
  id: CollectionId,
  { hasOrigins }: StreamState,
): readonly KeyRange[] {
  const groups = rangeOfCollection(id, "group");
  const ranges = [rangeOfCollection(id, "name"), groups];
  if (hasOrigins) ranges.push(rangeWithPrefix(workOf(id, NO_GROUP)));
  elements.scan(groups, ({ valueBytes }) => {
    return ranges.push(rangeWithPrefix(workOf(id, groupIn(valueBytes).number))) > 0;
  });
  return ranges;
}

function ordinal(number: number): Buffer {
  const bytes = Buffer.allocUnsafe(ORDINAL_BYTES);
  bytes.writeUInt32BE(number, 0);
  return bytes;
}
