/** The overlay for the elements of collections. They never expire, so the base store can count. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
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
import { growthOf, nodesIn } from "./change-tree.ts";
import { DraftStore } from "./draft-store.ts";
import { textRangeOf } from "./merged-scan.ts";

export class DraftElements extends DraftStore {
  /** True even if the base store is in memory: the meter must count the same on every engine. */
  readonly isUncounted = true;
  readonly #base: RecordStore;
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
