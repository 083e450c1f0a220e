/** Computes the values that operations would create, for their rows and for their execution. */

import type { Features } from "../../../platform/features.ts";
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import type {
  AddOperation,
  AppendOperation,
  CombineBitsOperation,
  SetBitOperation,
  SetRangeOperation,
} from "../../2-commands/command/operation.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { integerOf, isInRange } from "../numbers/integer.ts";

/** Returns the new value of a counter, or the reason for a refusal. */
export function sumOf(
  records: Pick<RecordStore, "find">,
  { key, by }: AddOperation<ByteRange>,
): bigint | "not-a-number" | "overflow" {
  const current = records.find(key);
  const integer = current === undefined ? 0n : integerOf(current.valueBytes);
  if (integer === undefined) return "not-a-number";
  const sum = integer + by;
  return isInRange(sum) ? sum : "overflow";
}

export interface EditedStore {
  readonly records: RecordStore;
  readonly features: Features;
}

export function appendRefusal(
  store: EditedStore,
  operation: AppendOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  return editRefusal(store, operation.key, lengthAfter(store.records, operation), limits);
}

export function setRangeRefusal(
  store: EditedStore,
  { key, offset, value }: SetRangeOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  return editRefusal(store, key, offset + lengthOf(value), limits);
}

export function setBitRefusal(
  store: EditedStore,
  { key, offset }: SetBitOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  return editRefusal(store, key, bytesUpTo(offset), limits);
}

/** A value can be above the limit if it was stored before the limit was lowered. */
function editRefusal(
  { records, features }: EditedStore,
  key: ByteRange,
  end: number,
  limits: CommandLimits,
): "too-large" | undefined {
  if (end <= limits.valueBytesMax) return undefined;
  const isWithin = features.hasEditsAboveLimit && end <= lengthOfRecord(records, key);
  return isWithin ? undefined : "too-large";
}

/** Returns the least length of a value that has this bit. */
export function bytesUpTo(bitOffset: number): number {
  return Math.floor(bitOffset / 8) + 1;
}

export function lengthOfRecord(records: RecordStore, key: ByteRange): number {
  const current = records.find(key);
  return current === undefined ? 0 : lengthOf(current.valueBytes);
}

/** The longest source gives the result its length. */
export function lengthsOfSources(
  records: RecordStore,
  { sources }: CombineBitsOperation<ByteRange>,
): { readonly longest: number; readonly total: number } {
  let longest = 0;
  let total = 0;
  for (const source of sources) {
    const length = lengthOfRecord(records, source);
    longest = Math.max(longest, length);
    total += length;
  }
  return { longest, total };
}

export function lengthAfter(
  records: RecordStore,
  { key, value }: AppendOperation<ByteRange>,
): number {
  return lengthOfRecord(records, key) + lengthOf(value);
}

export function lengthWithRange(records: RecordStore, set: SetRangeOperation<ByteRange>): number {
  return Math.max(lengthOfRecord(records, set.key), set.offset + lengthOf(set.value));
}

export function lengthWithBit(records: RecordStore, set: SetBitOperation<ByteRange>): number {
  return Math.max(lengthOfRecord(records, set.key), bytesUpTo(set.offset));
}
