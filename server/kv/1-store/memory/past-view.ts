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
import type { Items } from "./items.ts";
import type { Keys } from "./keys.ts";

/** Returns undefined if scanning costs less. */
type CountAt = (range: KeyRange, revision: number) => number | undefined;

export class PastView implements RecordView {
  readonly revision: number;
  readonly #keys: Keys;
  readonly #items: Items;
  readonly #count: CountAt;

  constructor(keys: Keys, items: Items, revision: number, count: CountAt) {
    this.#keys = keys;
    this.#items = items;
    this.revision = revision;
    this.#count = count;
  }

  count(range: KeyRange): number {
    return this.#count(range, this.revision) ?? countByScan(this, range);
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
