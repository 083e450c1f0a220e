/**
 * The elements of collections with changes that are only tried. They never expire, so the store
 * behind them can count, and find an element by its rank.
 */
import { rangeFrom } from "../collections/element-key.ts";
import type { KeyRange, RecordStore, StoredRecord } from "../store/record-store.ts";
import { compareIn, growthBy } from "./draft-changes.ts";
import { DraftStore } from "./draft-store.ts";

export class DraftElements extends DraftStore {
  readonly #base: RecordStore;

  constructor(base: RecordStore) {
    super(base, 0);
    this.#base = base;
  }

  override count(range: KeyRange): number {
    return this.#base.count(range) + growthBy(this.changedIn(range));
  }

  /** The store behind finds a record shortly before the wanted one, and a scan does the rest. */
  override nth(range: KeyRange, place: number): StoredRecord | undefined {
    const changes = this.changedIn(range);
    if (changes.length === 0) return this.#base.nth(range, place);
    if (place <= changes.length) return super.nth(range, place);
    // Each change moves a record by one place at most.
    const nearPlace = place - changes.length;
    const near = this.#base.nth(range, nearPlace);
    if (near === undefined) return undefined;
    const before = changes.filter(({ key }) => compareIn(range, key, near.key) < 0);
    return super.nth(rangeFrom(range, near.key), place - nearPlace - growthBy(before));
  }

  /** What changes an element also changes the head, so the log checks only that. */
  protected override see(): void {}
}
