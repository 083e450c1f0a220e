/**
 * What feature level 8 says about large values (docs/design/large.md). The numbers in this
 * file are part of the log's meaning.
 */
import { type ByteRange, lengthOf } from "../bytes/byte-range.ts";

/** A longer value is charged for its edits alone, and its old versions may be dropped. */
export const LARGE_VALUE_BYTES = 64 * 1024;
/** The cost of an edit of a large value, besides the bytes that the edit writes. */
export const EDIT_BYTES = 1024;

export function isLarge(value: ByteRange): boolean {
  return lengthOf(value) > LARGE_VALUE_BYTES;
}

/**
 * Returns the bytes for which a write of `count` bytes at `offset` is charged, if the value had
 * `length` bytes before. Zeros that fill a gap count, too.
 */
export function costOfEdit(
  { hasPieces }: { readonly hasPieces?: boolean },
  length: number,
  offset: number,
  count: number,
): number {
  const lengthAfter = Math.max(length, offset + count);
  if (hasPieces !== true || lengthAfter <= LARGE_VALUE_BYTES) return lengthAfter;
  return EDIT_BYTES + count + Math.max(0, offset - length);
}
