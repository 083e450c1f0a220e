/** Combines values bit by bit, a word at a time. Shorter values count as if zeros followed them. */

import { progressed, stepsFor } from "../../../platform/progress.ts";
import type { BitCombination } from "../../2-commands/command/operation.ts";

type Words = Int32Array;

/** Each has its own loop, since V8 would not inline a function that varies. */
const COMBINATIONS: Readonly<Record<BitCombination, (into: Words, other: Words) => void>> = {
  and(into, other) {
    for (let at = 0; at < other.length; at += 1) into[at] = (into[at] ?? 0) & (other[at] ?? 0);
    into.fill(0, other.length);
  },
  or(into, other) {
    for (let at = 0; at < other.length; at += 1) into[at] = (into[at] ?? 0) | (other[at] ?? 0);
  },
  xor(into, other) {
    for (let at = 0; at < other.length; at += 1) into[at] = (into[at] ?? 0) ^ (other[at] ?? 0);
  },
  not(into, other) {
    for (let at = 0; at < other.length; at += 1) into[at] = ~(other[at] ?? 0);
  },
};

/**
 * `length` is that of the longest source. `partsOf` returns the bytes of a source, which must stay
 * valid only until the next call. `not` has one source.
 */
export function combinedBits<Source>(
  how: BitCombination,
  sources: readonly Source[],
  length: number,
  partsOf: (source: Source) => Iterable<Buffer>,
): Buffer {
  const result = Buffer.allocUnsafeSlow(4 * Math.ceil(length / 4));
  const other = Buffer.allocUnsafeSlow(sources.length > 1 ? result.length : 0);
  const words = new Int32Array(result.buffer);
  for (const [at, source] of sources.entries()) {
    const bytes = at === 0 ? result : other;
    let end = 0;
    for (const part of partsOf(source)) end += part.copy(bytes, end);
    progressed(stepsFor(end));
    const wordCount = at === 0 ? words.length : Math.ceil(end / 4);
    bytes.fill(0, end, 4 * wordCount);
    if (at > 0 || how === "not")
      COMBINATIONS[how](words, new Int32Array(bytes.buffer, 0, wordCount));
  }
  return result.subarray(0, length);
}
