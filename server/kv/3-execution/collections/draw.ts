/**
 * Draws random elements with a seed from the log, so that every replica draws the same ones. The
 * sequence is part of the meaning of the log, and never changes.
 */
import type { ElementPick } from "../../2-commands/command/collection-operation.ts";
import type { CommandLimits } from "../limits/limits.ts";

type Drawn = Extract<ElementPick<never>, { readonly by: "random" }>;

const TWO_32 = 2 ** 32;

/** Returns ranks below `length`. */
export function drawRanks(pick: Drawn, length: number, limits: CommandLimits): Iterable<number> {
  return drawAll({ ...pick, count: Math.min(pick.count, limits.drawnMax) }, length);
}

/** Like `drawRanks`, without the limit of a command. */
export function* drawAll(pick: Drawn, length: number): Iterable<number> {
  const { seed, count: wanted, isDistinct } = pick;
  if (length === 0) return;
  const next = numbersFrom(seed);
  const below = (end: number): number => Math.floor((next() / TWO_32) * end);
  if (!isDistinct) {
    for (let left = wanted; left > 0; left -= 1) yield below(length);
    return;
  }
  // Floyd's algorithm draws distinct ranks with one random number for each.
  const drawn = new Set<number>();
  for (let last = Math.max(0, length - wanted); last < length; last += 1) {
    const rank = below(last + 1);
    const one = drawn.has(rank) ? last : rank;
    drawn.add(one);
    yield one;
  }
}

/** Whole numbers below 2^32 (the generator mulberry32). */
export function numbersFrom(seed: number): () => number {
  let state = seed | 0;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return (mixed ^ (mixed >>> 14)) >>> 0;
  };
}
