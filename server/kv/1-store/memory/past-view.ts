/** The records at an earlier revision, found from the newest version of each key. */

import type { ByteRange } from "../bytes/byte-range.ts";
import {
  countByScan,
  type KeyRange,
  type PassOver,
  type RecordView,
  type StoredRecord,
  type Visit,
} from "../records/record-store.ts";
import { isWithin } from "../records/unchanged.ts";
import type { ItemLog } from "./item-log.ts";
import type { Items } from "./items.ts";
import type { Keys } from "./keys.ts";

/** Examining this many changes takes about a millisecond. */
const CHANGES_COUNTED_MAX = 5_000;

export class PastView implements RecordView {
  readonly revision: number;
  readonly #keys: Keys;
  readonly #items: Items;
  readonly #log: ItemLog;

  constructor(keys: Keys, items: Items, log: ItemLog, revision: number) {
    this.#keys = keys;
    this.#items = items;
    this.revision = revision;
    this.#log = log;
  }

  count(range: KeyRange): number {
    return this.countByChanges(range) ?? countByScan(this, range);
  }

  /**
   * Counts the current keys, minus those created since, plus those deleted since. Returns undefined
   * if there were so many changes that scanning costs less.
   */
  countByChanges(range: KeyRange): number | undefined {
    const seen = new Set<number>();
    let count: number | undefined = this.#keys.count(range);
    let left = CHANGES_COUNTED_MAX;
    this.#log.scanAfter(this.revision, (item) => {
      left -= 1;
      if (left < 0) count = undefined;
      if (count === undefined) return false;
      if (item.isDead || seen.has(item.slot) || !isWithin(item.key, range)) return true;
      seen.add(item.slot);
      if (!this.#items.newestOf(item.slot).isDeletion) count -= 1;
      if (this.#items.previousOf(item)?.isDeletion === false) count += 1;
      return true;
    });
    return count;
  }

  find(key: ByteRange): StoredRecord | undefined {
    const slot = this.#keys.find(key);
    return slot === 0 ? undefined : this.#items.versionAt(slot, this.revision);
  }

  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void {
    this.#keys.scan(range, this.revision, (slot) => {
      const item = this.#items.versionAt(slot, this.revision);
      if (item !== undefined) return visit(item);
      return passOver === undefined || passOver(this.#items.newestOf(slot).key);
    });
  }
}
