/**
 * Shows the past without the values that were dropped: the large ones that were overwritten or
 * deleted up to the dropped revision. The rule depends on the log alone, so all replicas refuse the
 * same readers, whenever their stores free the pieces.
 */
import { type ByteRange, lengthOf, textOf } from "../bytes/byte-range.ts";
import { droppedValue } from "../pieces/pieced-value.ts";
import { isLarge } from "./large-value.ts";
import type { KvRecord } from "./record.ts";
import {
  type HeldView,
  type RecordChange,
  type RecordView,
  type StoredRecord,
  type VisitChange,
  withoutValue,
} from "./record-store.ts";

export class DroppedValues {
  /** The records at the dropped revision. */
  readonly #kept: RecordView;

  constructor(kept: RecordView) {
    this.#kept = kept;
  }

  view(past: RecordView): RecordView {
    return {
      revision: past.revision,
      count: (range) => past.count(range),
      countByChanges: (range) => past.countByChanges?.(range),
      find: (key) => {
        const record = past.find(key);
        return record && this.#shown(record);
      },
      scan: (range, visit, passOver) =>
        past.scan(range, (record) => visit(this.#shown(record)), passOver),
    };
  }

  heldView(past: HeldView): Omit<HeldView, "release"> {
    return {
      ...this.view(past),
      changesBetween: (after, last, visit, scope) =>
        past.changesBetween(
          after,
          last,
          (one, isFinal) => visit(this.#change(one), isFinal),
          scope,
        ),
    };
  }

  visitor(visit: VisitChange): VisitChange {
    return (change) => visit(this.#change(change));
  }

  #change(change: RecordChange): RecordChange {
    if (change.revision > this.#kept.revision) return change;
    const previous = change.previous && this.#shown(change.previous);
    if (change.kind === "delete") return { ...change, previous };
    return { ...change, previous, record: this.#shown(change.record) };
  }

  #shown(record: StoredRecord): StoredRecord {
    const { revision, valueBytes } = record;
    if (revision >= this.#kept.revision || !isLarge(valueBytes)) return record;
    const { key } = record;
    if (this.#kept.find(key)?.revision === revision) return record;
    return droppedRecord(key, withoutValue(record).record, lengthOf(valueBytes));
  }
}

function droppedRecord(key: ByteRange, numbers: KvRecord, length: number): StoredRecord {
  const record: KvRecord = { ...numbers, isDropped: true };
  return {
    ...record,
    key,
    valueBytes: droppedValue(length),
    copy: () => record,
    copyWithKey: () => ({ key: textOf(key), record }),
  };
}
