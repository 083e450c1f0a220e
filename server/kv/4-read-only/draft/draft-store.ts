/**
 * An overlay of temporary changes above a base store. The base store is never written, and must not
 * change while the overlay is in use.
 *
 * The overlay tracks which records were read, so that the log can repeat the changes on condition
 * that those records are unchanged. An expired record counts as deleted, because the log deletes it
 * before it executes any command.
 */

import type { ClusterTime } from "../../../../raft/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import {
  type ByteRange,
  isWholeDatabase,
  lengthOf,
  pooledRangeOf,
  rangeOf,
} from "../../1-store/bytes/byte-range.ts";
import { PIECE_BYTES } from "../../1-store/pieces/piece-node.ts";
import { PiecedValue } from "../../1-store/pieces/pieced-value.ts";
import { SHORT_KEY_BYTES_MAX, surplusBytesOf } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import {
  countByScan,
  type HeldView,
  type KeyRange,
  type LoadedStore,
  nthByScan,
  type RecordNumbers,
  type RecordStore,
  type RecordView,
  type StoredRecord,
  type ValueIndexes,
  type Visit,
  type Written,
} from "../../1-store/records/record-store.ts";
import { numbersOfWrite, recordBytes } from "../../1-store/records/version.ts";
import { hasDeadlinePassed } from "../../3-execution/collections/due-search.ts";
import { WORK } from "../../3-execution/limits/work.ts";
import type { Meter } from "../dry-run/meter.ts";
import {
  type ChangeNode,
  findRank,
  growthOf,
  type Sums,
  sumsIn,
  type TextRange,
} from "./change-tree.ts";
import { type DraftChange, DraftChanges } from "./draft-changes.ts";
import { CopiedRecord, DraftRecord, PiecedRecord } from "./draft-record.ts";
import { LastKey } from "./last-key.ts";
import { MergedScan, textRangeOf } from "./merged-scan.ts";

/** Called for each record that is added (1) or removed (-1). */
type Count = (record: StoredRecord, sign: 1 | -1) => void;

/** The heap size of the objects for a key that was read, for a changed key, and for a record. */
const SEEN_BYTES = 192;
const CHANGE_BYTES = 192;
const RECORD_BYTES = 80;
/** How often a key that was read is copied on its way through the log as a condition. */
const SEEN_COPIES = 6;

/** Up to this rank, a scan finds a record faster than a search by rank. */
const SCANNED_MAX = 4;

/** The number of records in the base store from `start` up to a change. */
interface Counted {
  readonly start: ByteString;
  readonly count: number;
}

export class DraftStore implements LoadedStore {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly hasPieces: boolean;
  readonly indexes: ValueIndexes | undefined;
  readonly memoryBytes = 0;
  readonly historyBytes = 0;
  size: number;
  recordBytes: number;
  /** The number of changes, including those that were undone. */
  changes = 0;
  /** Whether a range was read. The log can only check that single keys are unchanged. */
  hasReadRanges = false;
  /** Whether an expired record was treated as deleted. One entry may not delete all of them. */
  hasSeenDue = false;
  /** The read set: for each key, its revision in the base store, or 0 if the key is absent. */
  readonly seen = new TextMap<number>();
  /** The approximate memory of `seen`, including the conditions that are made from it. */
  seenBytes = 0;
  #keptSeen = { count: 0, bytes: 0 };
  protected readonly meter: Meter;
  readonly #base: RecordStore;
  readonly #now: ClusterTime;
  readonly #count: Count | undefined;
  readonly #changed = new DraftChanges();
  /** A cache: searches by rank visit the same changes repeatedly, and an engine counts slowly. */
  #counted: Map<ChangeNode, Counted> | undefined;
  #merged: MergedScan | undefined;
  readonly #lastKey: LastKey;
  #lastText: ByteString = "";
  #lastChange: DraftChange | undefined;
  /** The record of the last key in the base store. Only valid if `#isLastSeen`. */
  #lastStored: StoredRecord | undefined;
  #isLastSeen = false;
  #keptSize: number;
  #keptBytes: number;

  constructor(
    base: RecordStore,
    now: ClusterTime,
    count: Count | undefined,
    meter: Meter,
    lastKey = new LastKey(),
  ) {
    this.#lastKey = lastKey;
    this.meter = meter;
    this.#count = count;
    this.#base = base;
    this.indexes = base.indexes;
    this.#now = now;
    this.revision = base.revision;
    this.compactedRevision = base.compactedRevision;
    this.hasPieces = base.hasPieces === true;
    this.size = base.size;
    this.recordBytes = base.recordBytes;
    this.#keptSize = this.size;
    this.#keptBytes = this.recordBytes;
  }

  /** Drops the keys that were first read since `keep`. No remaining step may depend on them. */
  forgetSeen(): void {
    this.#isLastSeen = false;
    let place = 0;
    for (const key of this.seen.keys()) {
      place += 1;
      if (place > this.#keptSeen.count) this.seen.delete(key);
    }
    this.seenBytes = this.#keptSeen.bytes;
  }

  /** Makes all changes so far final: `undo` no longer reverts them. */
  keep(): void {
    this.#changed.keep();
    this.#keptSeen = { count: this.seen.size, bytes: this.seenBytes };
    this.#keptSize = this.size;
    this.#keptBytes = this.recordBytes;
  }

  /** Undoes the changes since `keep`. */
  undo(): void {
    this.#changed.undo();
    // Hidden records are visible again, so the jumps of earlier scans are invalid.
    this.#merged = undefined;
    this.size = this.#keptSize;
    this.recordBytes = this.#keptBytes;
  }

  find(key: ByteRange): StoredRecord | undefined {
    this.meter.spend(WORK.find);
    if (key.to - key.from > SHORT_KEY_BYTES_MAX) this.meterLongKey(key);
    this.#select(key);
    if (this.#lastChange?.isUndone === false) return this.#lastChange.record;
    if (!this.#isLastSeen) {
      const revision = this.seen.size === 0 ? undefined : this.seen.get(this.#lastText);
      this.#lastStored = revision === 0 ? undefined : this.stored(key);
      this.#isLastSeen = true;
      if (revision === undefined) this.see(this.#lastText, this.#lastStored);
    }
    return this.#lastStored;
  }

  /** A key that was read becomes a condition of the effects, so its length is work. */
  protected meterLongKey(key: ByteRange): void {
    this.meter.spendBytes(surplusBytesOf(key));
  }

  protected stored(key: ByteRange): StoredRecord | undefined {
    return this.#alive(this.#base.find(key));
  }

  protected see(key: ByteString, record: StoredRecord | undefined): void {
    this.seen.set(key, record?.revision ?? 0);
    this.seenBytes += SEEN_BYTES + SEEN_COPIES * key.length;
  }

  /** Returns the revision of a key in the base store, or 0 if the key is absent. */
  revisionOf(key: ByteString): number {
    return this.seen.get(key) ?? this.stored(pooledRangeOf(key))?.revision ?? 0;
  }

  hasChanged(key: ByteString): boolean {
    return this.#changed.find(key) !== undefined;
  }

  put(key: ByteRange, value: ByteRange, written: Written): StoredRecord {
    if (value instanceof PiecedValue) return this.#putPieces(key, value, written);
    this.meterChange(key, value);
    return this.write(key, written, (numbers) => new CopiedRecord(key, value, numbers));
  }

  #putPieces(key: ByteRange, { root }: PiecedValue, written: Written): StoredRecord {
    const { editBytes = root.length } = written;
    this.meter.keyChanged(lengthOf(key) + editBytes);
    const { record } = this.#open(key);
    const heldBefore = record === undefined ? 0 : memoryOf(record, valueLengthOf(record));
    const heldBytes = Math.min(heldBefore + 2 * (editBytes + PIECE_BYTES), 2 * root.length);
    return this.write(key, written, (numbers) => new PiecedRecord(key, root, numbers, heldBytes));
  }

  protected write(
    key: ByteRange,
    written: Written,
    recordWith: (numbers: RecordNumbers, key: ByteString) => DraftRecord,
  ): StoredRecord {
    const change = this.#open(key);
    const before = written.isNew === true ? undefined : this.#before(key, change);
    const numbers = numbersOfWrite(before && numbersOfRecord(before), written);
    const record = recordWith(numbers, change.key);
    this.#change(key, change, before, record);
    return record;
  }

  remove(key: ByteRange): void {
    this.meterChange(key, undefined);
    if (this.indexes !== undefined) this.meter.indexChanged(this.indexes.elementsOf(key));
    const change = this.#open(key);
    this.#change(key, change, this.#before(key, change), undefined);
  }

  protected meterChange(key: ByteRange, value: ByteRange | undefined): void {
    if (value === undefined) this.meter.keyChanged(0, surplusBytesOf(key));
    else this.meter.keyChanged(lengthOf(key) + lengthOf(value));
  }

  scan(range: KeyRange, visit: Visit): void {
    this.meter.scan((counting) => this.#scan(range, counting), this.meteringKeys(visit));
  }

  protected meteringKeys(visit: Visit): Visit {
    return (record) => {
      const { key } = record;
      if (key.to - key.from > SHORT_KEY_BYTES_MAX) this.meterLongKey(key);
      return visit(record);
    };
  }

  get unmetered(): Pick<RecordView, "scan"> {
    return { scan: (range, visit) => this.#scan(range, visit) };
  }

  #scan(range: KeyRange, visit: Visit): void {
    this.hasReadRanges = true;
    const visitStored: Visit = (stored) => this.#alive(stored) === undefined || visit(stored);
    if (this.#changed.isEmpty) {
      this.#base.scan(range, visitStored);
      return;
    }
    this.#merged ??= new MergedScan(this.#base, this.#changed);
    this.#merged.scan(range, visitStored, visit);
  }

  count(range: KeyRange): number {
    if (!isWholeDatabase(range)) return countByScan(this, range);
    this.hasReadRanges = true;
    return this.#base.count(range) + growthOf(this.sumsIn(textRangeOf(range)));
  }

  get isRanking(): boolean {
    return this.#base.isRanking === true;
  }

  /** Behind the first few ranks, the expired records of the base store count, too. */
  nth(range: KeyRange, place: number): StoredRecord | undefined {
    if (place <= SCANNED_MAX) return nthByScan(this, range, place);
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
    // An engine may reject an empty range.
    if (change.key === start) return 0;
    this.#counted ??= new Map();
    const known = this.#counted.get(change);
    if (known?.start === start) return known.count;
    const count = this.#base.count({ start: rangeOf(start), end: rangeOf(change.key) });
    this.#counted.set(change, { start, count });
    return count;
  }

  /** A draft does not advance its revision for changes outside the records. */
  advance(): void {}
  compact(): void {}
  trim(): void {}
  close(): void {}

  at(): RecordView {
    return this;
  }

  hold(): HeldView {
    throw new Error("a draft has no history");
  }

  changesAfter(): void {
    throw new Error("a draft has no history");
  }

  versionsOf(): void {
    throw new Error("a draft has no history");
  }

  isUnchanged(range: KeyRange, revision: number, left: { keys: number }): boolean | "unknown" {
    this.meter.spend(WORK.watched);
    const { added, hidden } = this.sumsIn(textRangeOf(range));
    return added + hidden === 0 && this.#base.isUnchanged(range, revision, left);
  }

  revisionBefore(): number {
    return this.revision;
  }

  batch(work: () => void): void {
    work();
  }

  beside(): LoadedStore {
    throw new Error("a draft begins with the records of another store");
  }

  load(): StoredRecord {
    throw new Error("a draft begins with the records of another store");
  }

  begin(): void {
    throw new Error("a draft begins with the records of another store");
  }

  replay(): void {
    throw new Error("a draft begins with the records of another store");
  }

  protected isDue(record: StoredRecord, now: ClusterTime): boolean {
    return hasDeadlinePassed(record, now);
  }

  #alive(record: StoredRecord | undefined): StoredRecord | undefined {
    if (record === undefined) return undefined;
    const isDue = this.isDue(record, this.#now);
    this.hasSeenDue ||= isDue;
    return isDue ? undefined : record;
  }

  /**
   * Returns the record that a write replaces, without adding the key to `seen`: an unconditional
   * write does not depend on the previous record.
   */
  #before(key: ByteRange, change: DraftChange): StoredRecord | undefined {
    if (!change.isUndone) return change.record;
    return this.#isLastSeen ? this.#lastStored : this.stored(key);
  }

  #select(key: ByteRange): void {
    const text = this.#lastKey.textOf(key);
    if (text === this.#lastText) return;
    this.#lastText = text;
    this.#lastChange = this.#changed.known(text);
    this.#isLastSeen = false;
  }

  #open(key: ByteRange): DraftChange {
    this.#select(key);
    this.#lastChange ??= this.#changed.add(this.#lastText);
    return this.#lastChange;
  }

  expectRemoved(nameBytes: number): void {
    this.meter.expectHeld(2 * nameBytes);
  }

  #change(
    key: ByteRange,
    change: DraftChange,
    before: StoredRecord | undefined,
    record: DraftRecord | undefined,
  ): void {
    const keyBytes = change.isUndone ? CHANGE_BYTES + change.key.length : 0;
    // A command collects the names that it removes, and the store keeps each deletion for a while.
    const removedBytes = change.isUndone && record === undefined ? 2 * change.key.length : 0;
    const length = record === undefined ? 0 : lengthOf(key) + record.valueLength;
    const lengthBefore = before === undefined ? 0 : lengthOf(key) + valueLengthOf(before);
    const freedBytes = memoryOf(change.record, lengthBefore);
    this.meter.hold(keyBytes + removedBytes + memoryOf(record, length) - freedBytes);
    const added = (record === undefined ? 0 : 1) - (before === undefined ? 0 : 1);
    this.size += added;
    this.recordBytes += added * recordBytes(0, 0) + length - lengthBefore;
    if (before !== undefined) this.#count?.(before, -1);
    if (record !== undefined) this.#count?.(record, 1);
    this.#changed.set(change, record, change.isUndone ? before !== undefined : change.isHiding);
    this.changes += 1;
  }

  protected changesIn(range: TextRange): ChangeNode | undefined {
    return this.#changed.treeFor(range);
  }

  protected sumsIn(range: TextRange): Sums {
    return sumsIn(this.changesIn(range), range);
  }
}

function valueLengthOf(record: StoredRecord): number {
  return record instanceof DraftRecord ? record.valueLength : lengthOf(record.valueBytes);
}

function numbersOfRecord({ revision, createRevision, version }: StoredRecord) {
  return { revision, createRevision, version, isDeletion: false };
}

/** The bytes count twice: the draft has one copy, and the store will get another. */
function memoryOf(record: StoredRecord | undefined, length: number): number {
  if (record instanceof PiecedRecord) return record.heldBytes;
  return record === undefined ? 0 : RECORD_BYTES + 2 * length;
}
