/** Lets a condition compare a text with the decoded content of a stored JSON string. */
import { parseJson } from "../../../platform/json.ts";
import { type ByteRange, isEqual, lengthOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";

const QUOTE = 0x22;
/** The longest escape sequence for one byte, as in \u0041. */
const ESCAPE_BYTES = 6;
/** Room for white space before the string, and for a character that is cut. */
const SPARE_BYTES = 128;

/**
 * Returns as much of the content as decides its order against `operand`, so the cost depends only
 * on the operand. Returns undefined for another value, and for an operand that is a JSON text: one
 * that equals the stored bytes, or has quotes that the content lacks.
 */
export function contentOf(
  { type, valueBytes }: StoredRecord,
  operand: ByteRange,
): ByteRange | undefined {
  if (type !== "json" || isEqual(valueBytes, operand)) return undefined;
  const { bytes, from, to } = valueBytes;
  const end = Math.min(to, from + SPARE_BYTES + ESCAPE_BYTES * lengthOf(operand));
  const json = bytes.toString("utf8", from, end).trimStart();
  if (!json.startsWith('"')) return undefined;
  let content = parseJson(json);
  // The string is cut, perhaps within an escape.
  for (let cut = 0; content === undefined && cut < ESCAPE_BYTES; cut += 1)
    content = parseJson(`${json.slice(0, json.length - cut)}"`);
  if (typeof content !== "string") return undefined;
  return isQuoted(operand) && !content.startsWith('"') ? undefined : wholeOf(Buffer.from(content));
}

/** Whether the text begins like a JSON object or list. */
export function isContainer({ bytes, from, to }: ByteRange): boolean {
  return /^[\t\n\r ]*[[{]/u.test(bytes.toString("latin1", from, Math.min(to, from + SPARE_BYTES)));
}

function isQuoted({ bytes, from, to }: ByteRange): boolean {
  return to - from >= 2 && bytes[from] === QUOTE && bytes[to - 1] === QUOTE;
}
