/**
 * The elements of collections with changes that are only tried. They never expire, so the store
 * behind them can count, and find an element by its rank.
 */

import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import { revisionInKey } from "../../3-execution/collections/element-key.ts";
import { WORK } from "../../3-execution/operations/work.ts";
import type { Meter } from "../dry-run/meter.ts";
import { type ChangeNode, findRank, growthOf } from "./change-tree.ts";
import { DraftStore } from "./draft-store.ts";
import { textRangeOf } from "./merged-scan.ts";

/** A record that is so near to the end of its range is found faster by a scan. */
const SCANNED_MAX = 4;

/** The number of the store's records from `start` up to a change. */
interface Counted {
  readonly start: ByteString;
  readonly count: number;
}

export class DraftElements extends DraftStore {
  /** Also over a store in memory, because the meter must count the same with either engine. */
  readonly isUncounted = true;
  readonly #base: RecordStore;
  /** Searches by rank pass the same changes again and again, and an engine counts slowly. */
  #counted: Map<ChangeNode, Counted> | undefined;
  readonly #stateRevision: number;

  /** The store has no collection that was created after `stateRevision`. */
  constructor(base: RecordStore, meter: Meter, stateRevision = Number.POSITIVE_INFINITY) {
    super(base, 0, undefined, meter);
    this.#base = base;
    this.#stateRevision = stateRevision;
  }

  expect(count: number): void {
    this.meter.expect(count);
  }

  chargeFind(): void {
    this.meter.spend(WORK.find);
  }

  override count(range: KeyRange): number {
    this.meter.spend(WORK.rank);
    return this.#base.count(range) + growthOf(this.sumsIn(textRangeOf(range)));
  }

  override nth(range: KeyRange, place: number): StoredRecord | undefined {
    if (place <= SCANNED_MAX) return super.nth(range, place);
    this.meter.spend(WORK.rank);
    const texts = textRangeOf(range);
    const { added, hidden } = this.sumsIn(texts);
    if (added + hidden === 0) return this.#base.nth(range, place);
    const isReverse = range.reverse === true;
    const rank = isReverse ? this.#base.count(range) + added - hidden - 1 - place : place;
    if (rank < 0) return undefined;
    const found = findRank(this.changesIn(texts), texts, rank, (change) =>
      this.#storedBetween(texts.start, change),
    );
    if (typeof found !== "number") return found;
    return this.#base.nth({ start: range.start, end: range.end }, found);
  }

  #storedBetween(start: ByteString, change: ChangeNode): number {
    // An engine need not take an empty range.
    if (change.key === start) return 0;
    this.#counted ??= new Map();
    const known = this.#counted.get(change);
    if (known?.start === start) return known.count;
    const count = this.#base.count({ start: rangeOf(start), end: rangeOf(change.key) });
    this.#counted.set(change, { start, count });
    return count;
  }

  protected override stored(key: ByteRange): StoredRecord | undefined {
    return revisionInKey(key) > this.#stateRevision ? undefined : this.#base.find(key);
  }

  protected override meterChange(key: ByteRange, value: ByteRange | undefined): void {
    this.meter.elementChanged(key, value);
  }

  /** What changes an element also changes the head, so the log checks only that. */
  protected override see(): void {}
}
