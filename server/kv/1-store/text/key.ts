/**
 * Converts keys from URLs, and to JSON. Internally, a key is a byte string.
 *
 * - A key has 1 to LIMITS.keyBytesMax bytes of any value, and is never normalised.
 * - An invalid key is returned as a `BadKey`, not thrown; a valid key is a plain string, so that
 *   a request allocates nothing else.
 */

import { isUtf8 } from "node:buffer";
import { LIMITS } from "../../../../clients/contract.ts";
import { databaseOf, nameOf } from "../records/database.ts";
import type { ByteString } from "../records/record.ts";

export interface BadKey {
  readonly kind: "bad-key";
  readonly message: string;
}

const EMPTY = badKey("a key has at least 1 byte");
const TOO_LONG = badKey(`a key has at most ${LIMITS.keyBytesMax} bytes`);
const BAD_ESCAPE = badKey("% is followed by two hexadecimal digits");
const NOT_ASCII = badKey("a URL is ASCII: send other bytes percent-encoded");

const PERCENT = 0x25;
const NOT_A_DIGIT = -1;

/**
 * Percent-decodes a part of a URL exactly once. The result may share memory with the URL, so it
 * must not be kept.
 */
export function keyFromUrl(raw: string): ByteString | BadKey {
  // For a long key, this is faster than `isAscii`.
  if (Buffer.byteLength(raw) !== raw.length) return NOT_ASCII;
  const key = percentDecoded(raw);
  if (key === undefined) return BAD_ESCAPE;
  if (key.length === 0) return EMPTY;
  return key.length > LIMITS.keyBytesMax ? TOO_LONG : key;
}

/** Each escape is one byte, and never UTF-8. Returns undefined if an escape is invalid. */
export function percentDecoded(text: ByteString): ByteString | undefined {
  if (!text.includes("%")) return text;
  const bytes = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let at = 0; at < text.length; at += 1) {
    let code = text.charCodeAt(at);
    if (code === PERCENT) {
      const high = hexDigit(text.charCodeAt(at + 1));
      const low = hexDigit(text.charCodeAt(at + 2));
      if (high === NOT_A_DIGIT || low === NOT_A_DIGIT) return undefined;
      code = high * 16 + low;
      at += 2;
    }
    bytes[length] = code;
    length += 1;
  }
  return bytes.toString("latin1", 0, length);
}

/** The fields of a key in a JSON object: `"key":"…"`, and `"keyEncoding":"base64"` if needed. */
export function keyToJsonFields(key: ByteString): string {
  const name = nameOf(key);
  const text = textOf(name);
  if (text !== undefined) return `"key":${quote(text)}`;
  return `"key":"${Buffer.from(name, "latin1").toString("base64")}","keyEncoding":"base64"`;
}

/** Returns the end of the range of all keys with `prefix`; undefined at the end of its database. */
export function prefixEnd(prefix: ByteString): ByteString | undefined {
  let length = prefix.length;
  while (length > 0 && prefix.charCodeAt(length - 1) === 0xff) length -= 1;
  if (length === (databaseOf(prefix) === 0 ? 0 : 1)) return undefined;
  const last = String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
  return prefix.slice(0, length - 1) + last;
}

/** Converts a byte string to text; undefined if the bytes are not UTF-8. */
export function textOf(bytes: ByteString): string | undefined {
  if (isAscii(bytes)) return bytes;
  const buffer = Buffer.from(bytes, "latin1");
  return isUtf8(buffer) ? buffer.toString("utf8") : undefined;
}

/** From this length on, native code is faster than the regular expression. */
const LONG_BYTES = 1024;
const CHECKED = Buffer.allocUnsafeSlow(16 * 1024);

/** Whether `textOf` returns a text. Slices are checked in one buffer, so no memory is needed. */
export function isTextual(bytes: ByteString): boolean {
  if (bytes.length < LONG_BYTES && !BEYOND_ASCII.test(bytes)) return true;
  for (let from = 0; from < bytes.length; ) {
    let to = from + CHECKED.length;
    // A character has up to three continuation bytes.
    for (let left = 3; left > 0 && (bytes.charCodeAt(to) & 0xc0) === 0x80; left -= 1) to -= 1;
    if (!isUtf8(CHECKED.subarray(0, CHECKED.write(bytes.slice(from, to), "latin1")))) return false;
    from = to;
  }
  return true;
}

/** Returns a JSON string. JSON.stringify is slower, and most text needs no escape. */
export function quote(text: string): string {
  return NEEDS_ESCAPE.test(text) ? JSON.stringify(text) : `"${text}"`;
}

const NEEDS_ESCAPE = /[^\x20\x21\x23-\x5b\x5d-\x7e]/;
const BEYOND_ASCII = /[\x80-\uffff]/;

function isAscii(text: string): boolean {
  return !BEYOND_ASCII.test(text);
}

function badKey(message: string): BadKey {
  return { kind: "bad-key", message };
}

/** Beyond the end, charCodeAt returns NaN, which is not a digit. */
function hexDigit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  if (code >= 0x41 && code <= 0x46) return code - 0x41 + 10;
  if (code >= 0x61 && code <= 0x66) return code - 0x61 + 10;
  return NOT_A_DIGIT;
}
