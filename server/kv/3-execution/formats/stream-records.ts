/**
 * The formats of a stream's records other than its entries. Answers contain these records
 * undecoded, so protocols read them with these functions.
 */

import { type ByteRange, newRange } from "../../1-store/bytes/byte-range.ts";
import { writeBytes } from "../../1-store/bytes/bytes.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { setUint32, setUint48, uint32At, uint48At } from "../numbers/big-endian.ts";
import { idIn, ZERO_ID } from "./stream-id.ts";

/** Stored in the head of a stream, after the fields that all collections have. */
export interface StreamState {
  /** The highest id that an entry ever had. */
  readonly last: EntryId;
  /** The highest id that was deleted, but not trimmed. */
  readonly deleted: EntryId;
  /** How many entries were ever added. */
  readonly added: number;
  /** The number of records: entries, groups, consumers and pending entries. */
  readonly records: number;
  readonly groups: number;
  /** Group numbers are never reused, so a new group cannot see the leftovers of a deleted one. */
  readonly groupsMade: number;
  /** Whether a group was ever ordered by time. Other streams delete entries without a look-up. */
  readonly isQueue: boolean;
  /** Whether the queue has lanes, limits or a pause (lane-records.ts). */
  readonly hasLanes: boolean;
  /** Whether a job has had an origin since the stream was last empty (job-origin.ts). */
  readonly hasOrigins: boolean;
}

export interface GroupState {
  readonly number: number;
  /** The last entry that was delivered. */
  readonly last: EntryId;
  /** How many entries were ever added up to `last`; undefined if that is unknown. */
  readonly read: number | undefined;
  readonly pending: number;
  readonly consumers: number;
  readonly consumersMade: number;
  /** Half the size of the parts that vary in its consumers' records: see `variableBytesOf`. */
  readonly variableBytes: number;
  /** Only in the group of a queue, from feature level 7 on. */
  readonly order: TimeOrder | undefined;
  /** Only in the group of a queue, from feature level 14 on. */
  readonly clock: QueueClock | undefined;
}

/** What relates the dates of a queue's jobs to cluster time (docs/design/queues.md). */
interface QueueClock {
  /** The entries up to this id had been added by the cluster time `addedBy`. */
  readonly addedUpTo: EntryId;
  readonly addedBy: number;
  /** How far dates are ahead of cluster time; Infinity until the first job with a date. */
  readonly offsetMs: number;
  /** Is added to the stored times of delayed jobs, which may be older than the cluster. */
  readonly leadMs: number;
}

export const NEW_CLOCK: QueueClock = {
  addedUpTo: ZERO_ID,
  addedBy: 0,
  offsetMs: Number.POSITIVE_INFINITY,
  leadMs: 0,
};

/** The index by time is built in steps, since a group may already have many pending entries. */
interface TimeOrder {
  /** The pending entries up to this id have a record by time. */
  readonly upTo: EntryId;
  readonly records: number;
}

export const NEW_GROUP: GroupState = {
  number: 0,
  last: ZERO_ID,
  read: undefined,
  pending: 0,
  consumers: 0,
  consumersMade: 0,
  variableBytes: 0,
  order: undefined,
  clock: undefined,
};

export interface ConsumerState {
  readonly number: number;
  /** When it last asked for entries, in cluster time. */
  readonly seen: number;
  /**
   * When it last got a pending entry; undefined for never. It is stored only if it differs from
   * `seen`, which it never does below feature level 9.
   */
  readonly active: number | undefined;
  readonly pending: number;
}

/** An entry that a consumer got and has not acknowledged. */
export interface Delivery {
  readonly consumer: number;
  /** In cluster time. */
  readonly time: number;
  readonly count: number;
}

const ID_BYTES = 16;
const NUMBER_BYTES = 6;
const ORDINAL_BYTES = 4;
export const STREAM_STATE_BYTES = 2 * ID_BYTES + 2 * NUMBER_BYTES + 2 * ORDINAL_BYTES;
export const GROUP_BYTES = ID_BYTES + 2 * NUMBER_BYTES + 4 * ORDINAL_BYTES;
/** The optional parts of a group's record. Its length tells which of them it has. */
const ORDER_BYTES = NUMBER_BYTES + ID_BYTES;
const CLOCK_BYTES = ID_BYTES + 2 * NUMBER_BYTES + Float64Array.BYTES_PER_ELEMENT;
const CONSUMER_BYTES = ORDINAL_BYTES + 2 * NUMBER_BYTES;
export const DELIVERY_BYTES = CONSUMER_BYTES;
/** Clients choose some of the counts. Higher ones are clamped to this. */
const COUNT_MAX = 2 ** 48 - 2;
const UNKNOWN = COUNT_MAX + 1;
/** Stored with the number of groups, which is far lower. */
const QUEUE_BIT = 2 ** 24;
const LANES_BIT = 2 ** 25;
const ORIGINS_BIT = 2 ** 26;
/** The last number that a group or a consumer can have. */
export const ORDINAL_MAX = 2 ** 32 - 1;

export function atMost(count: number): number {
  return Math.min(count, COUNT_MAX);
}

export function writeStreamState(target: Buffer, at: number, state: StreamState): void {
  writeBytes(target, state.last, at);
  writeBytes(target, state.deleted, at + ID_BYTES);
  const rest = at + 2 * ID_BYTES;
  setUint48(target, rest, atMost(state.added));
  setUint48(target, rest + NUMBER_BYTES, state.records);
  const bits =
    (state.isQueue ? QUEUE_BIT : 0) +
    (state.hasLanes ? LANES_BIT : 0) +
    (state.hasOrigins ? ORIGINS_BIT : 0);
  setUint32(target, rest + 2 * NUMBER_BYTES, state.groups + bits);
  setUint32(target, rest + 2 * NUMBER_BYTES + ORDINAL_BYTES, state.groupsMade);
}

export function streamStateAt(source: Buffer, at: number): StreamState {
  const rest = at + 2 * ID_BYTES;
  const groups = uint32At(source, rest + 2 * NUMBER_BYTES);
  return {
    last: idIn(source, at),
    deleted: idIn(source, at + ID_BYTES),
    added: uint48At(source, rest),
    records: uint48At(source, rest + NUMBER_BYTES),
    groups: groups % QUEUE_BIT,
    groupsMade: uint32At(source, rest + 2 * NUMBER_BYTES + ORDINAL_BYTES),
    isQueue: (groups & QUEUE_BIT) !== 0,
    hasLanes: (groups & LANES_BIT) !== 0,
    hasOrigins: (groups & ORIGINS_BIT) !== 0,
  };
}

export function groupToBytes(group: GroupState): ByteRange {
  const { order, clock } = group;
  const range = newRange(GROUP_BYTES + (order ? ORDER_BYTES : 0) + (clock ? CLOCK_BYTES : 0));
  const { bytes, from } = range;
  const rest = from + ID_BYTES + 2 * NUMBER_BYTES;
  writeBytes(bytes, group.last, from);
  setUint48(bytes, from + ID_BYTES, group.read === undefined ? UNKNOWN : atMost(group.read));
  setUint48(bytes, from + ID_BYTES + NUMBER_BYTES, group.pending);
  setUint32(bytes, rest, group.number);
  setUint32(bytes, rest + ORDINAL_BYTES, group.consumers);
  setUint32(bytes, rest + 2 * ORDINAL_BYTES, group.consumersMade);
  setUint32(bytes, rest + 3 * ORDINAL_BYTES, group.variableBytes);
  if (clock !== undefined) writeClock(bytes, range.to - CLOCK_BYTES, clock);
  if (order === undefined) return range;
  setUint48(bytes, from + GROUP_BYTES, order.records);
  writeBytes(bytes, order.upTo, from + GROUP_BYTES + NUMBER_BYTES);
  return range;
}

export function groupIn({ bytes, from, to }: ByteRange): GroupState {
  const read = uint48At(bytes, from + ID_BYTES);
  const rest = from + ID_BYTES + 2 * NUMBER_BYTES;
  const at = from + GROUP_BYTES;
  const end = to - at > ORDER_BYTES ? to - CLOCK_BYTES : to;
  return {
    last: idIn(bytes, from),
    read: read === UNKNOWN ? undefined : read,
    pending: uint48At(bytes, from + ID_BYTES + NUMBER_BYTES),
    number: uint32At(bytes, rest),
    consumers: uint32At(bytes, rest + ORDINAL_BYTES),
    consumersMade: uint32At(bytes, rest + 2 * ORDINAL_BYTES),
    variableBytes: uint32At(bytes, rest + 3 * ORDINAL_BYTES),
    order:
      at === end
        ? undefined
        : { upTo: idIn(bytes, at + NUMBER_BYTES), records: uint48At(bytes, at) },
    clock: end === to ? undefined : clockAt(bytes, end),
  };
}

function writeClock(target: Buffer, at: number, clock: QueueClock): void {
  writeBytes(target, clock.addedUpTo, at);
  setUint48(target, at + ID_BYTES, clock.addedBy);
  setUint48(target, at + ID_BYTES + NUMBER_BYTES, clock.leadMs);
  target.writeDoubleBE(clock.offsetMs, at + ID_BYTES + 2 * NUMBER_BYTES);
}

function clockAt(source: Buffer, at: number): QueueClock {
  return {
    addedUpTo: idIn(source, at),
    addedBy: uint48At(source, at + ID_BYTES),
    offsetMs: source.readDoubleBE(at + ID_BYTES + 2 * NUMBER_BYTES),
    leadMs: uint48At(source, at + ID_BYTES + NUMBER_BYTES),
  };
}

export function numberToBytes(number: number): ByteRange {
  const range = newRange(NUMBER_BYTES);
  setUint48(range.bytes, range.from, number);
  return range;
}

export function numberIn({ bytes, from }: ByteRange): number {
  return uint48At(bytes, from);
}

export function consumerToBytes({ number, seen, active, pending }: ConsumerState): ByteRange {
  if (active === seen) return threeNumbers(number, seen, pending);
  const range = threeNumbers(number, seen, pending, NUMBER_BYTES);
  setUint48(range.bytes, range.to - NUMBER_BYTES, active === undefined ? UNKNOWN : atMost(active));
  return range;
}

/** A consumer's name is in both of its records, and its active time in one of them, or in none. */
export function variableBytesOf(name: ByteRange, { seen, active }: ConsumerState): number {
  return name.to - name.from + (active === seen ? 0 : NUMBER_BYTES / 2);
}

export function consumerIn({ bytes, from, to }: ByteRange): ConsumerState {
  const seen = uint48At(bytes, from + ORDINAL_BYTES);
  const at = from + CONSUMER_BYTES;
  const active = at === to ? seen : uint48At(bytes, at);
  return {
    number: uint32At(bytes, from),
    seen,
    active: active === UNKNOWN ? undefined : active,
    pending: uint48At(bytes, from + ORDINAL_BYTES + NUMBER_BYTES),
  };
}

export function deliveryToBytes({ consumer, time, count }: Delivery): ByteRange {
  return threeNumbers(consumer, time, count);
}

export function deliveryIn({ bytes, from }: ByteRange): Delivery {
  return {
    consumer: uint32At(bytes, from),
    time: uint48At(bytes, from + ORDINAL_BYTES),
    count: uint48At(bytes, from + ORDINAL_BYTES + NUMBER_BYTES),
  };
}

/** The caller fills the last `restBytes`. */
function threeNumbers(ordinal: number, first: number, second: number, restBytes = 0): ByteRange {
  const range = newRange(CONSUMER_BYTES + restBytes);
  const { bytes, from } = range;
  setUint32(bytes, from, ordinal);
  setUint48(bytes, from + ORDINAL_BYTES, atMost(first));
  setUint48(bytes, from + ORDINAL_BYTES + NUMBER_BYTES, atMost(second));
  return range;
}

/** As the score of an element: the entry was deleted. */
export const GONE = 1;
/** As the score of an element: its name is the cursor of XAUTOCLAIM. */
export const CURSOR = 2;

// ---- The fields of an entry --------------------------------------------------------------------

const LENGTH_BYTES_MAX = 5;

/**
 * An entry's value alternates field names and values. Each is preceded by its length as a varint:
 * seven bits per byte, lowest first, with the high bit set if another byte follows.
 */
export function packFields(texts: readonly ByteString[]): ByteString {
  return texts.map((text) => lengthText(text.length) + text).join("");
}

export function unpackFields(value: ByteString): readonly ByteString[] {
  const texts: ByteString[] = [];
  for (let at = 0; at < value.length; ) {
    let length = 0;
    for (let place = 0; place < LENGTH_BYTES_MAX; place += 1) {
      const byte = value.charCodeAt(at);
      at += 1;
      length += (byte & 0x7f) * 128 ** place;
      if (byte < 128) break;
    }
    texts.push(value.slice(at, at + length));
    at += length;
  }
  return texts;
}

function lengthText(length: number): ByteString {
  let text = "";
  let rest = length;
  for (; rest >= 128; rest = Math.floor(rest / 128))
    text += String.fromCharCode(128 + (rest % 128));
  return text + String.fromCharCode(rest);
}
