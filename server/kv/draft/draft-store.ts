/**
 * Records with changes that are only tried. The store behind them stays as it is, and must not
 * change while this one is in use.
 *
 * It notes which records were looked at, so that the log can do the same again only if they are
 * still the same. A record that is due counts as deleted: the log deletes it before anything else.
 */
import type { ClusterTime } from "../../../raft/index.ts";
import { type ByteRange, rangeOf, textOf } from "../store/byte-range.ts";
import type { ByteString } from "../store/record.ts";
import {
  countByScan,
  type HeldView,
  type KeyRange,
  type LoadedStore,
  nthByScan,
  type RecordStore,
  type RecordView,
  type StoredRecord,
  type Visit,
  type Written,
} from "../store/record-store.ts";
import { numbersOfWrite, recordBytes } from "../store/version.ts";
import { DraftRecord } from "./draft-record.ts";

/** What a key had before a change, to undo it. */
interface Former {
  readonly key: ByteString;
  /** Whether the key was changed before. */
  readonly wasChanged: boolean;
  readonly record: StoredRecord | undefined;
}

export class DraftStore implements LoadedStore {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly memoryBytes = 0;
  readonly historyBytes = 0;
  size: number;
  recordBytes: number;
  /** The number of changes, including those that were undone. */
  changes = 0;
  /** Whether more was read than single keys, so that nothing says whether it is still the same. */
  hasReadRanges = false;
  /** The revisions of the records that were looked at, before any change; 0 without a record. */
  readonly seen = new Map<ByteString, number>();
  readonly #base: RecordStore;
  readonly #now: ClusterTime;
  readonly #changed = new Map<ByteString, StoredRecord | undefined>();
  #former: Former[] = [];
  #keptSize: number;
  #keptBytes: number;

  constructor(base: RecordStore, now: ClusterTime) {
    this.#base = base;
    this.#now = now;
    this.revision = base.revision;
    this.compactedRevision = base.compactedRevision;
    this.size = base.size;
    this.recordBytes = base.recordBytes;
    this.#keptSize = this.size;
    this.#keptBytes = this.recordBytes;
  }

  /** Makes all changes until now final. */
  keep(): void {
    this.#former = [];
    this.#keptSize = this.size;
    this.#keptBytes = this.recordBytes;
  }

  /** Undoes the changes since `keep`. */
  undo(): void {
    for (const { key, wasChanged, record } of this.#former.reverse()) {
      if (wasChanged) this.#changed.set(key, record);
      else this.#changed.delete(key);
    }
    this.#former = [];
    this.size = this.#keptSize;
    this.recordBytes = this.#keptBytes;
  }

  find(key: ByteRange): StoredRecord | undefined {
    const name = textOf(key);
    const changed = this.#changed.get(name);
    if (changed !== undefined || this.#changed.has(name)) return changed;
    const found = this.#alive(this.#base.find(key));
    this.seen.set(name, found?.revision ?? 0);
    return found;
  }

  /** The revision of a record before any change; 0 without one. */
  revisionOf(key: ByteString): number {
    return this.seen.get(key) ?? this.#alive(this.#base.find(rangeOf(key)))?.revision ?? 0;
  }

  hasChanged(key: ByteString): boolean {
    return this.#changed.has(key);
  }

  put(key: ByteRange, value: ByteRange, written: Written): StoredRecord {
    const before = this.#before(key);
    const numbers = numbersOfWrite(before && numbersOfRecord(before), written);
    const record = new DraftRecord(key, value, numbers);
    this.#change(textOf(key), before, record);
    return record;
  }

  remove(key: ByteRange): void {
    this.#change(textOf(key), this.#before(key), undefined);
  }

  scan(range: KeyRange, visit: Visit): void {
    this.hasReadRanges = true;
    const own = this.changedIn(range);
    const isBefore = (a: ByteString, b: ByteString): boolean =>
      range.reverse === true ? a > b : a < b;
    let at = 0;
    let isOver = false;
    /** Visits the changed records before this key, or all of them. */
    const visitOwn = (end: ByteString | undefined): boolean => {
      for (; at < own.length; at += 1) {
        const [key, record] = own[at] ?? ["", undefined];
        if (end !== undefined && !isBefore(key, end)) return true;
        if (record !== undefined && !visit(record)) return false;
      }
      return true;
    };
    this.#base.scan(range, (record) => {
      const key = textOf(record.key);
      isOver = !visitOwn(key);
      if (!isOver && !this.#changed.has(key) && this.#alive(record) !== undefined) {
        isOver = !visit(record);
      }
      return !isOver;
    });
    if (!isOver) visitOwn(undefined);
  }

  count(range: KeyRange): number {
    return countByScan(this, range);
  }

  nth(range: KeyRange, place: number): StoredRecord | undefined {
    return nthByScan(this, range, place);
  }

  /** Changes beside the records have no revision of their own here. */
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
    return this.changedIn(range).length === 0 && this.#base.isUnchanged(range, revision, left);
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

  #alive(record: StoredRecord | undefined): StoredRecord | undefined {
    if (record === undefined) return undefined;
    const isDue = record.expiresAt !== 0 && record.expiresAt <= this.#now;
    return isDue ? undefined : record;
  }

  /** Does not count as a look: an unconditional write does not depend on the previous record. */
  #before(key: ByteRange): StoredRecord | undefined {
    const name = textOf(key);
    return this.#changed.has(name) ? this.#changed.get(name) : this.#alive(this.#base.find(key));
  }

  #change(key: ByteString, before: StoredRecord | undefined, after: StoredRecord | undefined) {
    const wasChanged = this.#changed.has(key);
    this.#former.push({ key, wasChanged, record: wasChanged ? before : undefined });
    this.size += (after === undefined ? 0 : 1) - (before === undefined ? 0 : 1);
    this.recordBytes += bytesOf(after) - bytesOf(before);
    this.#changed.set(key, after);
    this.changes += 1;
  }

  /** The changed keys of a range, in its order. */
  changedIn({ start, end, reverse }: KeyRange): [ByteString, StoredRecord | undefined][] {
    const first = textOf(start);
    const last = end === undefined ? undefined : textOf(end);
    const found: [ByteString, StoredRecord | undefined][] = [];
    // Scripts come here for most commands, with thousands of changes, so those are not copied.
    for (const key of this.#changed.keys()) {
      if (key >= first && (last === undefined || key < last)) {
        found.push([key, this.#changed.get(key)]);
      }
    }
    const sign = reverse === true ? -1 : 1;
    return found.sort(([a], [b]) => (a < b ? -sign : sign));
  }
}

function numbersOfRecord({ revision, createRevision, version }: StoredRecord) {
  return { revision, createRevision, version, isDeletion: false };
}

function bytesOf(record: StoredRecord | undefined): number {
  if (record === undefined) return 0;
  const { key, valueBytes } = record;
  return recordBytes(key.to - key.from, valueBytes.to - valueBytes.from);
}
