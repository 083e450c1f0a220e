/**
 * The puts of a nested transaction, sorted by key. There may be thousands of puts and of reads, too
 * many to compare pairwise.
 */
import { type ByteRange, compareRanges } from "../../1-store/bytes/byte-range.ts";
import type { Keys, NestedPut } from "./nested-transaction.ts";

export class SortedPuts {
  readonly #keys: readonly ByteRange[];
  /** For each position, the total weight of the puts before it. */
  readonly #sums = [0];

  constructor(puts: readonly NestedPut[], weightOf: (put: NestedPut) => number) {
    const sorted = puts.toSorted((a, b) => compareRanges(a.key, b.key));
    this.#keys = sorted.map(({ key }) => key);
    for (const put of sorted) this.#sums.push((this.#sums.at(-1) ?? 0) + weightOf(put));
  }

  /** Returns the total weight of the puts to these keys. */
  weightIn(keys: Keys): number {
    if ("key" in keys) return this.#before(keys.key, true) - this.#before(keys.key, false);
    const all = this.#sums.at(-1) ?? 0;
    const beforeEnd = keys.end === undefined ? all : this.#before(keys.end, false);
    return Math.max(0, beforeEnd - this.#before(keys.start, false));
  }

  #before(key: ByteRange, isIncluded: boolean): number {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compareRanges(this.#keys[middle] ?? key, key);
      if (order < 0 || (order === 0 && isIncluded)) low = middle + 1;
      else high = middle;
    }
    return this.#sums[low] ?? 0;
  }
}
