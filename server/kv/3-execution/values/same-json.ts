/** Lets a condition ignore the white space that writers of JSON put between its tokens. */
import { parseJson } from "../../../platform/json.ts";
import { type ByteRange, isEqual, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const WHITE_SPACE: ReadonlySet<number | undefined> = new Set([0x09, 0x0a, 0x0d, 0x20]);
/** A value with more white space counts as different, so the cost depends on the operand. */
const INDENTED_TIMES_MAX = 16;

export function isSameJson({ type, valueBytes }: StoredRecord, operand: ByteRange): boolean {
  if (type !== "json" || lengthOf(valueBytes) > INDENTED_TIMES_MAX * lengthOf(operand))
    return false;
  if (isEqual(valueBytes, operand)) return true;
  // An operand such as `1 2` is no JSON, and so its white space counts.
  return hasSameTokens(valueBytes, operand) && parseJson(textOf(operand)) !== undefined;
}

function hasSameTokens(one: ByteRange, other: ByteRange): boolean {
  let isInString = false;
  let isEscaped = false;
  for (let at = one.from, otherAt = other.from; ; at += 1, otherAt += 1) {
    if (!isInString) {
      at = afterWhiteSpace(one, at);
      otherAt = afterWhiteSpace(other, otherAt);
    }
    if (at === one.to || otherAt === other.to) return at === one.to && otherAt === other.to;
    const byte = one.bytes[at];
    if (byte !== other.bytes[otherAt]) return false;
    if (byte === QUOTE && !isEscaped) isInString = !isInString;
    isEscaped = byte === BACKSLASH && !isEscaped;
  }
}

function afterWhiteSpace({ bytes, to }: ByteRange, from: number): number {
  let at = from;
  while (at < to && WHITE_SPACE.has(bytes[at])) at += 1;
  return at;
}
