/**
 * Little-endian integers and byte strings in buffers.
 *
 * - Every integer is safe: eight bytes in the format, below 2^53 in memory.
 * - `FieldWriter` adds the state machine's fields to the writer of storage/, and reports the
 *   progress of long work, which storage/ may not import.
 * - `FieldReader` never reads beyond its end; a short or unsafe read is a SnapshotFormatError.
 */

import { assert } from "../../../../raft/index.ts";
import { ByteWriter, type Int64, int64At, putUint32, viewOf } from "../../../../storage/index.ts";
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { SnapshotFormatError } from "../errors.ts";
import type { ByteString } from "../records/record.ts";
import { type ByteRange, copyRange } from "./byte-range.ts";
import { latin1Of } from "./latin1.ts";
import { beginReading } from "./words.ts";

export { asBuffer, getUint32, viewOf } from "../../../../storage/index.ts";

const TWO_32 = 4294967296;
/** Up to this length, a loop is faster than a call of native code. */
const SHORT_BYTES = 24;
/** Cached: with so many kinds of strings, V8 would look the method up for each character. */
const { charCodeAt } = String.prototype;

export function writeUint64(buffer: Buffer, value: number, offset: number): void {
  putUint32(buffer, offset, value >>> 0);
  putUint32(buffer, offset + 4, (value / TWO_32) >>> 0);
}

export function writeBytes(buffer: Buffer, bytes: ByteString | Uint8Array, offset: number): void {
  const { length } = bytes;
  if (typeof bytes !== "string") buffer.set(bytes, offset);
  else if (length > SHORT_BYTES) buffer.write(bytes, offset, "latin1");
  else for (let i = 0; i < length; i += 1) buffer[offset + i] = charCodeAt.call(bytes, i);
}

/** The result may exceed 2^53 in invalid data, so the caller must use Number.isSafeInteger. */
export function readUint64(buffer: Buffer, offset: number): number {
  return buffer.readUInt32LE(offset) + buffer.readUInt32LE(offset + 4) * TWO_32;
}

export class FieldWriter extends ByteWriter {
  /** Set when a field is written in a format of feature level 6 (field-formats.ts). */
  isOfLevel6 = false;
  /** Set when a key or a bound is written in the format of feature level 8. */
  hasLongKeys = false;

  constructor(capacity: number) {
    super(0, capacity);
  }

  int64(value: bigint): void {
    const at = this.extend(8);
    this.view.setBigInt64(at, value, true);
  }

  f64(value: number): void {
    const at = this.extend(8);
    this.view.setFloat64(at, value, true);
  }

  override rawLatin1(value: ByteString): void {
    progressed(stepsFor(value.length));
    const at = this.extend(value.length);
    writeBytes(this.buffer, value, at);
  }

  /** Writes the bytes of a range without a length. */
  range(source: ByteRange): void {
    progressed(stepsFor(source.to - source.from));
    const at = this.extend(source.to - source.from);
    copyRange(source, this.buffer, at);
  }

  /** Returns the bytes from this offset on, without a copy. */
  since(offset: number): ByteRange {
    return { bytes: this.buffer, from: offset, to: this.length };
  }

  /** Moves all bytes into a buffer of their length, and returns it. */
  moveOut(target: Buffer = Buffer.allocUnsafe(this.length)): Buffer {
    this.buffer.copy(target, 0, 0, target.length);
    this.reuse();
    return target;
  }
}

const NO_BYTES = Buffer.alloc(0);
const NO_VIEW = viewOf(NO_BYTES);

/**
 * Reads what a FieldWriter wrote, between two offsets of a buffer. It does not extend `ByteReader`:
 * commands and snapshots are read faster through a DataView, but creating one for each frame of a
 * peer would add half to the time of reading that frame.
 */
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
