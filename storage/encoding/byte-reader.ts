/**
 * Reads what `ByteWriter` wrote, from untrusted bytes. Every read is bounded by the available
 * bytes. Anything else is malformed; nothing is rounded. Memory is only allocated for bytes that
 * are there, never for a claimed length or count.
 */
import { MalformedError } from "../errors.ts";
import { asBuffer } from "./bytes.ts";
import { type Int64, int64At } from "./int64.ts";

const TWO_TO_32 = 0x1_0000_0000;

/** Rules that depend on the source of the bytes. */
export interface ByteRules {
  readonly integerMax: number;
  /** Creates the error to throw. */
  malformed(reason: string): Error;
}

const STORED: ByteRules = {
  integerMax: Number.MAX_SAFE_INTEGER,
  malformed: (reason) => new MalformedError(reason),
};

export class ByteReader {
  readonly #bytes: Buffer;
  readonly #rules: ByteRules;
  #offset: number;

  constructor(bytes: Uint8Array, offset = 0, rules = STORED) {
    this.#bytes = asBuffer(bytes);
    this.#offset = offset;
    this.#rules = rules;
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  u8(): number {
    return this.#bytes.readUInt8(this.#advance(1));
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) throw this.#rules.malformed("a flag is neither 0 nor 1");
    return value === 1;
  }

  u16(): number {
    return this.#bytes.readUInt16LE(this.#advance(2));
  }

  u32(): number {
    return this.#bytes.readUInt32LE(this.#advance(4));
  }

  uint(): number {
    const at = this.#advance(8);
    const value = this.#bytes.readUInt32LE(at + 4) * TWO_TO_32 + this.#bytes.readUInt32LE(at);
    if (value > this.#rules.integerMax) throw this.#rules.malformed("an integer is too large");
    return value;
  }

  int(): Int64 {
    const { buffer, byteOffset } = this.#bytes;
    return int64At(new DataView(buffer, byteOffset + this.#advance(8), 8), 0);
  }

  /**
   * Reads a count of items that take at least `bytesEach` bytes each, so it cannot exceed the
   * remaining bytes.
   */
  count(bytesEach: number): number {
    const count = this.u32();
    if (count * bytesEach > this.remaining) {
      throw this.#rules.malformed("a count is larger than the bytes that follow it");
    }
    return count;
  }

  /** Reads bytes without a length. They share their memory with the source. */
  raw(length: number): Buffer {
    const start = this.#advance(length);
    return this.#bytes.subarray(start, start + length);
  }

  /** Reads bytes with their length in front. */
  bytes(): Buffer {
    return this.raw(this.u32());
  }

  latin1(): string {
    const length = this.u32();
    const start = this.#advance(length);
    return this.#bytes.toString("latin1", start, start + length);
  }

  text(bytesMax: number): string {
    const length = this.u32();
    if (length > bytesMax) throw this.#rules.malformed("a text is longer than allowed");
    return this.raw(length).toString("utf8");
  }

  shortText(): string {
    return this.raw(this.u16()).toString("utf8");
  }

  /** Reads a position in a closed list, as written by `indexOf`. */
  choice<Value>(values: readonly (Value | undefined)[]): Value {
    const value = values[this.u8()];
    if (value === undefined) throw this.#rules.malformed("a value is outside its closed list");
    return value;
  }

  end(): void {
    if (this.remaining !== 0) throw this.#rules.malformed("bytes are left over");
  }

  #advance(byteLength: number): number {
    const start = this.#offset;
    if (byteLength > this.#bytes.length - start) throw this.#rules.malformed("bytes are missing");
    this.#offset = start + byteLength;
    return start;
  }
}
