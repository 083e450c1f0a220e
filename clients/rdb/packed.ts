/**
 * The encodings in which Redis packs small collections into one string. Integers among their items
 * are returned as their digits, which is what a client has stored.
 */

import { latin1Of } from "../encoding/bytes.ts";
import { type ByteString, damaged, integerIn } from "./source.ts";

export type Unpack = (packed: Uint8Array) => Generator<ByteString, void, undefined>;

const END = 0xff;

/** Reads within one string, beyond whose end nothing may point. */
class Cursor {
  readonly #bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  byte(): number {
    return this.#bytes[this.at++] ?? damaged();
  }

  take(length: number): Uint8Array {
    if (length < 0 || this.at + length > this.#bytes.length) damaged();
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }

  digits(length: number): ByteString {
    return String(integerIn(this.take(length)));
  }

  /** Reads a little-endian number of four bytes. */
  size(): number {
    return this.byte() + this.byte() * 2 ** 8 + this.byte() * 2 ** 16 + this.byte() * 2 ** 24;
  }

  end(): void {
    if (this.at !== this.#bytes.length) damaged();
  }
}

/** The sizes of integers in a listpack, by their first byte from 0xf1 on. */
const LISTPACK_INTEGERS = [2, 3, 4, 8];

/** Since Redis 7, and in all streams: size 4 | count 2 | items, each before its size | end. */
export const inListpack: Unpack = function* (packed) {
  const cursor = new Cursor(packed);
  if (cursor.size() !== packed.length) damaged();
  cursor.take(2);
  for (let first = cursor.byte(); first !== END; first = cursor.byte()) {
    const start = cursor.at - 1;
    const item = listpackItem(first, cursor);
    const size = cursor.at - start;
    // Before Redis 8.8 and Valkey 9.1, a size that just fills its bytes has a zero before it.
    if (cursor.byte() === 0) cursor.at += 1;
    for (let rest = size >>> 7; rest > 0; rest >>>= 7) cursor.at += 1;
    yield item;
  }
  cursor.end();
};

function listpackItem(first: number, cursor: Cursor): ByteString {
  if (first < 0x80) return String(first);
  if (first < 0xc0) return latin1Of(cursor.take(first & 0x3f));
  // Thirteen bits with a sign.
  if (first < 0xe0) return String(((first << 27) | (cursor.byte() << 19)) >> 19);
  if (first < 0xf0) return latin1Of(cursor.take((first & 0x0f) * 256 + cursor.byte()));
  if (first === 0xf0) return latin1Of(cursor.take(cursor.size()));
  return cursor.digits(LISTPACK_INTEGERS[first - 0xf1] ?? damaged());
}

/** The sizes of integers in a ziplist, by their first byte. */
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = {
  192: 2,
  208: 4,
  224: 8,
  240: 3,
  254: 1,
};

/** Up to Redis 6: size 4 | last item 4 | count 2 | items, each behind the size of another | end. */
export const inZiplist: Unpack = function* (packed) {
  const cursor = new Cursor(packed);
  if (cursor.size() !== packed.length) damaged();
  cursor.take(6);
  for (let before = cursor.byte(); before !== END; before = cursor.byte()) {
    if (before === 0xfe) cursor.take(4);
    yield ziplistItem(cursor.byte(), cursor);
  }
  cursor.end();
};

function ziplistItem(first: number, cursor: Cursor): ByteString {
  if (first < 0x40) return latin1Of(cursor.take(first));
  if (first < 0x80) return latin1Of(cursor.take((first & 0x3f) * 256 + cursor.byte()));
  if (first < 0xc0)
    return latin1Of(cursor.take(cursor.take(4).reduce((sum, byte) => sum * 256 + byte, 0)));
  if (first > 0xf0 && first < 0xfe) return String(first - 0xf1);
  return cursor.digits(ZIPLIST_INTEGERS[first] ?? damaged());
}

/** A set of integers: the size of each 4 | count 4 | integers. */
export const inIntset: Unpack = function* (packed) {
  const cursor = new Cursor(packed);
  const size = cursor.size();
  if (![2, 4, 8].includes(size)) damaged();
  for (let left = cursor.size(); left > 0; left -= 1) yield cursor.digits(size);
  cursor.end();
};
