/**
 * Writes what `ByteReader` reads: little-endian integers and byte strings, for everything that is
 * stored or sent.
 *
 * Invariant: a buffer that `take` returned is never written again before `reuse` gives it back.
 */
import { assert } from "../../raft/index.ts";
import { viewOf } from "./bytes.ts";
import { type Int64, setInt64 } from "./int64.ts";

const INITIAL_BYTES = 256;
/** A buffer that grew beyond this size is not kept. One for a part of a long command is. */
const KEPT_BYTES_MAX = 1.25 * 1024 * 1024;
/** A long field is usually followed by short ones, for which the buffer must not double. */
const SPARE_BYTES = 4096;
const TWO_TO_32 = 0x1_0000_0000;

function highWord(value: number): number {
  assert(Number.isSafeInteger(value) && value >= 0, "an integer to write is safe and unsigned");
  return (value / TWO_TO_32) >>> 0;
}

export class ByteWriter {
  /** Free space in front of the written bytes, for the caller of `take`. */
  readonly #prefixBytes: number;
  readonly #initialBytes: number;
  /** `extend` may replace both, so call it first. */
  protected buffer: Buffer;
  protected view: DataView;
  #length: number;

  constructor(prefixBytes = 0, initialBytes = INITIAL_BYTES) {
    this.#prefixBytes = prefixBytes;
    this.#initialBytes = initialBytes;
    this.buffer = Buffer.allocUnsafeSlow(initialBytes);
    this.view = viewOf(this.buffer);
    this.#length = prefixBytes;
  }

  get isEmpty(): boolean {
    return this.#length === this.#prefixBytes;
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): void {
    const at = this.extend(1);
    this.view.setUint8(at, value);
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  u16(value: number): void {
    const at = this.extend(2);
    this.view.setUint16(at, value, true);
  }

  u32(value: number): void {
    const at = this.extend(4);
    this.view.setUint32(at, value, true);
  }

  /** Writes a safe integer in eight bytes. */
  uint(value: number): void {
    const low = value >>> 0;
    const high = low === value ? 0 : highWord(value);
    const at = this.extend(8);
    this.view.setUint32(at, low, true);
    this.view.setUint32(at + 4, high, true);
  }

  /** Writes an integer that need not be safe. Safe ones have the same bytes as with `uint`. */
  int(value: Int64): void {
    const at = this.extend(8);
    setInt64(this.view, at, value);
  }

  /** Writes bytes without their length. */
  raw(value: Uint8Array): void {
    const at = this.extend(value.length);
    this.buffer.set(value, at);
  }

  /** Writes bytes with their length in front, in four bytes. */
  bytes(value: Uint8Array): void {
    this.u32(value.length);
    this.raw(value);
  }

  /** Writes a string of one byte per character with its length, for keys and values. */
  latin1(value: string): void {
    this.u32(value.length);
    this.rawLatin1(value);
  }

  /** Writes such a string without its length. */
  rawLatin1(value: string): void {
    const at = this.extend(value.length);
    this.buffer.write(value, at, "latin1");
  }

  /** Writes any string as UTF-8 with its length. */
  text(value: string): void {
    this.u32(Buffer.byteLength(value, "utf8"));
    this.#utf8(value);
  }

  /** Writes a string below 64 KiB with its length in two bytes. */
  shortText(value: string): void {
    const byteLength = Buffer.byteLength(value, "utf8");
    assert(byteLength < 0x1_0000, "a short text is shorter than 64 KiB");
    this.u16(byteLength);
    this.#utf8(value);
  }

  /** Overwrites four earlier bytes, for lengths that are known only at the end. */
  patchU32(offset: number, value: number): void {
    this.view.setUint32(offset, value, true);
  }

  /** Keeps only the first bytes. */
  truncate(length: number): void {
    assert(length <= this.#length, "no more is kept than was written");
    this.#length = length;
  }

  /**
   * Returns all bytes so far, after the prefix. They do not change until `reuse`; call `renew`
   * before writing more.
   */
  take(): Buffer {
    return this.buffer.subarray(0, this.#length);
  }

  /** The taken bytes were copied, so their memory can be used again. */
  reuse(): void {
    this.#length = this.#prefixBytes;
    if (this.buffer.length > KEPT_BYTES_MAX) this.renew();
  }

  /** The taken bytes are still in use, so writing continues in new memory. */
  renew(): void {
    this.#replace(Buffer.allocUnsafeSlow(this.#initialBytes));
    this.#length = this.#prefixBytes;
  }

  #utf8(value: string): void {
    const at = this.extend(Buffer.byteLength(value, "utf8"));
    this.buffer.write(value, at, "utf8");
  }

  /** Makes room for `count` bytes, counts them as written, and returns their position. */
  protected extend(count: number): number {
    const at = this.#length;
    if (at + count > this.buffer.length) this.#grow(count);
    this.#length = at + count;
    return at;
  }

  #grow(count: number): void {
    const needed = this.#length + count + (count > SPARE_BYTES ? SPARE_BYTES : 0);
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.buffer.length * 2));
    this.buffer.copy(grown, 0, 0, this.#length);
    this.#replace(grown);
  }

  #replace(buffer: Buffer): void {
    this.buffer = buffer;
    this.view = viewOf(buffer);
  }
}
