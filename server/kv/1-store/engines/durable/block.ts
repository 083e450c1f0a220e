/**
 * A block has all entries in a range of keys (little-endian):
 *
 *      0  CRC-32 of the first key of the range, and of everything that follows 4
 *      4  length of the first key after the range 2, all ones if the range has no end
 *      6  number of entries 2
 *      8  position of each entry 2 each
 *         the first key after the range
 *         entries: length of the key 2, of the value 2, the key, the value
 *
 * A long value is a separate entry: then its length is all ones, and its place has the number of
 * the value 6, its length 4 and its CRC-32 4.
 *
 * So an intact block proves both which keys exist in its range and which do not.
 */
import { assert } from "../../../../../raft/index.ts";
import { checksum } from "../../../../../storage/index.ts";
import { compareRanges, wholeOf } from "../../bytes/byte-range.ts";

const END_LENGTH = 4;
const COUNT = 6;
const PLACES = 8;
const PLACE_BYTES = 2;
const ENTRY_HEADER_BYTES = 4;
const ALL_ONES = 0xffff;
const NUMBER_BYTES = 6;
const APART_BYTES = 14;

/** A value that is not in the block. */
export interface ApartValue {
  readonly number: number;
  readonly length: number;
  readonly checksum: number;
}

export class Block {
  /** The first key of its range, which need not exist. */
  readonly start: Buffer;
  readonly bytes: Buffer;
  readonly count: number;
  /** The first key after its range; undefined for the last block. */
  readonly end: Buffer | undefined;

  constructor(start: Buffer, bytes: Buffer) {
    this.start = start;
    this.bytes = bytes;
    this.count = bytes.readUInt16LE(COUNT);
    const length = bytes.readUInt16LE(END_LENGTH);
    const endAt = PLACES + this.count * PLACE_BYTES;
    this.end = length === ALL_ONES ? undefined : bytes.subarray(endAt, endAt + length);
  }

  covers(key: Buffer): boolean {
    return compareTo(key, this.start, 0, this.start.length) <= 0 && this.isBeforeEnd(key);
  }

  isBeforeEnd(key: Buffer): boolean {
    return this.end === undefined || compareTo(key, this.end, 0, this.end.length) > 0;
  }

  /** Returns the first entry whose key is not below this one; `count` if there is none. */
  search(key: Buffer): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#compare(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  hasKeyAt(at: number, key: Buffer): boolean {
    return at < this.count && this.#compare(at, key) === 0;
  }

  keyAt(at: number): Buffer {
    const keyAt = this.#placeOf(at) + ENTRY_HEADER_BYTES;
    return this.bytes.subarray(keyAt, keyAt + this.#keyLengthAt(at));
  }

  valueAt(at: number): Buffer | ApartValue {
    const { bytes } = this;
    const place = this.#placeOf(at);
    const valueAt = place + ENTRY_HEADER_BYTES + this.#keyLengthAt(at);
    const length = bytes.readUInt16LE(place + 2);
    if (length !== ALL_ONES) return bytes.subarray(valueAt, valueAt + length);
    return {
      number: bytes.readUIntLE(valueAt, NUMBER_BYTES),
      length: bytes.readUInt32LE(valueAt + NUMBER_BYTES),
      checksum: bytes.readUInt32LE(valueAt + NUMBER_BYTES + 4),
    };
  }

  /** Returns the encoded entry. */
  entryAt(at: number): Buffer {
    const end = at + 1 < this.count ? this.#placeOf(at + 1) : this.bytes.length;
    return this.bytes.subarray(this.#placeOf(at), end);
  }

  #compare(at: number, key: Buffer): number {
    const keyAt = this.#placeOf(at) + ENTRY_HEADER_BYTES;
    return compareTo(key, this.bytes, keyAt, keyAt + this.#keyLengthAt(at));
  }

  #placeOf(at: number): number {
    return this.bytes.readUInt16LE(PLACES + at * PLACE_BYTES);
  }

  #keyLengthAt(at: number): number {
    return this.bytes.readUInt16LE(this.#placeOf(at));
  }
}

/** Returns undefined if the block is damaged. */
export function readBlock(start: Buffer, bytes: Buffer): Block | undefined {
  if (bytes.length < PLACES || bytes.readUInt32LE(0) !== checksumOf(start, bytes)) return undefined;
  return new Block(start, bytes);
}

/** `entries` are sorted and encoded with `encodeEntry`. */
export function encodeBlock(
  start: Buffer,
  end: Buffer | undefined,
  entries: readonly Buffer[],
): Buffer {
  let place = PLACES + entries.length * PLACE_BYTES + (end?.length ?? 0);
  const byteCount = entries.reduce((sum, { length }) => sum + length, place);
  assert(byteCount <= ALL_ONES, "a block is short");
  const bytes = Buffer.allocUnsafe(byteCount);
  bytes.writeUInt16LE(end?.length ?? ALL_ONES, END_LENGTH);
  bytes.writeUInt16LE(entries.length, COUNT);
  if (end !== undefined) bytes.set(end, place - end.length);
  for (const [at, entry] of entries.entries()) {
    bytes.writeUInt16LE(place, PLACES + at * PLACE_BYTES);
    bytes.set(entry, place);
    place += entry.length;
  }
  bytes.writeUInt32LE(checksumOf(start, bytes), 0);
  return bytes;
}

export function encodeEntry(key: Buffer, value: Uint8Array | ApartValue): Buffer {
  const valueAt = ENTRY_HEADER_BYTES + key.length;
  const isApart = !(value instanceof Uint8Array);
  const bytes = Buffer.allocUnsafe(valueAt + (isApart ? APART_BYTES : value.length));
  bytes.writeUInt16LE(key.length, 0);
  bytes.writeUInt16LE(isApart ? ALL_ONES : value.length, 2);
  bytes.set(key, ENTRY_HEADER_BYTES);
  if (!isApart) {
    bytes.set(value, valueAt);
    return bytes;
  }
  bytes.writeUIntLE(value.number, valueAt, NUMBER_BYTES);
  bytes.writeUInt32LE(value.length, valueAt + NUMBER_BYTES);
  bytes.writeUInt32LE(value.checksum, valueAt + NUMBER_BYTES + 4);
  return bytes;
}

export function keyOfEntry(entry: Buffer): Buffer {
  return entry.subarray(ENTRY_HEADER_BYTES, ENTRY_HEADER_BYTES + entry.readUInt16LE(0));
}

/** Negative if the bytes come before the key. A native comparison costs more for short keys. */
function compareTo(key: Buffer, bytes: Buffer, from: number, to: number): number {
  return compareRanges({ bytes, from, to }, wholeOf(key));
}

function checksumOf(start: Buffer, bytes: Buffer): number {
  return checksum(bytes.subarray(4), checksum(start));
}
