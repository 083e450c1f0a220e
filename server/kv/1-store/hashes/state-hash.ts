/**
 * A hash of the whole replicated state that is cheap to maintain: the sum over all items
 * (hash-sum.ts). Replicas that applied the same log have equal sums.
 *
 * - The value after any history equals the value computed from the state alone.
 * - A value is included by its CRC-32, which native code computes once.
 * - A change of the method needs another version; only equal versions are compared. Version 2
 *   hashes sessions without the records that 0.1.0 kept in their answers.
 */

import type { ByteRange } from "../bytes/byte-range.ts";
import { checksumOf, valueTypeCode } from "../records/record-codec.ts";
import type { RecordNumbers } from "../records/record-store.ts";
import { type HashSum, inDatabase } from "./hash-sum.ts";

export const HASH_VERSION = 2;

/** The hash as 16 hexadecimal digits. */
export interface StateHash {
  readonly version: number;
  readonly value: string;
}

/** Numbers about the whole state. */
export interface StateNumbers {
  readonly revision: number;
  /** Older revisions cannot be read any more; 0 while no history is kept. */
  readonly compactedRevision: number;
  readonly featureLevel: number;
  /** The cluster time of the last applied entry. */
  readonly clusterTime: number;
}

export interface HashedRecord extends RecordNumbers {
  readonly key: ByteRange;
  readonly valueBytes: ByteRange;
}

/** The first field of the items of each kind. */
export const ITEM_KINDS = { record: 1, session: 2, answer: 3, numbers: 4 } as const;

/** The caller adds the item to the sum or subtracts it. */
export function hashRecord(sum: HashSum, record: HashedRecord): void {
  hashParts(sum, record.key, record.valueBytes, record);
}

/** Adds a record to the sum, or subtracts it, with the factor of its key's database. */
export function addRecord(sum: HashSum, record: HashedRecord, sign: 1 | -1 = 1): void {
  const { database = 0 } = record.key;
  hashRecord(sum, record);
  sum.addHashed(inDatabase(database, sign * sum.itemA), inDatabase(database, sign * sum.itemB));
}

/** Returns the hash of all items and of the numbers about the whole state. */
export function stateHash(sum: HashSum, numbers: StateNumbers): StateHash {
  sum.begin(ITEM_KINDS.numbers);
  sum.uint(numbers.revision);
  sum.uint(numbers.compactedRevision);
  sum.uint(numbers.featureLevel);
  sum.uint(numbers.clusterTime);
  return { version: HASH_VERSION, value: sum.valueWithItem() };
}

/** Like `hashRecord`, for a record that is not stored yet. */
export function hashParts(
  sum: HashSum,
  key: ByteRange,
  value: ByteRange,
  numbers: RecordNumbers,
): void {
  sum.begin(ITEM_KINDS.record);
  sum.bytes(key);
  hashFields(sum, numbers, value);
}

/** Hashes all fields of a record but its key. */
export function hashFields(sum: HashSum, numbers: RecordNumbers, value: ByteRange): void {
  sum.u8(valueTypeCode(numbers.type));
  sum.uint(numbers.revision);
  sum.uint(numbers.createRevision);
  sum.uint(numbers.version);
  sum.int(numbers.lease);
  sum.uint(numbers.expiresAt);
  sum.uint(value.to - value.from);
  sum.u8(checksumOf(value));
  const { time, principal } = numbers;
  // Records from below feature level 3 have no time and no principal, and keep their old hash.
  if (time === 0 && principal === 0) return;
  sum.uint(time);
  sum.uint(principal);
}
