/**
 * The sum of the hashes of items, so that adding or removing an item has a constant cost, and the
 * order of the items does not matter.
 *
 * An item is hashed field by field in two lanes of 32-bit arithmetic, 64 bits in total. This
 * detects accidents, not attacks; a cryptographic hash would cost more than applying a command.
 * Only `lanes` and `value` allocate memory.
 */
import type { Int64 } from "../../../../storage/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { knownWordsOf } from "../bytes/words.ts";
import type { ByteString } from "../records/record.ts";

/**
 * Odd multipliers (of MurmurHash3 and xxHash). The lanes differ in multiplier and shift, so that
 * two differences that cancel out in one lane do not cancel out in the other.
 */
const MULTIPLIER_A = 0x85ebca6b;
const MULTIPLIER_B = 0x9e3779b1;
const TWO_32 = 4294967296;

/** The hash of the fields with which many items begin. */
export interface Lanes {
  readonly a: number;
  readonly b: number;
}

export function addLanes(sum: Lanes, other: Lanes | undefined): Lanes {
  return { a: (sum.a + (other?.a ?? 0)) | 0, b: (sum.b + (other?.b ?? 0)) | 0 };
}

/** The part of HashSum that a store uses. */
export type Summing = Pick<HashSum, "addHashed">;

/**
 * A store hashes only the names of its keys, so the hashes of each database are multiplied by a
 * different factor. The factor is odd, which keeps different hashes different, and 1 for database
 * 0.
 */
export function inDatabase(database: number, lane: number): number {
  return Math.imul(lane, 2 * database + 1);
}

export function sumOfDatabase(sum: Summing, database: number): Summing {
  return { addHashed: (a, b) => sum.addHashed(inDatabase(database, a), inDatabase(database, b)) };
}

export class HashSum {
  /** The sum over all items. */
  #sumA = 0;
  #sumB = 0;
  /** The hash of the current item. */
  #a = 0;
  #b = 0;

  get isZero(): boolean {
    return this.#sumA === 0 && this.#sumB === 0;
  }

  /** Returns another sum that begins with the current value. */
  fork(): HashSum {
    const fork = new HashSum();
    fork.#sumA = this.#sumA;
    fork.#sumB = this.#sumB;
    return fork;
  }

  /** `kind` distinguishes items with equal fields. */
  begin(kind: number): void {
    this.#a = kind;
    this.#b = kind;
  }

  /** Begins an item with fields that were hashed before, as returned by `lanes`. */
  resume(a: number, b: number, kind: number): void {
    this.#a = a;
    this.#b = b;
    this.u8(kind);
  }

  get lanes(): Lanes {
    return { a: this.#a, b: this.#b };
  }

  /** Adds any 32 bits. */
  u8(word: number): void {
    this.#a = mixA(this.#a, word);
    this.#b = mixB(this.#b, word);
  }

  /** Adds a safe integer. Nearly all fit in one word. */
  uint(value: number): void {
    const low = value | 0;
    this.u8(low);
    if (low !== value) this.u8((value / TWO_32) | 0);
  }

  /** Adds any integer. A safe integer gives the same hash as with `uint`. */
  int(value: Int64): void {
    if (typeof value === "number") {
      this.uint(value);
      return;
    }
    this.u8(Number(BigInt.asIntN(32, value)));
    this.u8(Number(BigInt.asIntN(32, value >> 32n)));
  }

  /** Adds the length and the characters, four in each word. */
  latin1(text: ByteString): void {
    const { length } = text;
    let a = mixA(this.#a, length);
    let b = mixB(this.#b, length);
    const wholeWords = length - (length % 4);
    let at = 0;
    for (; at < wholeWords; at += 4) {
      const word =
        text.charCodeAt(at) |
        (text.charCodeAt(at + 1) << 8) |
        (text.charCodeAt(at + 2) << 16) |
        (text.charCodeAt(at + 3) << 24);
      a = mixA(a, word);
      b = mixB(b, word);
    }
    for (; at < length; at += 1) {
      a = mixA(a, text.charCodeAt(at));
      b = mixB(b, text.charCodeAt(at));
    }
    this.#a = a;
    this.#b = b;
  }

  /** Gives the same hash as `latin1` for the same bytes. */
  bytes({ bytes, from, to }: ByteRange): void {
    let a = mixA(this.#a, to - from);
    let b = mixB(this.#b, to - from);
    const words = knownWordsOf(bytes);
    let at = from;
    for (; at + 4 <= to; at += 4) {
      const word =
        words?.getInt32(at, true) ??
        (bytes[at] ?? 0) |
          ((bytes[at + 1] ?? 0) << 8) |
          ((bytes[at + 2] ?? 0) << 16) |
          ((bytes[at + 3] ?? 0) << 24);
      a = mixA(a, word);
      b = mixB(b, word);
    }
    for (; at < to; at += 1) {
      a = mixA(a, bytes[at] ?? 0);
      b = mixB(b, bytes[at] ?? 0);
    }
    this.#a = a;
    this.#b = b;
  }

  /** The hash of the last item, in two halves. */
  get itemA(): number {
    return finishA(this.#a);
  }

  get itemB(): number {
    return finishB(this.#b);
  }

  /** Adds an item with these halves to the sum. */
  addHashed(a: number, b: number): void {
    this.#sumA = (this.#sumA + a) | 0;
    this.#sumB = (this.#sumB + b) | 0;
  }

  /** Adds the last item to the sum. */
  add(): void {
    this.#sumA = (this.#sumA + finishA(this.#a)) | 0;
    this.#sumB = (this.#sumB + finishB(this.#b)) | 0;
  }

  /** Subtracts the last item from the sum. */
  subtract(): void {
    this.#sumA = (this.#sumA - finishA(this.#a)) | 0;
    this.#sumB = (this.#sumB - finishB(this.#b)) | 0;
  }

  /** Returns the hash of the sum and the last item, as 16 hexadecimal digits. */
  valueWithItem(): string {
    const a = (this.#sumA + finishA(this.#a)) >>> 0;
    const b = (this.#sumB + finishB(this.#b)) >>> 0;
    return hexadecimal(a) + hexadecimal(b);
  }
}

/** A bijection in each argument: changing only the lane, or only the word, changes the result. */
function mixA(lane: number, word: number): number {
  const mixed = Math.imul(lane ^ word, MULTIPLIER_A);
  return mixed ^ (mixed >>> 15);
}

function mixB(lane: number, word: number): number {
  const mixed = Math.imul(lane ^ word, MULTIPLIER_B);
  return mixed ^ (mixed >>> 13);
}

/** The final mix, so that the hashes of similar items are unrelated when they are summed. */
function finishA(lane: number): number {
  const mixed = Math.imul(lane ^ (lane >>> 16), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

function finishB(lane: number): number {
  const mixed = Math.imul(lane ^ (lane >>> 15), 0x85ebca77);
  return mixed ^ (mixed >>> 13);
}

/** Returns a lane as eight hexadecimal digits. */
export function hexadecimal(word: number): string {
  return word.toString(16).padStart(8, "0");
}
