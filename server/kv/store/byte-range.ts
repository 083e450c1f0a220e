/**
 * Bytes in a buffer that belongs to other code: a key in a log entry, a value in the store. They
 * must be read or copied at once, since the buffer may have other contents later.
 */
import type { ByteString } from "./record.ts";
import { areWordsWorthIt, wordsOf } from "./words.ts";

export interface ByteRange {
  readonly bytes: Buffer;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

/** Up to this length, a loop is faster than a call of native code. */
const SHORT_BYTES = 96;
/** Up to this length, copying word by word is faster. */
const SHORT_COPY_BYTES = 512;

/** Returns the bytes of a string in a new buffer. */
export function rangeOf(text: ByteString): ByteRange {
  return wholeOf(Buffer.from(text, "latin1"));
}

const SCRATCH = Buffer.allocUnsafeSlow(1_024);

/** Returns the bytes of a key for immediate use: the next call uses the same buffer. */
export function passingRangeOf(key: ByteString): ByteRange {
  const { length } = key;
  if (length > SCRATCH.length) return rangeOf(key);
  for (let at = 0; at < length; at += 1) SCRATCH[at] = key.charCodeAt(at);
  return { bytes: SCRATCH, from: 0, to: length };
}

export function wholeOf(bytes: Buffer): ByteRange {
  return { bytes, from: 0, to: bytes.length };
}

export function lengthOf({ from, to }: ByteRange): number {
  return to - from;
}

export function textOf({ bytes, from, to }: ByteRange): ByteString {
  return bytes.toString("latin1", from, to);
}

/** Returns bytes that may be kept. */
export function copyOf(range: ByteRange): ByteRange {
  const bytes = Buffer.allocUnsafe(range.to - range.from);
  copyRange(range, bytes, 0);
  return wholeOf(bytes);
}

export function copyRange(source: ByteRange, target: Buffer, at: number): void {
  const { bytes, from, to } = source;
  if (to - from > SHORT_COPY_BYTES) {
    bytes.copy(target, at, from, to);
    return;
  }
  let next = from;
  let put = at;
  if (areWordsWorthIt(bytes, to - from) && areWordsWorthIt(target, to - from)) {
    const words = wordsOf(bytes);
    const targetWords = wordsOf(target);
    for (; next + 4 <= to; next += 4, put += 4) {
      targetWords.setInt32(put, words.getInt32(next, true), true);
    }
  }
  for (; next < to; next += 1, put += 1) target[put] = bytes[next] ?? 0;
}

export function isEqual(a: ByteRange, b: ByteRange): boolean {
  const length = a.to - a.from;
  if (length !== b.to - b.from) return false;
  if (length > SHORT_BYTES) return a.bytes.compare(b.bytes, b.from, b.to, a.from, a.to) === 0;
  for (let at = 0; at < length; at += 1) {
    if (a.bytes[a.from + at] !== b.bytes[b.from + at]) return false;
  }
  return true;
}

/** Compares in byte order: negative if `a` comes first. The first `skipped` bytes must be equal. */
export function compareRanges(a: ByteRange, b: ByteRange, skipped = 0): number {
  const lengthA = a.to - a.from;
  const lengthB = b.to - b.from;
  const common = Math.min(lengthA, lengthB);
  if (common - skipped > SHORT_BYTES) {
    return a.bytes.compare(b.bytes, b.from + skipped, b.to, a.from + skipped, a.to);
  }
  for (let at = skipped; at < common; at += 1) {
    const difference = (a.bytes[a.from + at] ?? 0) - (b.bytes[b.from + at] ?? 0);
    if (difference !== 0) return difference;
  }
  return lengthA - lengthB;
}

/** Returns the length of the common beginning, at most `atMost`. */
export function sharedLength(a: ByteRange, b: ByteRange, atMost = Number.MAX_SAFE_INTEGER): number {
  const end = Math.min(a.to - a.from, b.to - b.from, atMost);
  let at = 0;
  while (at < end && a.bytes[a.from + at] === b.bytes[b.from + at]) at += 1;
  return at;
}
