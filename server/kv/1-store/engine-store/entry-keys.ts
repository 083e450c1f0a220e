/**
 * The keys of the entries in an engine:
 *
 *     1 | key in groups | revision, inverted 8     an earlier version or a deletion, newest first
 *     2 | revision 8 | place 8                     a change, in the order of the log
 *     5 | key in groups | revision, inverted 8     a long value
 *     6 | key in groups                            the current record of a key
 *
 * So the current records are stored together, without history in between. deleted-keys.ts uses 7,
 * and stored-pieces.ts 8 and 9.
 *
 * A group consists of eight bytes of the key, padded with zeros, and a ninth with the number of
 * bytes that count: 9 if another group follows. So the entries sort like the keys, for any bytes,
 * and no encoded key is a prefix of another.
 */
import type { ByteRange } from "../bytes/byte-range.ts";

const VERSION = 1;
const CHANGE = 2;
/** ending-keys.ts uses 3 and 4. */
const VALUE = 5;
const RECORD = 6;
const GROUP_BYTES = 8;
const ANOTHER_FOLLOWS = 9;
const NUMBER_BYTES = 8;
const TWO_32 = 2 ** 32;

export function recordKey(key: ByteRange): Buffer {
  const encoded = keyWithRoom(key, 0);
  encoded[0] = RECORD;
  return encoded;
}

/** Sorts after the keys of all records. */
export const BEHIND_LAST_RECORD = Buffer.of(RECORD + 1);

/**
 * Returns the key of the version at `revision`. A scan from this key finds the newest version that
 * is not after `revision`; by default, the newest of all.
 */
export function versionKey(key: ByteRange, revision = Number.POSITIVE_INFINITY): Buffer {
  const encoded = keyWithRoom(key, NUMBER_BYTES);
  const newest = Math.min(revision, Number.MAX_SAFE_INTEGER);
  writeNumber(encoded, encoded.length - NUMBER_BYTES, newest);
  for (let at = encoded.length - NUMBER_BYTES; at < encoded.length; at += 1) {
    encoded[at] = 0xff - (encoded[at] ?? 0);
  }
  return encoded;
}

/** Returns the key of a separate value at `revision`. */
export function valueKey(key: ByteRange, revision: number): Buffer {
  const encoded = versionKey(key, revision);
  encoded[0] = VALUE;
  return encoded;
}

/** Returns a bound that sorts after all versions of the key, and before those of the next key. */
export function behindVersions(key: ByteRange): Buffer {
  const encoded = keyWithRoom(key, 0);
  const last = encoded.length - 1;
  encoded[last] = (encoded[last] ?? 0) + 1;
  return encoded;
}

export function keyOfRecord(entryKey: Buffer): ByteRange {
  const bytes = Buffer.allocUnsafe(entryKey.length);
  let length = 0;
  for (let at = 1; at < entryKey.length; at += GROUP_BYTES + 1) {
    const count = Math.min(entryKey[at + GROUP_BYTES] ?? 0, GROUP_BYTES);
    for (let n = 0; n < count; n += 1) bytes[length + n] = entryKey[at + n] ?? 0;
    length += count;
  }
  return { bytes, from: 0, to: length };
}

export function changeKey(revision: number, place: number): Buffer {
  const encoded = Buffer.allocUnsafe(1 + 2 * NUMBER_BYTES);
  encoded[0] = CHANGE;
  writeNumber(encoded, 1, revision);
  writeNumber(encoded, 1 + NUMBER_BYTES, place);
  return encoded;
}

export const BEHIND_LAST_CHANGE = Buffer.of(CHANGE + 1);

export function revisionOfChange(entryKey: Buffer): number {
  return numberAt(entryKey, 1);
}

export function placeOfChange(entryKey: Buffer): number {
  return numberAt(entryKey, 1 + NUMBER_BYTES);
}

function keyWithRoom({ bytes, from, to }: ByteRange, room: number): Buffer {
  const groups = Math.max(Math.ceil((to - from) / GROUP_BYTES), 1);
  const encoded = Buffer.allocUnsafe(1 + groups * (GROUP_BYTES + 1) + room);
  encoded[0] = VERSION;
  let target = 1;
  for (let at = from, left = groups; left > 0; left -= 1, at += GROUP_BYTES) {
    const end = Math.min(at + GROUP_BYTES, to);
    for (let next = at; next < at + GROUP_BYTES; next += 1) {
      encoded[target + next - at] = next < end ? (bytes[next] ?? 0) : 0;
    }
    encoded[target + GROUP_BYTES] = left > 1 ? ANOTHER_FOLLOWS : end - at;
    target += GROUP_BYTES + 1;
  }
  return encoded;
}

function writeNumber(target: Buffer, at: number, value: number): void {
  target.writeUInt32BE(Math.floor(value / TWO_32), at);
  target.writeUInt32BE(value % TWO_32, at + 4);
}

function numberAt(source: Buffer, at: number): number {
  return source.readUInt32BE(at) * TWO_32 + source.readUInt32BE(at + 4);
}
