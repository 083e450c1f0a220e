/** The keys that a draft has changed, in their order, with what is needed to undo that. */
import { assert } from "../../../raft/index.ts";
import { type ByteRange, compareRanges, isEqual } from "../store/byte-range.ts";
import type { KeyRange, StoredRecord } from "../store/record-store.ts";

export interface DraftChange {
  readonly key: ByteRange;
  /** Undefined if the key is deleted. */
  readonly record: StoredRecord | undefined;
  /** Whether the store behind the draft has a record. */
  readonly wasThere: boolean;
}

interface Former {
  readonly key: ByteRange;
  readonly change: DraftChange | undefined;
}

export class DraftChanges {
  /** Scripts read ranges between their writes, so the order is kept all the time. */
  #sorted: DraftChange[] = [];
  #former: Former[] = [];

  find(key: ByteRange): DraftChange | undefined {
    return this.#at(this.#countBefore(key), key);
  }

  /** The change keeps its key, which must not be a part of another buffer that is reused. */
  set(change: DraftChange): void {
    const { key } = change;
    const index = this.#countBefore(key);
    const former = this.#at(index, key);
    this.#former.push({ key, change: former });
    if (former === undefined) this.#sorted.splice(index, 0, change);
    else this.#sorted[index] = change;
  }

  /** Returns those of a range, in its order. */
  within({ start, end, reverse }: KeyRange): readonly DraftChange[] {
    const last = end === undefined ? undefined : this.#countBefore(end);
    const found = this.#sorted.slice(this.#countBefore(start), last);
    return reverse === true ? found.reverse() : found;
  }

  /** Makes all changes until now final. */
  keep(): void {
    this.#former = [];
  }

  /** Undoes the changes since `keep`. */
  undo(): void {
    // They are removed in one pass, since a script that wrote too much has very many.
    const added = new Set<number>();
    for (const { key, change } of this.#former.reverse()) {
      const index = this.#countBefore(key);
      if (change === undefined) added.add(index);
      else this.#sorted[index] = change;
    }
    if (added.size > 0) this.#sorted = this.#sorted.filter((_, index) => !added.has(index));
    this.#former = [];
  }

  #at(index: number, key: ByteRange): DraftChange | undefined {
    const change = this.#sorted[index];
    return change !== undefined && isEqual(change.key, key) ? change : undefined;
  }

  #countBefore(key: ByteRange): number {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const change = this.#sorted[middle];
      assert(change !== undefined, "an index within the changes");
      if (compareRanges(change.key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns how many more records there are with these changes. */
export function growthBy(changes: readonly DraftChange[]): number {
  let growth = 0;
  for (const { record, wasThere } of changes) {
    growth += (record === undefined ? 0 : 1) - (wasThere ? 1 : 0);
  }
  return growth;
}

/** Compares in the order in which a range is visited: negative if `a` comes first. */
export function compareIn({ reverse }: KeyRange, a: ByteRange, b: ByteRange): number {
  return reverse === true ? compareRanges(b, a) : compareRanges(a, b);
}
