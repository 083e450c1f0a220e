/**
 * The indexed fields of an item as bytes that sort like the fields: null, false, true, numbers, and
 * strings by their UTF-8. No tuple is the beginning of another one with as many fields, so an
 * item's id can follow it. This format is part of the meaning of the log.
 *
 *     1 null    2 false    3 true    4 | number 8    5 | UTF-8, with 0 as 0 255 | 0 1
 */
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import type { IndexDefinition, IndexValue } from "../../../../clients/contract.ts";
import { parseJson } from "../../../platform/json.ts";
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString, ValueType } from "../../1-store/records/record.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import { bytesOf } from "../../1-store/text/utf8.ts";
import type { IndexProblem } from "../../2-commands/results/index-violation.ts";
import { writeScore } from "../formats/element-key.ts";

const TAGS = { null: "\x01", false: "\x02", true: "\x03", number: "\x04", string: "\x05" } as const;
const BEHIND_TAGS = "\x06";
const STRING_END = "\0\x01";
const NUMBER = Buffer.alloc(8);
const PLAIN_ASCII = /^[ -~]*$/u;
const LONE_SURROGATE = /\p{Surrogate}/u;

/** A parsed value, or why it has no fields. */
export type Item = Readonly<Record<string, unknown>> | IndexProblem;

export interface Tuple {
  readonly bytes: ByteString;
  /** As in SQL, such a tuple conflicts with no other. */
  readonly hasNull: boolean;
}

export interface Fault {
  readonly problem: IndexProblem;
  /** The fields that have the problem. */
  readonly fields: readonly string[];
}

export function itemIn(type: ValueType, value: ByteRange): Item {
  if (type !== "json") return "not-json";
  if (lengthOf(value) > INDEX_LIMITS.valueBytesMax) return "too-large";
  const item = parseJson(value.bytes.toString("utf8", value.from, value.to));
  return isObject(item) ? item : "not-an-object";
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function tupleOf(
  { on, optional }: IndexDefinition,
  item: Item,
  id: ByteString,
): Tuple | Fault {
  if (typeof item === "string") return { problem: item, fields: on };
  let bytes = "";
  let hasNull = false;
  for (const field of on) {
    const isThere = Object.hasOwn(item, field);
    if (!isThere && !optional) return { problem: "missing", fields: [field] };
    const value = isThere ? item[field] : null;
    if (!isIndexValue(value)) return { problem: "not-a-scalar", fields: [field] };
    // Different integers beyond 2^53 would be read as the same number.
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER)
      return { problem: "unsafe-number", fields: [field] };
    bytes += encoded(value);
    hasNull ||= value === null;
  }
  const isLong = bytes.length + id.length > INDEX_LIMITS.entryBytesMax;
  return isLong ? { problem: "too-long", fields: on } : { bytes, hasNull };
}

export function isIndexValue(value: unknown): value is IndexValue {
  if (typeof value === "string") return !LONE_SURROGATE.test(value);
  return value === null || typeof value === "number" || typeof value === "boolean";
}

function encoded(value: IndexValue): ByteString {
  if (value === null) return TAGS.null;
  if (typeof value === "boolean") return value ? TAGS.true : TAGS.false;
  if (typeof value === "number") {
    writeScore(NUMBER, 0, value);
    return TAGS.number + NUMBER.toString("latin1");
  }
  const bytes = PLAIN_ASCII.test(value) ? value : bytesOf(value).replaceAll("\0", "\0\xff");
  return TAGS.string + bytes + STRING_END;
}

/** Returns what follows a tuple of so many fields. */
export function idBehind(entry: ByteString, fieldCount: number): ByteString {
  let at = 0;
  for (let left = fieldCount; left > 0; left -= 1) {
    if (entry[at] === TAGS.string) at = entry.indexOf(STRING_END, at) + STRING_END.length;
    else at += entry[at] === TAGS.number ? 1 + NUMBER.length : 1;
  }
  return entry.slice(at);
}

type Bound = NonNullable<IndexValue>;

/** Values for the first fields, and bounds of one type for the next field. */
export interface Selection {
  readonly equal: readonly IndexValue[];
  /** Inclusive. */
  readonly start?: Bound | undefined;
  /** Exclusive. */
  readonly end?: Bound | undefined;
}

/** A range of entries, each of which is a tuple and an id. */
export interface EntryRange {
  readonly start: ByteString;
  readonly end: ByteString;
}

export function rangeOfTuple(beginning: ByteString): EntryRange {
  return { start: beginning, end: prefixEnd(beginning) ?? BEHIND_TAGS };
}

const TYPE_RANGES = {
  boolean: { start: TAGS.false, end: TAGS.number },
  number: { start: TAGS.number, end: TAGS.string },
  string: { start: TAGS.string, end: BEHIND_TAGS },
} as const;

/** A bound selects only values of its type. Otherwise "due before today" would include null. */
export function rangeOfSelection({ equal, start, end }: Selection): EntryRange {
  const beginning = equal.map(encoded).join("");
  const bound = start ?? end;
  if (bound === undefined) return rangeOfTuple(beginning);
  const whole = TYPE_RANGES[typeof bound as keyof typeof TYPE_RANGES];
  return {
    start: beginning + (start === undefined ? whole.start : encoded(start)),
    end: beginning + (end === undefined ? whole.end : encoded(end)),
  };
}
