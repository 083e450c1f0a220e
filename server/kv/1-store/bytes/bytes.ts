/**
 * Little-endian integers and byte strings in buffers.
 *
 * - Every integer is safe: eight bytes in the format, below 2^53 in memory.
 * - `FieldReader` never reads beyond its end; a short or unsafe read is a SnapshotFormatError.
 *
 * storage/encoding/ has a writer and a reader for the same bytes, whose methods of the same name do
 * the same. The two here also report the progress of long work, which storage/ may not import.
 */

import { assert } from "../../../../raft/index.ts";
import { type Int64, int64At, setInt64, viewOf } from "../../../../storage/index.ts";
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { SnapshotFormatError } from "../errors.ts";
import type { ByteString } from "../records/record.ts";
import { type ByteRange, copyRange } from "./byte-range.ts";
import { latin1Of } from "./latin1.ts";
import { beginReading } from "./words.ts";

export { asBuffer, viewOf } from "../../../../storage/index.ts";

const TWO_32 = 4294967296;
/** Up to this length, a loop is faster than a call of native code. */
const SHORT_BYTES = 24;
/** Cached: with so many kinds of strings, V8 would look the method up for each character. */
const { charCodeAt } = String.prototype;

/**
 * Assigning to an index keeps the low eight bits, and is several times faster than Buffer's checked
 * methods.
 */
function writeUint32(buffer: Buffer, value: number, offset: number): void {
  buffer[offset] = value;
  buffer[offset + 1] = value >>> 8;
  buffer[offset + 2] = value >>> 16;
  buffer[offset + 3] = value >>> 24;
}

export function writeUint64(buffer: Buffer, value: number, offset: number): void {
  writeUint32(buffer, value >>> 0, offset);
  writeUint32(buffer, (value / TWO_32) >>> 0, offset + 4);
}

export function writeBytes(buffer: Buffer, bytes: ByteString | Uint8Array, offset: number): void {
  const { length } = bytes;
  if (typeof bytes !== "string") buffer.set(bytes, offset);
  else if (length > SHORT_BYTES) buffer.write(bytes, offset, "latin1");
  else for (let i = 0; i < length; i += 1) buffer[offset + i] = charCodeAt.call(bytes, i);
}

/** The four bytes must exist. */
export function readUint32(buffer: Buffer, offset: number): number {
  const low = (buffer[offset] ?? 0) | ((buffer[offset + 1] ?? 0) << 8);
  return (low | ((buffer[offset + 2] ?? 0) << 16) | ((buffer[offset + 3] ?? 0) << 24)) >>> 0;
}

/** The result may exceed 2^53 in invalid data, so the caller must use Number.isSafeInteger. */
export function readUint64(buffer: Buffer, offset: number): number {
  return buffer.readUInt32LE(offset) + buffer.readUInt32LE(offset + 4) * TWO_32;
}

function highWord(value: number): number {
  assert(Number.isSafeInteger(value) && value >= 0, "an integer on the wire is a safe one");
  return (value / TWO_32) >>> 0;
}

/** A growing buffer that is written at its end and read from its front. */
export class FieldWriter {
  /** Set when a field is written in a format of feature level 6 (field-formats.ts). */
  isOfLevel6 = false;
  /** Set when a key or a bound is written in the format of feature level 8. */
  hasLongKeys = false;
  #buffer: Buffer;
  #view: DataView;
  /** The written bytes that were not taken yet are between these positions. */
  #start = 0;
  #end = 0;

  constructor(capacity: number) {
    this.#buffer = Buffer.allocUnsafeSlow(capacity);
    this.#view = viewOf(this.#buffer);
  }

  get length(): number {
    return this.#end - this.#start;
  }

  u8(value: number): void {
    const at = this.#extend(1);
    this.#view.setUint8(at, value);
  }

  u16(value: number): void {
    const at = this.#extend(2);
    this.#view.setUint16(at, value, true);
  }

  u32(value: number): void {
    const at = this.#extend(4);
    this.#view.setUint32(at, value, true);
  }

  uint(value: number): void {
    const low = value >>> 0;
    const high = low === value ? 0 : highWord(value);
    const at = this.#extend(8);
    this.#view.setUint32(at, low, true);
    this.#view.setUint32(at + 4, high, true);
  }

  int64(value: bigint): void {
    const at = this.#extend(8);
    this.#view.setBigInt64(at, value, true);
  }

  f64(value: number): void {
    const at = this.#extend(8);
    this.#view.setFloat64(at, value, true);
  }

  /** Writes an integer that need not be safe. A safe integer has the same bytes as with `uint`. */
  int(value: Int64): void {
    const at = this.#extend(8);
    setInt64(this.#view, at, value);
  }

  /** Writes the bytes of a string without a length. */
  rawLatin1(value: ByteString): void {
    progressed(stepsFor(value.length));
    const at = this.#extend(value.length);
    writeBytes(this.#buffer, value, at);
  }

  /** Writes the bytes of a range without a length. */
  range(source: ByteRange): void {
    progressed(stepsFor(source.to - source.from));
    const at = this.#extend(source.to - source.from);
    copyRange(source, this.#buffer, at);
  }

  /** Writes the length in four bytes, then the bytes. */
  latin1(value: ByteString): void {
    this.u32(value.length);
    this.rawLatin1(value);
  }

  /** Overwrites four earlier bytes, for lengths that are known only at the end. */
  patchU32(offset: number, value: number): void {
    this.#view.setUint32(this.#start + offset, value, true);
  }

  /** Returns the bytes from this offset on, without a copy. */
  since(offset: number): ByteRange {
    return { bytes: this.#buffer, from: this.#start + offset, to: this.#end };
  }

  /** Keeps only the first `count` bytes. */
  truncate(count: number): void {
    assert(count <= this.length, "no more is kept than was written");
    this.#end = this.#start + count;
  }

  /** Removes the first `count` bytes and returns a copy of them. */
  shift(count: number): Buffer {
    return this.shiftInto(Buffer.allocUnsafe(count));
  }

  /** Moves the first bytes into `target`, and returns it. */
  shiftInto(target: Buffer): Buffer {
    const end = this.#start + target.length;
    assert(end <= this.#end, "no more is taken than was written");
    this.#buffer.copy(target, 0, this.#start, end);
    this.#start = end;
    return target;
  }

  #extend(count: number): number {
    if (this.#end + count > this.#buffer.length) this.#makeRoom(count);
    const at = this.#end;
    this.#end += count;
    return at;
  }

  /**
   * Moves the remaining bytes to the front, or to a larger buffer if this one would be over half
   * full.
   */
  #makeRoom(count: number): void {
    const { length } = this;
    const needed = length + count;
    const isRoomy = 2 * needed <= this.#buffer.length;
    const buffer = isRoomy ? this.#buffer : Buffer.allocUnsafeSlow(2 * needed);
    this.#buffer.copy(buffer, 0, this.#start, this.#end);
    this.#start = 0;
    this.#end = length;
    if (isRoomy) return;
    this.#buffer = buffer;
    this.#view = viewOf(buffer);
  }
}

const NO_BYTES = Buffer.alloc(0);
const NO_VIEW = viewOf(NO_BYTES);

/** Reads what a FieldWriter wrote, between two offsets of a buffer. */
export class FieldReader {
  /** Whether fields may have the formats of feature level 6 (field-formats.ts). */
  isOfLevel6 = false;
  /** Whether keys, bounds and operations may have the formats of feature level 8. */
  isOfLevel8 = false;
  #buffer: Buffer = NO_BYTES;
  #view: DataView = NO_VIEW;
  #at = 0;
  #end = 0;

  /** Selects a range, so that one reader can read a million items. */
  reset(buffer: Buffer, start: number, end: number): void {
    assert(start >= 0 && start <= end && end <= buffer.length, "a range lies in its buffer");
    if (buffer !== this.#buffer) this.#view = beginReading(buffer);
    this.#buffer = buffer;
    this.#at = start;
    this.#end = end;
  }

  get remaining(): number {
    return this.#end - this.#at;
  }

  u8(): number {
    return this.#view.getUint8(this.#advance(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#advance(2), true);
  }

  u32(): number {
    return this.#view.getUint32(this.#advance(4), true);
  }

  uint(): number {
    const at = this.#advance(8);
    const low = this.#view.getUint32(at, true);
    const high = this.#view.getUint32(at + 4, true);
    // The product would turn a small integer into a number on the heap.
    if (high === 0) return low;
    const value = low + high * TWO_32;
    if (value > Number.MAX_SAFE_INTEGER) {
      throw new SnapshotFormatError("an integer is above 2^53 - 1");
    }
    return value;
  }

  int64(): bigint {
    return this.#view.getBigInt64(this.#advance(8), true);
  }

  /** Reads a number that is not NaN. */
  f64(): number {
    const value = this.#view.getFloat64(this.#advance(8), true);
    if (Number.isNaN(value)) throw new SnapshotFormatError("a number is NaN");
    return value;
  }

  /** Reads an integer, which may be negative, that was written with `f64`. */
  whole(): number {
    const value = this.f64();
    if (Number.isInteger(value)) return value;
    throw new SnapshotFormatError("a number is not whole");
  }

  int(): Int64 {
    return int64At(this.#view, this.#advance(8));
  }

  /** Reads what `FieldWriter.latin1` wrote. */
  latin1(): ByteString {
    return this.rawLatin1(this.u32());
  }

  /** Reads one byte as an index into `values`. */
  choice<Value>(values: readonly (Value | undefined)[]): Value {
    const position = this.u8();
    const value = values[position];
    if (value !== undefined) return value;
    throw new SnapshotFormatError(`${position} is outside a list of ${values.length}`);
  }

  /** Returns the next `count` bytes as a range, without a copy. */
  range(count: number): ByteRange {
    progressed();
    const from = this.#advance(count);
    // `>>> 0` unboxes: after one boxed offset, V8 would box the offsets of every later range.
    return { bytes: this.#buffer, from: from >>> 0, to: (from + count) >>> 0 };
  }

  /** Returns a new string that does not keep the buffer in memory. */
  rawLatin1(count: number): ByteString {
    progressed(stepsFor(count));
    const at = this.#advance(count);
    return latin1Of(this.#buffer, at, at + count);
  }

  /** Checks that everything was read. */
  end(): void {
    if (this.remaining !== 0) {
      throw new SnapshotFormatError(`an item has ${this.remaining} bytes too many`);
    }
  }

  #advance(count: number): number {
    const at = this.#at;
    if (count > this.#end - at) throw new SnapshotFormatError("an item is shorter than it says");
    this.#at = at + count;
    return at;
  }
}

/** A slice of Node's shared pool would keep the whole pool alive. */
export function ownCopyOf(value: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(value.length);
  copy.set(value);
  return copy;
}
