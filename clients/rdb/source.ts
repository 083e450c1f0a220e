/**
 * The bytes of Redis's format RDB, which may arrive in chunks, and its lengths and strings.
 *
 * A decoder is a generator that reads through `whole`. If the bytes of one such read have not all
 * arrived, it yields `MORE`, and repeats the read when it is resumed. So one decoder serves a file
 * of any size and the payload of a command, and only the largest single string must fit into
 * memory.
 */

import { type ByteString, bytesOf, joined, latin1Of } from "../encoding/bytes.ts";
import { crc64 } from "./crc64.ts";

export type { ByteString };

/** The bytes are not what Redis writes. */
export class RdbError extends Error {}
/** The strings are longer than the reader of the source allows. */
export class RdbSizeError extends RdbError {}

export function damaged(): never {
  throw new RdbError("the snapshot is damaged");
}

export const MORE = Symbol("more bytes are needed");
export type Decoding<Item, Result = void> = Generator<Item | typeof MORE, Result, undefined>;

/** Thrown within `whole`. A new error for each chunk would collect a stack trace. */
const SHORT = new RdbError("the snapshot is incomplete");
/** LZF makes this many bytes of one at most. */
const PACKING_MAX = 88;
const SHARED_BYTES = 8_192;

export class Source {
  #bytes: Uint8Array = new Uint8Array();
  /** `#bytes` is all of this buffer. */
  #buffer = this.#bytes.buffer;
  #at = 0;
  /** Chunks behind `#bytes`, which are joined once they complete the read that has failed. */
  #waiting: Uint8Array[] = [];
  #missing = 0;
  /** The checksum of all that came before `#bytes`. */
  #sumBefore = 0n;
  #shared: ArrayBuffer | undefined = undefined;
  #sharedUsed = 0;
  readonly #stringBytesMax: number;

  constructor(stringBytesMax: number) {
    this.#stringBytesMax = stringBytesMax;
  }

  /** The chunk must not change afterwards. */
  add(chunk: Uint8Array): void {
    this.#waiting.push(chunk);
    this.#missing -= chunk.length;
    if (this.#missing > 0) return;
    this.#sumBefore = this.sum;
    this.#bytes = joined([this.unread, ...this.#waiting]);
    this.#buffer = this.#bytes.buffer;
    this.#at = 0;
    this.#waiting = [];
    this.#missing = 0;
  }

  /** The checksum of all bytes that were read. */
  get sum(): bigint {
    return crc64(this.#bytes.subarray(0, this.#at), this.#sumBefore);
  }

  get unread(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }

  /** `read` must have no effect but on this source, since it may be repeated. */
  *whole<Result>(read: () => Result): Decoding<never, Result> {
    for (;;) {
      const start = this.#at;
      try {
        return read();
      } catch (error) {
        if (error !== SHORT) throw error;
      }
      this.#at = start;
      do yield MORE;
      while (this.#missing > 0);
    }
  }

  take(length: number): Uint8Array {
    // The constructor is several times as fast as `subarray`.
    return new Uint8Array(this.#buffer, this.#advance(length), length);
  }

  byte(): number {
    return this.#bytes[this.#advance(1)] ?? 0;
  }

  /** Reads a signed little-endian integer. */
  integer(length: number): bigint {
    return integerIn(this.take(length));
  }

  length(): number {
    const first = this.byte();
    return first < 0x80 ? this.#short(first) : Number(this.#long(first));
  }

  /** Reads a length that may need all of its 64 bits. */
  bigLength(): bigint {
    const first = this.byte();
    return first < 0x80 ? BigInt(this.#short(first)) : this.#long(first);
  }

  /** The upper two bits determine the encoding. If both are set, it is a special kind of string. */
  string(): Uint8Array {
    const first = this.byte();
    if (first < 0xc0) {
      return this.take(this.allowed(first < 0x80 ? this.#short(first) : Number(this.#long(first))));
    }
    if (first <= 0xc2) return bytesOf(String(this.integer(2 ** (first - 0xc0))));
    if (first > 0xc3) damaged();
    const packedLength = this.length();
    const length = this.length();
    if (length > packedLength * PACKING_MAX) damaged();
    this.allowed(length);
    return unpacked(this.take(this.allowed(packedLength)), this.#room(length));
  }

  text(): ByteString {
    return latin1Of(this.string());
  }

  /** Returns the length, if a string may have it. */
  allowed(length: number): number {
    if (length <= this.#stringBytesMax) return length;
    throw new RdbSizeError(`the snapshot is damaged, or has a string of ${length} bytes`);
  }

  /** A buffer for each short string would cost more than unpacking the string. */
  #room(length: number): Uint8Array {
    if (length > SHARED_BYTES / 4) return new Uint8Array(length);
    if (this.#sharedUsed + length > SHARED_BYTES || this.#shared === undefined) {
      this.#shared = new ArrayBuffer(SHARED_BYTES);
      this.#sharedUsed = 0;
    }
    this.#sharedUsed += length;
    return new Uint8Array(this.#shared, this.#sharedUsed - length, length);
  }

  #short(first: number): number {
    return first < 0x40 ? first : (first & 0x3f) * 256 + this.byte();
  }

  #long(first: number): bigint {
    if (first > 0x81) damaged();
    return bigEndianIn(this.take(first === 0x81 ? 8 : 4));
  }

  #advance(length: number): number {
    const start = this.#at;
    if (start + length > this.#bytes.length) {
      this.#missing = start + length - this.#bytes.length;
      throw SHORT;
    }
    this.#at += length;
    return start;
  }
}

export function integerIn(littleEndian: Uint8Array): bigint {
  const unsigned = littleEndian.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  return BigInt.asIntN(8 * littleEndian.length, unsigned);
}

export function bigEndianIn(bytes: Uint8Array): bigint {
  return bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

/** Unpacks LZF: bytes that are copied unchanged, and references to earlier output. */
function unpacked(packed: Uint8Array, full: Uint8Array): Uint8Array {
  const { length } = full;
  let from = 0;
  let to = 0;
  while (from < packed.length) {
    const control = packed[from++] ?? 0;
    if (control < 0x20) {
      if (to + control >= length || from + control >= packed.length) damaged();
      // At most 32 bytes, for which a view would cost more than the loop.
      for (let left = control; left >= 0; left -= 1) full[to++] = packed[from++] ?? 0;
      continue;
    }
    let count = control >> 5;
    if (count === 7) count += packed[from++] ?? damaged();
    let source = to - ((control & 0x1f) << 8) - (packed[from++] ?? damaged()) - 1;
    if (source < 0 || to + count + 2 > length) damaged();
    // The copied range may overlap the bytes that were just written.
    for (count += 2; count > 0; count -= 1) full[to++] = full[source++] ?? 0;
  }
  return to === length ? full : damaged();
}
