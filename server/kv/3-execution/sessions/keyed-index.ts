/**
 * Data derived from the keyed answers, which is not in snapshots: which answer expires next, and
 * how many bytes each source uses.
 */

import type { EndingRecords, StoredRecord } from "../../1-store/records/record-store.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import { Deadlines } from "../expiry/deadlines.ts";

export class KeyedIndex implements EndingRecords {
  readonly deadlines = new Deadlines();
  readonly #heldBySource = new Map<number, number>();

  heldBy(source: number): number {
    return this.#heldBySource.get(source) ?? 0;
  }

  add(answer: StoredRecord): void {
    this.deadlines.add(answer);
    this.#hold(answer, 1);
  }

  remove(answer: StoredRecord): void {
    this.deadlines.remove(answer);
    this.#hold(answer, -1);
  }

  /** The records of answers store their source in the field `principal`. */
  #hold({ principal: source, key, valueBytes }: StoredRecord, sign: 1 | -1): void {
    const bytes = recordBytes(key.to - key.from, valueBytes.to - valueBytes.from);
    const held = this.heldBy(source) + sign * bytes;
    if (held === 0) this.#heldBySource.delete(source);
    else this.#heldBySource.set(source, held);
  }
}
