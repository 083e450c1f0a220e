/**
 * The keys of the records that collections consist of:
 *
 *     0 | id 10                       marks the elements of a deleted collection as leftovers
 *     0 | id 10 | …                   the same for the records with this key prefix
 *     1 | id 10 | 1 | name            an element of a hash or a set
 *     1 | id 10 | 2 | score 8 | name  the order of a sorted set, or of the deadlines in a hash
 *     1 | id 10 | 3 or 4 | …          the groups of a stream, and their work (stream-key.ts)
 *     1 | id 10 | 5 | name            the deadline of a field of a hash
 *     1 | id 10 | 6 or 7 | …          the entries of an index, and its build (../indexes/)
 *     2 | offset 4                    a part of a long command (5-machine/staging.ts)
 *
 * An id is the revision that created the collection, and its number among the collections of that
 * revision. So ids are unique for all time.
 *
 * - An engine takes keys of up to 1,200 bytes. For a long name, the key has a prefix and a hash of
 *   the name, and the value has the whole name (element.ts).
 */

import { createHash } from "node:crypto";
import {
  type ByteRange,
  copyOf,
  copyRange,
  lengthOf,
  newRange,
  pooledCopyOf,
  rangeIn,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type { KeyRange } from "../../1-store/records/record-store.ts";
import { setUint32, setUint48, uint48At } from "../numbers/big-endian.ts";

export interface CollectionId {
  readonly revision: number;
  readonly ordinal: number;
}

/** The order of elements: by name, or by score. Streams and hashes have further records. */
export type Order = keyof typeof ORDERS;

const LEFTOVER = 0;
const ELEMENT = 1;
const PART = 2;
const REVISION_BYTES = 6;
const ID_BYTES = 10;
/** The length of the prefix that all keys of one collection share. */
export const COLLECTION_PREFIX_BYTES = 1 + ID_BYTES;
const ORDER_AT = COLLECTION_PREFIX_BYTES;
/** The length of a key up to and with its order. */
export const ELEMENT_KEY_BYTES = ORDER_AT + 1;
const SCORE_AT = ELEMENT_KEY_BYTES;
const SCORE_BYTES = 8;
const GROUP_NUMBER_BYTES = 4;
export const NAME_BYTES_MAX = 900;
const ORDERS = { name: 1, score: 2, group: 3, work: 4, deadline: 5, entry: 6, build: 7 } as const;
/** Behind the orders that collections have. */
const BEHIND_ORDERS = 6;

export function isLongName({ from, to }: ByteRange): boolean {
  return to - from > NAME_BYTES_MAX;
}

export function leftoverKey(id: CollectionId): ByteRange {
  const { bytes, from } = begun(id, 0, 0);
  return leftoverOf({ bytes, from, to: from + ORDER_AT });
}

export const LEFTOVERS: KeyRange = {
  start: wholeOf(Buffer.of(LEFTOVER)),
  end: wholeOf(Buffer.of(ELEMENT)),
};

export const STAGED: KeyRange = {
  start: wholeOf(Buffer.of(PART)),
  end: wholeOf(Buffer.of(PART + 1)),
};

export function stagedKey(offset: number): ByteRange {
  const key = Buffer.of(PART, 0, 0, 0, 0);
  key.writeUInt32BE(offset, 1);
  return wholeOf(key);
}

/** Returns the revision that created the collection of an element or a leftover. */
export function revisionInKey({ bytes, from }: ByteRange): number {
  return uint48At(bytes, from + 1);
}

/** Checks the length first: a leftover's key may end before the order byte, in a shared buffer. */
function isKeyByScore({ bytes, from, to }: ByteRange): boolean {
  return from + ORDER_AT < to && bytes[from + ORDER_AT] === ORDERS.score;
}

/** Whether a record belongs to an element that has its main record under another key. */
export function isSecondaryKey(key: ByteRange): boolean {
  const { bytes, from, to } = key;
  return isKeyByScore(key) || (from + ORDER_AT < to && bytes[from + ORDER_AT] === ORDERS.deadline);
}

/** Returns the key that marks the records with this prefix as leftovers. */
export function leftoverOf(beginning: ByteRange): ByteRange {
  const key = pooledCopyOf(beginning);
  key.bytes[key.from] = LEFTOVER;
  return key;
}

export function rangeOfLeftover(leftover: ByteRange): KeyRange {
  const start = pooledCopyOf(leftover);
  start.bytes[start.from] = ELEMENT;
  return rangeWithPrefix(start);
}

/** Returns the range of all keys with this prefix. */
export function rangeWithPrefix(prefix: ByteRange): KeyRange {
  // The first byte is a small tag, so the increment never overflows.
  return { start: prefix, end: incremented(pooledCopyOf(prefix)) };
}

function incremented(key: ByteRange): ByteRange {
  const { bytes, from, to } = key;
  for (let at = to - 1; at >= from; at -= 1) {
    const byte = (bytes[at] ?? 0) + 1;
    bytes[at] = byte;
    if (byte < 256) break;
  }
  return key;
}

/** All records of a collection, or those of one order. */
export function rangeOfCollection(id: CollectionId, order?: Order): KeyRange {
  const first = order === undefined ? 0 : ORDERS[order];
  const behind = order === undefined ? BEHIND_ORDERS : first + 1;
  return { start: begun(id, first, 0), end: begun(id, behind, 0) };
}

export function keyByName(id: CollectionId, name: ByteRange): ByteRange {
  const key = begun(id, ORDERS.name, nameLength(name));
  writeName(key.bytes, key.from + ORDER_AT + 1, name);
  return key;
}

/** Returns the key that has these bytes after the order byte. */
export function keyByBytes(id: CollectionId, order: Order, bytes: Uint8Array): ByteRange {
  const key = begun(id, ORDERS[order], bytes.length);
  key.bytes.set(bytes, key.from + ORDER_AT + 1);
  return key;
}

/** Returns the key of another record of the same element. A long name is already shortened. */
export function keyInOrder(id: CollectionId, order: Order, other: ByteRange): ByteRange {
  const { bytes, from, to } = nameInKey(other);
  return keyByBytes(id, order, bytes.subarray(from, to));
}

/** Returns the key of a record of a group. The caller fills the last `restBytes`. */
export function keyOfWork(id: CollectionId, group: number, restBytes: number): ByteRange {
  const key = begun(id, ORDERS.work, GROUP_NUMBER_BYTES + restBytes);
  setUint32(key.bytes, key.from + ORDER_AT + 1, group);
  return key;
}

export function keyByScore(id: CollectionId, score: number, name: ByteRange): ByteRange {
  const key = begun(id, ORDERS.score, SCORE_BYTES + nameLength(name));
  writeScore(key.bytes, key.from + SCORE_AT, score);
  writeName(key.bytes, key.from + SCORE_AT + SCORE_BYTES, name);
  return key;
}

/** Returns the key that a member has in a view with whole names (collections/long-names.ts). */
export function withWholeName(key: ByteRange, name: ByteRange): ByteRange {
  if (!isLongName(name)) return key;
  const start = key.bytes.subarray(key.from, nameInKey(key).from);
  return wholeOf(Buffer.concat([start, name.bytes.subarray(name.from, name.to)]));
}

/** Returns the position before all elements with this score, or after them if `isBehind`. */
export function boundOfScore(id: CollectionId, score: number, isBehind: boolean): ByteRange {
  const key = keyByScore(id, score, newRange(0));
  return isBehind ? incremented(key) : key;
}

/** Returns the key of the same element in another collection. */
export function withId(key: ByteRange, id: CollectionId): ByteRange {
  const copy = begun(id, 0, lengthOf(key) - ORDER_AT - 1);
  key.bytes.copy(copy.bytes, copy.from + ORDER_AT, key.from + ORDER_AT, key.to);
  return copy;
}

/** Returns the name as the key stores it: shortened, if the name is long. */
export function nameInKey(key: ByteRange): ByteRange {
  const { bytes, from, to } = key;
  return { bytes, from: from + SCORE_AT + (isKeyByScore(key) ? SCORE_BYTES : 0), to };
}

export function scoreInKey({ bytes, from }: ByteRange): number {
  return scoreAt(bytes, from + SCORE_AT);
}

/** Returns the first key after this one. */
export function keyBehind({ bytes, from, to, database = 0 }: ByteRange): ByteRange {
  const next = Buffer.alloc(to - from + 1);
  next.set(bytes.subarray(from, to));
  return rangeIn(database, wholeOf(next));
}

/** Returns the rest of a range in its order, beginning with a copy of this key. */
export function rangeFrom(range: KeyRange, key: ByteRange): KeyRange {
  const isReverse = range.reverse === true;
  return isReverse ? { ...range, end: keyBehind(key) } : { ...range, start: copyOf(key) };
}

/** Encodes a number so that byte order is numeric order. -0 is stored as 0. */
export function writeScore(target: Buffer, at: number, score: number): void {
  target.writeDoubleBE(score === 0 ? 0 : score, at);
  const flipped = score < 0 ? 0xff : 0;
  for (let next = at; next < at + SCORE_BYTES; next += 1) {
    target[next] = (target[next] ?? 0) ^ (next === at ? flipped | 0x80 : flipped);
  }
}

const SCORE = Buffer.alloc(SCORE_BYTES);

export function scoreAt(source: Buffer, at: number): number {
  const flipped = ((source[at] ?? 0) & 0x80) === 0 ? 0xff : 0;
  for (let next = 0; next < SCORE_BYTES; next += 1) {
    SCORE[next] = (source[at + next] ?? 0) ^ (next === 0 ? flipped | 0x80 : flipped);
  }
  return SCORE.readDoubleBE(0);
}

/** Returns a key with room for `restBytes` after the order byte. */
function begun({ revision, ordinal }: CollectionId, order: number, restBytes: number): ByteRange {
  const key = newRange(ORDER_AT + 1 + restBytes);
  const { bytes, from } = key;
  bytes[from] = ELEMENT;
  setUint48(bytes, from + 1, revision);
  setUint32(bytes, from + 1 + REVISION_BYTES, ordinal);
  bytes[from + ORDER_AT] = order;
  return key;
}

const HASH_BYTES = 32;

function nameLength(name: ByteRange): number {
  return isLongName(name) ? NAME_BYTES_MAX + HASH_BYTES : name.to - name.from;
}

function writeName(target: Buffer, at: number, name: ByteRange): void {
  if (!isLongName(name)) {
    copyRange(name, target, at);
    return;
  }
  const { bytes, from, to } = name;
  copyRange({ bytes, from, to: from + NAME_BYTES_MAX }, target, at);
  const hash = createHash("sha256").update(bytes.subarray(from, to)).digest();
  hash.copy(target, at + NAME_BYTES_MAX);
}
