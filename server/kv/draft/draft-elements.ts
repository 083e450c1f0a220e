/**
 * The elements of collections with changes that are only tried. They never expire, so the store
 * behind them can count, and find an element by its rank. Reads skip the elements that the draft
 * has removed at either end, or a thousand pops would cost half a million visits.
 */
import { keyBehind, rangeFrom } from "../collections/element-key.ts";
import { type ByteRange, compareRanges, textOf } from "../store/byte-range.ts";
import type { KeyRange, RecordStore, StoredRecord, Visit } from "../store/record-store.ts";
import { growthBy } from "./draft-changes.ts";
import { DraftStore } from "./draft-store.ts";

/** A search by rank takes ten counts among a thousand changes, which are slow in an engine. */
const GUESSES_MAX = 4;

export class DraftElements extends DraftStore {
  readonly #base: RecordStore;
  /** For each bound at which scans began: up to this key, the draft has changed every record. */
  readonly #changedUpTo = new Map<string, ByteRange>();

  constructor(base: RecordStore) {
    super(base, 0);
    this.#base = base;
  }

  override undo(): void {
    super.undo();
    this.#changedUpTo.clear();
  }

  override count(range: KeyRange): number {
    return this.#base.count(range) + growthBy(this.changedIn(range));
  }

  override scan(range: KeyRange, visit: Visit): void {
    const key = this.changes === 0 ? undefined : this.#lastChangedAtFront(range);
    if (key === undefined) {
      super.scan(range, visit);
      return;
    }
    for (const { record } of this.changedIn(rangeBefore(range, key))) {
      if (record !== undefined && !visit(record)) return;
    }
    super.scan(rangeFrom(range, key), visit);
  }

  /** Corrects the rank in the store by the changes before its record, until these stay the same. */
  override nth(range: KeyRange, place: number): StoredRecord | undefined {
    if (place === 0) return super.nth(range, place);
    for (let [left, growth] = [GUESSES_MAX, 0]; left > 0 && growth <= place; left -= 1) {
      const stored = this.#base.nth(range, place - growth);
      if (stored === undefined) break;
      const change = this.changeOf(stored.key);
      const record = change === undefined ? stored : change.record;
      const before = growthBy(this.changedIn(rangeBefore(range, stored.key)));
      if (before === growth && record !== undefined) return record;
      growth = record === undefined ? before - 1 : before;
    }
    return this.#nthBySearch(range, place);
  }

  /** Looks for the last change before the wanted record, behind which the store can count alone. */
  #nthBySearch(range: KeyRange, place: number): StoredRecord | undefined {
    const changes = this.changedIn(range);
    let [low, high, growth] = [0, changes.length, 0];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const change = changes[middle];
      if (change === undefined) break;
      const grown = growth + growthBy(changes.slice(low, middle));
      const before = rangeBefore(range, change.key);
      // An engine need not take an empty range.
      const rank = (isWithin(before, before.start) ? this.#base.count(before) : 0) + grown;
      if (rank === place && change.record !== undefined) return change.record;
      if (rank > place) high = middle;
      else [low, growth] = [middle + 1, grown + growthBy([change])];
    }
    return this.#base.nth(range, place - growth);
  }

  /** What changes an element also changes the head, so the log checks only that. */
  protected override see(): void {}

  /** Undefined if the first record that the store behind has in the range is unchanged. */
  #lastChangedAtFront(range: KeyRange): ByteRange | undefined {
    const { start, end, reverse } = range;
    const side = reverse === true ? `<${end && textOf(end)}` : `>${textOf(start)}`;
    const known = this.#changedUpTo.get(side);
    let last = known !== undefined && isWithin(range, known) ? known : undefined;
    this.#base.scan(last === undefined ? range : rangeFrom(range, last), ({ key }) => {
      const change = this.changeOf(key);
      last = change?.key ?? last;
      return change !== undefined;
    });
    if (last !== undefined) this.#changedUpTo.set(side, last);
    return last;
  }
}

/** The part of a range that is visited before a key. */
function rangeBefore(range: KeyRange, key: ByteRange): KeyRange {
  return range.reverse === true ? { ...range, start: keyBehind(key) } : { ...range, end: key };
}

function isWithin({ start, end }: KeyRange, key: ByteRange): boolean {
  return compareRanges(start, key) <= 0 && (end === undefined || compareRanges(key, end) < 0);
}
