/**
 * Collects additions to and removals from a set of byte strings, and then returns the remaining
 * ones in order. They are in one buffer, each after its length 2 and its change 1.
 */
import { MEMORY_BYTES } from "../../../platform/memory.ts";
import { type ByteRange, copyRange, isEqual, lengthOf } from "../bytes/byte-range.ts";
import { sortedSlots } from "../memory/sort-slots.ts";

const HEADER_BYTES = 3;
const FIRST_BYTES = 4_096;
/** With the arrays of the sort, the entries take about twice as much. */
const BYTES_MAX = Math.min(MEMORY_BYTES / 16, 2 ** 29);

/** 1 adds an entry, and -1 removes one that was added. */
export type Change = 1 | -1;

export class CollectedEntries {
  #bytes = Buffer.alloc(0);
  #used = 0;
  #count = 0;

  get isFull(): boolean {
    return this.#used >= BYTES_MAX;
  }

  /** Copies the entry, which must be shorter than `FIRST_BYTES`. */
  push(entry: ByteRange, change: Change): void {
    const at = this.#used;
    const length = lengthOf(entry);
    this.#used += HEADER_BYTES + length;
    this.#count += 1;
    if (this.#used > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.#bytes.length + FIRST_BYTES + HEADER_BYTES);
      this.#bytes.copy(larger);
      this.#bytes = larger;
    }
    this.#bytes[at] = length;
    this.#bytes[at + 1] = length >>> 8;
    this.#bytes[at + 2] = change + 1;
    copyRange(entry, this.#bytes, at + HEADER_BYTES);
  }

  forEachSorted(visit: (entry: ByteRange) => void): void {
    if (this.#count === 0) return;
    const bytes = this.#bytes;
    const offsets = offsetsOf(bytes, this.#count);
    const keyOf = (slot: number): ByteRange => ({
      bytes,
      from: (offsets[slot] ?? 0) + HEADER_BYTES,
      to: offsets[slot + 1] ?? 0,
    });
    const sorted = sortedSlots(0, this.#count, { keyOf });
    let sum = 0;
    for (let at = 0; at < sorted.length; at += 1) {
      const entry = keyOf(sorted[at] ?? 0);
      sum += (bytes[entry.from - 1] ?? 0) - 1;
      if (at + 1 < sorted.length && isEqual(entry, keyOf(sorted[at + 1] ?? 0))) continue;
      if (sum > 0) visit(entry);
      sum = 0;
    }
  }
}

/** Returns where each entry begins, and where the last one ends. */
function offsetsOf(bytes: Buffer, count: number): Int32Array {
  const offsets = new Int32Array(count + 1);
  for (let slot = 0, at = 0; slot < count; slot += 1) {
    at += HEADER_BYTES + (bytes[at] ?? 0) + ((bytes[at + 1] ?? 0) << 8);
    offsets[slot + 1] = at;
  }
  return offsets;
}
