/**
 * The records of all databases, with a store for each database that was ever written.
 *
 * - The store of database 0 keeps the revision for all databases. The other stores catch up when
 *   they compact.
 * - Sizes are those of all databases together.
 * - Changes are those of database 0 unless another one is asked for, so a watch sees only one
 *   database.
 * - Large values are cut into pieces here, and dropped ones are hidden, for all stores alike.
 * - Indexes learn of each put and removal here, but not of the records that a snapshot loads.
 */

import { type ByteRange, isWholeDatabase, rangeIn } from "../bytes/byte-range.ts";
import { addLanes, inDatabase, type Lanes, type Summing } from "../hashes/hash-sum.ts";
import type { ImageParts, StoreImages } from "../image/image-parts.ts";
import { inPieces } from "../pieces/pieced-value.ts";
import { DATABASE_COUNT } from "./database.ts";
import { changeIn, DatabaseView, namesOf, recordIn } from "./database-view.ts";
import { DroppedValues } from "./dropped-values.ts";
import { Holds } from "./holds.ts";
import { LARGE_VALUE_BYTES } from "./large-value.ts";
import type {
  ChangeScope,
  EndingRecords,
  HeldView,
  KeyRange,
  KeysLeft,
  LoadedStore,
  RecordNumbers,
  RecordView,
  Removal,
  ReplacedSizes,
  StoredRecord,
  ValueIndexes,
  VisitChange,
  VisitHeldChange,
  Written,
} from "./record-store.ts";

/** The stores of the databases from 1 on. */
export interface OtherStores {
  /** Whether an engine has the store from an earlier process. */
  exists(database: number): boolean;
  open(database: number): LoadedStore;
}

export class DatabaseStore extends DatabaseView<LoadedStore> implements LoadedStore {
  hasPieces = false;
  entryData: Uint8Array | undefined;
  droppedRevision = 0;
  indexes: ValueIndexes | undefined;
  readonly #source: OtherStores;
  readonly #others: LoadedStore[] = [];
  /** For each held view, the revision after which replaced values are still readable in it. */
  readonly #valueHolds = new Holds();
  #isFilling = false;

  constructor(zero: LoadedStore, source: OtherStores) {
    super([zero]);
    this.#source = source;
    for (let database = 1; database < DATABASE_COUNT; database += 1) {
      if (source.exists(database)) this.storeOf(database);
    }
  }

  /**
   * Opens the store if it is needed for the first time. The keys in that store have no database
   * number.
   */
  storeOf(database: number): LoadedStore {
    const known = this.views[database];
    if (known !== undefined) return known;
    const store = this.#source.open(database);
    compactTo(store, this.compactedRevision);
    store.setFilling?.(this.#isFilling);
    this.views[database] = store;
    this.#others.push(store);
    return store;
  }

  get size(): number {
    let { size } = this.zero;
    for (const store of this.#others) size += store.size;
    return size;
  }

  get databaseCount(): number {
    return 1 + this.#others.length;
  }

  get recordBytes(): number {
    return this.#others.reduce((sum, store) => sum + store.recordBytes, this.zero.recordBytes);
  }

  get memoryBytes(): number {
    return this.#others.reduce((sum, store) => sum + store.memoryBytes, this.zero.memoryBytes);
  }

  get historyBytes(): number {
    return this.#others.reduce((sum, store) => sum + store.historyBytes, this.zero.historyBytes);
  }

  /** Divides the bytes among the stores like `revisionBefore`. */
  get replacedPieces(): ReplacedSizes {
    const all = this.views.flatMap((store) => store?.replacedPieces ?? []);
    const total = all.reduce((sum, sizes) => sum + sizes.total, 0);
    const revisionBefore = (bytes: number, last: number): number =>
      all.reduce((most, sizes) => {
        const share = (bytes * sizes.total) / Math.max(1, total);
        return Math.max(most, sizes.revisionBefore(share, last));
      }, 0);
    return { total, revisionBefore };
  }

  get compactedRevision(): number {
    return this.zero.compactedRevision;
  }

  /** Uses the size of the store for a whole database, which an engine would otherwise scan. */
  override count(range: KeyRange): number {
    if (!isWholeDatabase(range)) return super.count(range);
    return this.views[range.start.database ?? 0]?.size ?? 0;
  }

  nth(range: KeyRange, place: number): StoredRecord | undefined {
    const { database = 0 } = range.start;
    const record = this.views[database]?.nth(namesOf(range), place);
    return record && recordIn(database, record);
  }

  put(key: ByteRange, given: ByteRange, written: Written): StoredRecord {
    if (written.isTouch !== true) this.indexes?.beforePut(key, given, written.type);
    const isCut = this.hasPieces && given.to - given.from > LARGE_VALUE_BYTES;
    const value = isCut ? inPieces(given, this.entryData) : given;
    const { database } = key;
    if (database === undefined) return this.zero.put(key, value, written);
    this.advance(written.revision);
    return recordIn(database, this.storeOf(database).put(rangeIn(0, key), value, written));
  }

  remove(key: ByteRange, revision: number, by?: Removal): void {
    this.indexes?.beforeRemove(key);
    this.advance(revision);
    this.storeOf(key.database ?? 0).remove(rangeIn(0, key), revision, by);
  }

  advance(revision: number): void {
    this.zero.advance(revision);
  }

  at(revision: number): RecordView {
    const past = this.#at(revision);
    return this.#droppedAfter(revision)?.view(past) ?? past;
  }

  #at(revision: number): RecordView {
    const others = this.views.slice(1).map((store) => store?.at(revision));
    return new DatabaseView([this.zero.at(revision), ...others]);
  }

  /** Returns undefined if no value that was replaced after this revision is dropped. */
  #droppedAfter(revision: number): DroppedValues | undefined {
    if (revision >= this.droppedRevision) return undefined;
    return new DroppedValues(this.#at(this.droppedRevision));
  }

  /** Values that are dropped later stay readable in the view. */
  hold(revision: number): HeldView {
    const past = this.#hold(revision);
    if (revision >= this.droppedRevision) return past;
    const kept = this.#hold(this.droppedRevision);
    const release = (): void => {
      past.release();
      kept.release();
    };
    return { ...new DroppedValues(kept).heldView(past), release };
  }

  #hold(revision: number): HeldView {
    const valuesAfter = Math.max(revision, this.droppedRevision);
    this.#valueHolds.add(valuesAfter);
    const others = this.views.slice(1).map((store) => store?.hold(revision));
    return new HeldDatabases([this.zero.hold(revision), ...others], () =>
      this.#valueHolds.remove(valuesAfter),
    );
  }

  changesAfter(revision: number, visit: VisitChange, scope: ChangeScope = {}): void {
    const { database = 0 } = scope;
    const shown = this.#droppedAfter(revision)?.visitor(visit) ?? visit;
    this.views[database]?.changesAfter(revision, visitIn(database, shown), scope);
  }

  versionsOf(key: ByteRange, revision: number, visit: VisitChange): void {
    const { database = 0 } = key;
    const shown = this.#droppedAfter(this.compactedRevision)?.visitor(visit) ?? visit;
    this.views[database]?.versionsOf(rangeIn(0, key), revision, visitIn(database, shown));
  }

  isUnchanged(range: KeyRange, revision: number, left: KeysLeft): boolean | "unknown" {
    const store = this.views[range.start.database ?? 0];
    return store?.isUnchanged(namesOf(range), revision, left) ?? true;
  }

  /** Divides `bytes` among the stores in proportion to the size of their histories. */
  revisionBefore(bytes: number): number {
    if (this.#others.length === 0) return this.zero.revisionBefore(bytes);
    const part = bytes / Math.max(1, this.historyBytes);
    const stores = [this.zero, ...this.#others].filter(({ historyBytes }) => historyBytes > 0);
    return Math.max(0, ...stores.map((store) => store.revisionBefore(store.historyBytes * part)));
  }

  compact(revision: number): void {
    this.zero.compact(revision);
    for (const store of this.#others) compactTo(store, revision);
  }

  trim(versionsMax: number): void {
    const freed = this.droppedRevision && Math.min(this.droppedRevision, this.#valueHolds.oldest);
    this.zero.trim(versionsMax, freed);
    for (const store of this.#others) store.trim(versionsMax, freed);
  }

  get isRanking(): boolean {
    return this.views.some((store) => store?.isRanking === true);
  }

  tick(): void {
    for (const store of this.views) store?.tick?.();
  }

  batch(work: () => void): void {
    this.zero.batch(work);
  }

  /** A snapshot fills the other databases through `storeOf`. */
  load(key: ByteRange, value: ByteRange, numbers: RecordNumbers): StoredRecord {
    return this.zero.load(key, value, numbers);
  }

  setFilling(isFilling: boolean): void {
    this.#isFilling = isFilling;
    for (const store of this.views) store?.setFilling?.(isFilling);
  }

  begin(revision: number): void {
    this.zero.begin(revision);
  }

  replay(key: ByteRange, value: ByteRange, numbers: RecordNumbers): void {
    this.zero.replay(key, value, numbers);
  }

  noteNumbers(): Lanes | undefined {
    const [zero, ...others] = this.views.map((store, database) => {
      const lanes = store?.noteNumbers?.();
      return lanes && { a: inDatabase(database, lanes.a), b: inDatabase(database, lanes.b) };
    });
    return zero && others.reduce<Lanes>(addLanes, zero);
  }

  images(): StoreImages<ImageParts> | undefined {
    return this.zero.images?.();
  }

  beside(place: number, sum: Summing, ends: EndingRecords, isOfPresent?: boolean): LoadedStore {
    return this.zero.beside(place, sum, ends, isOfPresent);
  }

  close(): void {
    for (const store of this.views) store?.close();
  }
}

class HeldDatabases extends DatabaseView<HeldView> implements HeldView {
  readonly #onRelease: () => void;

  constructor(views: readonly [HeldView, ...(HeldView | undefined)[]], onRelease: () => void) {
    super(views);
    this.#onRelease = onRelease;
  }

  changesBetween(
    after: number,
    last: number,
    visit: VisitHeldChange,
    scope: ChangeScope = {},
  ): void {
    const { database = 0 } = scope;
    const visitChange: VisitHeldChange = (change, isFinal) =>
      visit(changeIn(database, change), isFinal);
    this.views[database]?.changesBetween(after, last, database === 0 ? visit : visitChange, scope);
  }

  release(): void {
    for (const view of this.views) view?.release();
    this.#onRelease();
  }
}

function visitIn(database: number, visit: VisitChange): VisitChange {
  return database === 0 ? visit : (change) => visit(changeIn(database, change));
}

function compactTo(store: LoadedStore, revision: number): void {
  if (revision > store.revision) store.advance(revision);
  store.compact(revision);
}
