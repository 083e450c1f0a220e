/**
 * Compares a key with the separators of branches. The first bytes of both are kept as a few numbers
 * (abbreviated keys), which decide most comparisons without a loop over bytes or a cache miss.
 */
import { type ByteRange, rangeOf } from "../bytes/byte-range.ts";
import type { ByteString } from "../records/record.ts";

export const WORDS = 5;
/** A number is exact up to 53 bits. */
const WORD_BYTES = 6;

export class SoughtKey {
  readonly key: ByteRange;
  /** Big-endian, padded with zeros. The initial fractions make V8 use an array of doubles. */
  readonly words = [0.5, 0.5, 0.5, 0.5, 0.5];

  constructor(key: ByteRange) {
    this.key = key;
    const { bytes, from, to } = key;
    for (let word = 0, at = from; word < WORDS; word += 1, at += WORD_BYTES) {
      this.words[word] = threeBytesAt(bytes, at, to) * 2 ** 24 + threeBytesAt(bytes, at + 3, to);
    }
  }

  /** Returns the number of separators that are not above the key. */
  rankIn(separators: readonly ByteString[], abbreviated: readonly number[]): number {
    const { words } = this;
    let low = 0;
    let high = separators.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      let order = 0;
      for (let word = 0; order === 0 && word < WORDS; word += 1) {
        order = (words[word] ?? 0) - (abbreviated[WORDS * middle + word] ?? 0);
      }
      if (order === 0) order = compareRests(this.key, separators[middle] ?? "");
      if (order < 0) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

/** Uses a loop, because `flatMap` would put each number on the heap. */
export function abbreviate(separators: readonly ByteString[]): number[] {
  const words: number[] = [];
  for (const separator of separators) words.push(...new SoughtKey(rangeOf(separator)).words);
  return words;
}

function threeBytesAt(bytes: Buffer, at: number, to: number): number {
  if (at >= to) return 0;
  const second = at + 1 < to ? (bytes[at + 1] ?? 0) : 0;
  const third = at + 2 < to ? (bytes[at + 2] ?? 0) : 0;
  return ((bytes[at] ?? 0) << 16) | (second << 8) | third;
}

function compareRests({ bytes, from, to }: ByteRange, separator: ByteString): number {
  const end = Math.min(to - from, separator.length);
  for (let at = WORDS * WORD_BYTES; at < end; at += 1) {
    const order = (bytes[from + at] ?? 0) - separator.charCodeAt(at);
    if (order !== 0) return order;
  }
  return to - from - separator.length;
}
