/**
 * Keys in URLs. A key has any 1 to 16,384 bytes, which must arrive unchanged although programs on
 * the way may normalise paths. So every byte that is not unreserved (RFC 3986, section 2.3) is
 * percent-encoded, except the slash. If a URL would drop or resolve a segment of the key, or a
 * proxy would refuse its zero byte, the key is sent in the query instead.
 */

import { API_PREFIX, LIMITS } from "../contract.ts";
import { InvalidArgumentError } from "../errors.ts";
import { isBytes, shown } from "./any-value.ts";

/** A string stands for its UTF-8 bytes. */
export type Key = string | Uint8Array;

export type QueryParameters = readonly (readonly [name: string, value: Key | undefined])[];

export const KV_PATH = `${API_PREFIX}/kv`;
/** Only the colons of such a key need encoding, and a URL keeps each of its segments. */
const PLAIN = /^[\w:~-][\w.:~-]*(?:\/[\w:~-][\w.:~-]*)*$/;
const UNRESERVED = /^[A-Za-z0-9._~-]+$/;
const LONE_SURROGATE = /\p{Surrogate}/u;

const PERCENT: readonly string[] = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  if (UNRESERVED.test(character)) return character;
  return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
});

const encoder = new TextEncoder();

/** Returns the path of a key, with a query if the path cannot contain it. */
export function keyPath(key: Key): string {
  const isShortText = typeof key === "string" && key.length <= LIMITS.keyBytesMax;
  if (isShortText && PLAIN.test(key)) return `${KV_PATH}/${key.replaceAll(":", "%3A")}`;
  const encoded = percentEncode(checkedKeyBytes(key));
  const segments = encoded.split("%2F");
  const isFragile = segments.some((segment) => /^\.{0,2}$|%00/.test(segment));
  return isFragile ? `${KV_PATH}?key=${encoded}` : `${KV_PATH}/${segments.join("/")}`;
}

/** Refuses a key that no node would accept. */
export function checkedKeyBytes(key: Key): Uint8Array {
  const bytes = keyBytes(key);
  if (bytes.length === 0) throw new InvalidArgumentError("a key has at least one byte");
  if (bytes.length > LIMITS.keyBytesMax) {
    throw new InvalidArgumentError(`a key has at most ${LIMITS.keyBytesMax} bytes`);
  }
  return bytes;
}

/** Adds parameters to a path that may have some already. Omits undefined ones. */
export function withQuery(path: string, parameters: QueryParameters): string {
  let query = "";
  for (const [name, value] of parameters) {
    if (value === undefined) continue;
    const isPlain = typeof value === "string" && UNRESERVED.test(value);
    query += `&${name}=${isPlain ? value : percentEncode(keyBytes(value))}`;
  }
  if (query === "" || path.includes("?")) return path + query;
  return `${path}?${query.slice(1)}`;
}

export function keyBytes(key: Key): Uint8Array {
  if (typeof key === "string") return encoder.encode(wellFormed(key));
  if (isBytes(key)) return key;
  throw new InvalidArgumentError(`a key must be a string or a Uint8Array, not ${shown(key)}`);
}

/** For a key that is used after its call has returned. The `slice` of a Buffer would not copy. */
export function copyOfKey(key: Key): Key {
  return isBytes(key) ? new Uint8Array(key) : key;
}

/** Returns the first possible key after this one. */
export function afterKey(key: Key): Uint8Array {
  const bytes = keyBytes(key);
  const next = new Uint8Array(bytes.length + 1);
  next.set(bytes);
  return next;
}

/**
 * An unpaired surrogate has no UTF-8 form and would become U+FFFD, so that two different keys would
 * be the same.
 */
export function wellFormed(text: string): string {
  if (LONE_SURROGATE.test(text)) {
    throw new InvalidArgumentError("a string with a lone surrogate has no UTF-8 form");
  }
  return text;
}

function percentEncode(bytes: Uint8Array): string {
  let encoded = "";
  for (const byte of bytes) encoded += PERCENT[byte];
  return encoded;
}
