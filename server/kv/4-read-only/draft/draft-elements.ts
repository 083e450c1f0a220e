/**
 * The overlay for the elements of collections. Elements never expire, so counts and searches by
 * rank can be delegated to the base store.
 */

import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type {
  KeyRange,
  RecordStore,
  StoredRecord,
  Visit,
} from "../../1-store/records/record-store.ts";
import type { Collections } from "../../3-execution/collections/collections.ts";
import {
  type GroupChanges,
  type GroupPlace,
  rangeOfGroup,
  withChanges,
} from "../../3-execution/collections/name-groups.ts";
import { revisionInKey } from "../../3-execution/formats/element-key.ts";
import { WORK } from "../../3-execution/limits/work.ts";
import type { Meter } from "../dry-run/meter.ts";
import { type ChangeNode, findRank, growthOf, nodesIn } from "./change-tree.ts";
import { DraftStore } from "./draft-store.ts";
import { textRangeOf } from "./merged-scan.ts";

/** Up to this rank, a scan finds a record faster than a search by rank. */
const SCANNED_MAX = 4;

/** The number of records in the base store from `start` up to a change. */
interface Counted {
  readonly start: ByteString;
  readonly count: number;
}

export class DraftElements extends DraftStore {
  /** True even if the base store is in memory: the meter must count the same on every engine. */
  readonly isUncounted = true;
  readonly #base: RecordStore;
  /** A cache: searches by rank visit the same changes repeatedly, and an engine counts slowly. */
  #counted: Map<ChangeNode, Counted> | undefined;
  readonly #stateRevision: number;

  /** The base store has no collection that was created after `stateRevision`. */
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

  /**
   * The meter must not depend on whether this node has kept the order. It counts one visit for each
   * member, so that a group whose first sort would stall the node makes the command long work.
   */
  orderOf(group: GroupPlace, base: Pick<Collections, "orderOf">): readonly string[] {
    const range = rangeOfGroup(group.start);
    this.meter.spend(this.count(range));
    const texts = textRangeOf(range);
    const changes: GroupChanges = new Map();
    for (const { key, record, isHiding } of nodesIn(this.changesIn(texts), texts)) {
      const exists = record !== undefined;
      if (exists !== isHiding) changes.set(key.slice(group.start.length), exists);
    }
    return withChanges(this, group, base.orderOf(group), changes);
  }

  #storedBetween(start: ByteString, change: ChangeNode): number {
    // An engine may reject an empty range.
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

  /** Every change of an element also changes the head, so the log only checks the head. */
  protected override see(): void {}

  /** The keys of elements could be long at earlier levels, which counted no work for that. */
  protected override meterLongKey(): void {}

  protected override meteringKeys(visit: Visit): Visit {
    return visit;
  }
}
