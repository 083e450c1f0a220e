/** Computes the values that operations would create, for their rows and for their execution. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import type {
  AddOperation,
  AppendOperation,
  SetBitOperation,
  SetRangeOperation,
} from "../../2-commands/command/operation.ts";
import { integerOf, isInRange } from "./integer.ts";
import type { CommandLimits } from "./limits.ts";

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

export function appendRefusal(
  records: RecordStore,
  operation: AppendOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  const isTooLarge = lengthAfter(records, operation) > limits.valueBytesMax;
  return isTooLarge ? "too-large" : undefined;
}

export function setRangeRefusal(
  { offset, value }: SetRangeOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  return offset + lengthOf(value) > limits.valueBytesMax ? "too-large" : undefined;
}

export function setBitRefusal(
  { offset }: SetBitOperation<ByteRange>,
  limits: CommandLimits,
): "too-large" | undefined {
  return bytesUpTo(offset) > limits.valueBytesMax ? "too-large" : undefined;
}

/** Returns the least length of a value that has this bit. */
export function bytesUpTo(bitOffset: number): number {
  return Math.floor(bitOffset / 8) + 1;
}

export function lengthOfRecord(records: RecordStore, key: ByteRange): number {
  const current = records.find(key);
  return current === undefined ? 0 : lengthOf(current.valueBytes);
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
