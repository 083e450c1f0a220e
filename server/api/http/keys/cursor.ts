/**
 * The position in a listing, as an opaque string with the whole query, so that a cursor cannot
 * continue a different listing.
 *
 *   base64url( version 1 | has end 0/1 | length of start, 2 bytes | start | end )
 *   base64url( "2", the order and the numbers as text | delimiter | start | end )
 *
 * Outside of database 0, `d` and the database as a hexadecimal digit come first.
 * Version 1 is used if it is sufficient, because the next node may not know the other.
 */

import { type ByteString, databaseOf, type Grouping, keyIn, nameOf } from "../../../kv/index.ts";
import { BOUND_BYTES_MAX } from "../request/parameters.ts";

export interface Range {
  readonly start: ByteString;
  /** Exclusive; undefined for "up to the last key". */
  readonly end: ByteString | undefined;
}

/** The query of a listing. */
export interface Listing extends Range {
  /** From the last key to the first. */
  readonly reverse: boolean;
  readonly grouping: Grouping | undefined;
  /** All pages show this revision; 0 if each shows the current one. */
  readonly revision: number;
}

export const DELIMITER_BYTES_MAX = 16;

const NUMBERS_BYTES_MAX = 64;
const CURSOR_BYTES_MAX = NUMBERS_BYTES_MAX + DELIMITER_BYTES_MAX + 2 * BOUND_BYTES_MAX;
const CURSOR_CHARS_MAX = Math.ceil((CURSOR_BYTES_MAX * 4) / 3);

export function encodeCursor(rest: Listing): string {
  const database = databaseOf(rest.start);
  if (database !== 0) return `d${database.toString(16)}${encodeCursor(withKeys(rest, nameOf))}`;
  const isPlain = !rest.reverse && rest.grouping === undefined && rest.revision === 0;
  return Buffer.from(isPlain ? plainBytes(rest) : allBytes(rest), "latin1").toString("base64url");
}

/** Returns undefined for anything that `encodeCursor` did not write. */
export function decodeCursor(text: string): Listing | undefined {
  const [, digit = "0", rest = text] = /^d([1-9a-f])(.*)$/.exec(text) ?? [];
  const listing = decodeNames(rest);
  return listing && withKeys(listing, (name) => keyIn(Number.parseInt(digit, 16), name));
}

function withKeys(listing: Listing, convert: (key: ByteString) => ByteString): Listing {
  const { start, end } = listing;
  return { ...listing, start: convert(start), end: end === undefined ? end : convert(end) };
}

function decodeNames(text: string): Listing | undefined {
  if (text.length > CURSOR_CHARS_MAX || !/^[\w-]+$/.test(text)) return undefined;
  const bytes = Buffer.from(text, "base64url").toString("latin1");
  const listing = bytes.startsWith("\x01") ? fromPlainBytes(bytes) : fromAllBytes(bytes);
  // A valid cursor is the same after encoding it again, which checks lengths, flags and padding
  // bits.
  return listing !== undefined && encodeCursor(listing) === text ? listing : undefined;
}

const PLAIN_HEADER_BYTES = 4;

function plainBytes({ start, end }: Range): ByteString {
  const hasEnd = end === undefined ? 0 : 1;
  const header = String.fromCharCode(1, hasEnd, start.length >> 8, start.length & 0xff);
  return `${header}${start}${end ?? ""}`;
}

function fromPlainBytes(bytes: ByteString): Listing | undefined {
  if (bytes.length < PLAIN_HEADER_BYTES) return undefined;
  const endAt = PLAIN_HEADER_BYTES + ((bytes.charCodeAt(2) << 8) | bytes.charCodeAt(3));
  const start = bytes.slice(PLAIN_HEADER_BYTES, endAt);
  const end = bytes.charCodeAt(1) === 1 ? bytes.slice(endAt) : undefined;
  return { start, end, reverse: false, grouping: undefined, revision: 0 };
}

function allBytes({ start, end, reverse, grouping, revision }: Listing): ByteString {
  const { delimiter, sharedLength } = grouping ?? { delimiter: "", sharedLength: 0 };
  const order = reverse ? "<" : ">";
  const numbers = [revision, sharedLength, delimiter.length, start.length].join();
  return `2${order}${numbers}${end === undefined ? "." : ":"}${delimiter}${start}${end ?? ""}`;
}

function fromAllBytes(bytes: ByteString): Listing | undefined {
  const header = /^2([<>])(\d+),(\d+),(\d+),(\d+)([.:])/.exec(bytes);
  if (header === null) return undefined;
  const [all, order, ...fields] = header;
  const [revision = 0, sharedLength = 0, delimiterLength = 0, startLength = 0] = fields.map(Number);
  const startAt = all.length + delimiterLength;
  const endAt = startAt + startLength;
  const delimiter = bytes.slice(all.length, startAt);
  return {
    start: bytes.slice(startAt, endAt),
    end: all.endsWith(":") ? bytes.slice(endAt) : undefined,
    reverse: order === "<",
    grouping: delimiter === "" ? undefined : { delimiter, sharedLength },
    revision,
  };
}
