/**
 * The formats of a stream's records other than its entries. Answers contain these records
 * undecoded, so protocols read them with these functions.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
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
  readonly order?: TimeOrder;
}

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
const CONSUMER_BYTES = ORDINAL_BYTES + 2 * NUMBER_BYTES;
export const DELIVERY_BYTES = CONSUMER_BYTES;
/** Clients choose some of the counts. Higher ones are clamped to this. */
const COUNT_MAX = 2 ** 48 - 2;
const UNKNOWN = COUNT_MAX + 1;
/** Stored with the number of groups, which is far lower. */
const QUEUE_BIT = 2 ** 24;
const LANES_BIT = 2 ** 25;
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
  const bits = (state.isQueue ? QUEUE_BIT : 0) + (state.hasLanes ? LANES_BIT : 0);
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
  };
}

export function groupToBytes(group: GroupState): Buffer {
  const bytes = Buffer.allocUnsafe(GROUP_BYTES);
  const read = group.read === undefined ? UNKNOWN : atMost(group.read);
  bytes.write(group.last, 0, "latin1");
  let at = bytes.writeUIntBE(read, ID_BYTES, NUMBER_BYTES);
  at = bytes.writeUIntBE(group.pending, at, NUMBER_BYTES);
  at = bytes.writeUInt32BE(group.number, at);
  at = bytes.writeUInt32BE(group.consumers, at);
  at = bytes.writeUInt32BE(group.consumersMade, at);
  bytes.writeUInt32BE(group.variableBytes, at);
  if (group.order === undefined) return bytes;
  const { upTo, records } = group.order;
  return Buffer.concat([bytes, numberToBytes(records), Buffer.from(upTo, "latin1")]);
}

export function groupIn({ bytes, from, to }: ByteRange): GroupState {
  const read = bytes.readUIntBE(from + ID_BYTES, NUMBER_BYTES);
  const rest = from + ID_BYTES + 2 * NUMBER_BYTES;
  const group = {
    last: idIn(bytes, from),
    read: read === UNKNOWN ? undefined : read,
    pending: bytes.readUIntBE(from + ID_BYTES + NUMBER_BYTES, NUMBER_BYTES),
    number: bytes.readUInt32BE(rest),
    consumers: bytes.readUInt32BE(rest + ORDINAL_BYTES),
    consumersMade: bytes.readUInt32BE(rest + 2 * ORDINAL_BYTES),
    variableBytes: bytes.readUInt32BE(rest + 3 * ORDINAL_BYTES),
  };
  const at = from + GROUP_BYTES;
  if (at === to) return group;
  const records = bytes.readUIntBE(at, NUMBER_BYTES);
  return { ...group, order: { upTo: idIn(bytes, at + NUMBER_BYTES), records } };
}

export function numberToBytes(number: number): Buffer {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES);
  bytes.writeUIntBE(number, 0, NUMBER_BYTES);
  return bytes;
}

export function numberIn({ bytes, from }: ByteRange): number {
  return bytes.readUIntBE(from, NUMBER_BYTES);
}

export function consumerToBytes({ number, seen, active, pending }: ConsumerState): Buffer {
  const bytes = threeNumbers(number, seen, pending);
  if (active === seen) return bytes;
  return Buffer.concat([bytes, numberToBytes(active === undefined ? UNKNOWN : atMost(active))]);
}

/** A consumer's name is in both of its records, and its active time in one of them, or in none. */
export function variableBytesOf(name: ByteRange, { seen, active }: ConsumerState): number {
  return name.to - name.from + (active === seen ? 0 : NUMBER_BYTES / 2);
}

export function consumerIn({ bytes, from, to }: ByteRange): ConsumerState {
  const seen = bytes.readUIntBE(from + ORDINAL_BYTES, NUMBER_BYTES);
  const at = from + CONSUMER_BYTES;
  const active = at === to ? seen : bytes.readUIntBE(at, NUMBER_BYTES);
  return {
    number: bytes.readUInt32BE(from),
    seen,
    active: active === UNKNOWN ? undefined : active,
    pending: bytes.readUIntBE(from + ORDINAL_BYTES + NUMBER_BYTES, NUMBER_BYTES),
  };
}

export function deliveryToBytes({ consumer, time, count }: Delivery): Buffer {
  return threeNumbers(consumer, time, count);
}

export function deliveryIn({ bytes, from }: ByteRange): Delivery {
  return {
    consumer: bytes.readUInt32BE(from),
    time: bytes.readUIntBE(from + ORDINAL_BYTES, NUMBER_BYTES),
    count: bytes.readUIntBE(from + ORDINAL_BYTES + NUMBER_BYTES, NUMBER_BYTES),
  };
}

function threeNumbers(ordinal: number, first: number, second: number): Buffer {
  const bytes = Buffer.allocUnsafe(CONSUMER_BYTES);
  bytes.writeUInt32BE(ordinal, 0);
  bytes.writeUIntBE(atMost(first), ORDINAL_BYTES, NUMBER_BYTES);
  bytes.writeUIntBE(atMost(second), ORDINAL_BYTES + NUMBER_BYTES, NUMBER_BYTES);
  return bytes;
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
