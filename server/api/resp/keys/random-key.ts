/**
 * Finds a random key byte by byte, choosing each possible next byte with about the same
 * probability. So consecutive keys of equal length are equally likely, and every key can be found
 * with a few reads.
 */
import type { ByteString, KvReader } from "../../../kv/index.ts";
import { prefixEnd } from "../../../kv/index.ts";

/** The number of random bytes. Keys that differ only after them are rare. */
const DRAWS_MAX = 32;
/** Existing bytes are often far apart, so a byte without any key is chosen again. */
const TRIES_MAX = 8;

type Records = Pick<KvReader, "list">;

/** `random` returns numbers from 0 to below 1. Returns undefined if there are no keys. */
export function drawKey(reader: Records, random: () => number): ByteString | undefined {
  let prefix = "";
  let draws = 0;
  for (;;) {
    const first = nextKey(reader, prefix, prefixEnd(prefix), false);
    const last = nextKey(reader, prefix, prefixEnd(prefix), true);
    if (first === undefined || last === undefined || first === last) return first;
    const shared = sharedLength(first, last);
    draws += 1;
    // A key that is the beginning of all others is one more choice besides the next bytes.
    const low = first.length === shared ? -1 : first.charCodeAt(shared);
    const high = last.charCodeAt(shared);
    const chosen = drawByte(reader, first.slice(0, shared), low, high, random);
    if (chosen === undefined) return first;
    if (draws === DRAWS_MAX) return chosen;
    prefix = chosen.slice(0, shared + 1);
  }
}

/** Returns a key with the chosen byte after `prefix`; undefined for the prefix itself. */
function drawByte(
  reader: Records,
  prefix: ByteString,
  low: number,
  high: number,
  random: () => number,
): ByteString | undefined {
  let found: ByteString | undefined;
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const byte = low + Math.floor(random() * (high - low + 1));
    if (byte === -1) return undefined;
    found = nextKey(reader, prefix + String.fromCharCode(byte), prefixEnd(prefix), false);
    if (found?.charCodeAt(prefix.length) === byte) break;
  }
  return found;
}

function nextKey(
  reader: Records,
  start: ByteString,
  end: ByteString | undefined,
  reverse: boolean,
): ByteString | undefined {
  const query = { start, end, reverse, limit: 1, bytesMax: 1, keysOnly: true };
  return reader.list(query).items[0]?.key;
}

function sharedLength(a: ByteString, b: ByteString): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}
