/**
 * The collections of the state, in two stores beside that of the values:
 *
 * - `heads` has one record for each collection, under the key's name (head.ts). It has revisions,
 *   history and expiry like any key. A key has a value or a head, never both.
 * - `elements` has the elements, under the id of their collection (element-key.ts). Their records
 *   are numbered by log index, and only the current ones are kept.
 *
 * So protocols that know only values read their own store, and need not skip anything. Deleting a
 * collection of any size removes only its head. Its elements become leftovers, of which each later
 * log entry removes a fixed number: the same on every replica, since they are in the state's hash.
 */

import { type ByteRange, pooledCopyOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import { type HashSum, sumOfDatabase } from "../../1-store/hashes/hash-sum.ts";
import { DatabaseStore, type OtherStores } from "../../1-store/records/database-store.ts";
import type {
  EndingRecords,
  KeyRange,
  LoadedStore,
  OpenStore,
  Removal,
  StoredRecord,
  Written,
} from "../../1-store/records/record-store.ts";
import { Deadlines } from "../expiry/deadlines.ts";
import {
  type CollectionId,
  LEFTOVERS,
  leftoverKey,
  leftoverOf,
  rangeOfLeftover,
} from "../formats/element-key.ts";
import { type ChangingHead, type Head, headIn, recordsOf, writeHead } from "../formats/head.ts";
import { HeadCache, type PlannedWrite } from "./head-cache.ts";
import { type GroupPlace, KeptOrders } from "./name-groups.ts";
import { QueueIndex } from "./queue-index.ts";

const HEADS = 0;
const ELEMENTS = 1;
const NOBODY_TOLD: EndingRecords = { add: () => {}, remove: () => {} };
const NOTHING = wholeOf(Buffer.alloc(0));
/** Removing this many takes about 1 ms in memory, and 20 ms with an engine on disk. */
const LEFTOVERS_PER_ENTRY = 500;
/** Each write leaves one old version and removes several, as a write of a value does. */
const TRIMMED_PER_WRITE = 4;
/** The limit for one entry. It rises to the number written, or old versions would pile up. */
const TRIMMED_PER_ENTRY = 1_000;

/** The stores of values and of collections. */
export interface KeyStores {
  readonly records: LoadedStore;
  readonly collections: Collections;
}

export interface OpenKeys extends KeyStores {
  readonly records: DatabaseStore;
  readonly heads: DatabaseStore;
  /** The deadlines of the values. Collections have their own. */
  readonly deadlines: Deadlines;
}

/** `sum` covers the records of all stores. The elements of all databases share one store. */
export function openKeys(open: OpenStore, sum: HashSum): OpenKeys {
  const deadlines = new Deadlines();
  const ofHeads = new Deadlines(deadlines.usage, "head");
  const first = open(sum, deadlines);
  // Each database has two places in the engine, behind those of database 0.
  const others = (offset: number, ends: Deadlines): OtherStores => ({
    exists: (database) => first.hasBeside?.(2 * database + offset) === true,
    open: (database) =>
      first.beside(2 * database + offset, sumOfDatabase(sum, database), ends.open(database)),
  });
  const records = new DatabaseStore(first, others(0, deadlines));
  const heads = new DatabaseStore(first.beside(HEADS, sum, ofHeads), others(1, ofHeads));
  const elements = first.beside(ELEMENTS, sum, NOBODY_TOLD, true);
  return { records, heads, collections: new Collections(heads, elements, ofHeads), deadlines };
}

export class Collections {
  readonly heads: LoadedStore;
  readonly elements: LoadedStore;
  readonly deadlines: Deadlines;
  /** The size of the parts of a long command (5-machine/staging.ts), if this process saw them. */
  stagedBytes = 0;
  /** See `SystemSpace`, and `lagOf` in ../formats/job-state.ts. */
  pausedMs = 0;
  /** These follow the features of their names. */
  hasWholeNameOrder = false;
  hasExactQueues = false;
  /** At most the packed size of the leftovers: those from a snapshot are not counted. */
  #leftoverBytes = 0;
  /** The log index of the current entry. */
  #index = 0;
  /** The number of collections that the newest revision created. */
  #created = 0;
  #createdAt = 0;
  /** Computed on first use. */
  #hasLeftovers: boolean | undefined;
  #written = 0;
  /** The number of elements that the current entry has put. */
  #added = 0;
  #cache: HeadCache | undefined;
  #queues: QueueIndex | undefined;
  #orders: KeptOrders | undefined;

  constructor(heads: LoadedStore, elements: LoadedStore, deadlines: Deadlines) {
    this.heads = heads;
    this.elements = elements;
    this.deadlines = deadlines;
  }

  /** The number of collections. */
  get size(): number {
    return this.heads.size;
  }

  /** Created on first use, so a draft has none. */
  get queues(): QueueIndex {
    this.#queues ??= new QueueIndex(this.heads.size > 0);
    return this.#queues;
  }

  get recordBytes(): number {
    return this.heads.recordBytes + this.elements.recordBytes;
  }

  get memoryBytes(): number {
    return this.heads.memoryBytes + this.elements.memoryBytes;
  }

  /** The size of the records that later entries remove by themselves. No entry depends on it. */
  get transientBytes(): number {
    return this.#leftoverBytes + this.stagedBytes;
  }

  /** Whether elements without a head remain. */
  get hasLeftovers(): boolean {
    this.#hasLeftovers ??= this.elements.nth(LEFTOVERS, 0) !== undefined;
    return this.#hasLeftovers;
  }

  /** Begins a log entry. */
  begin(index: number): void {
    this.#index = Math.max(index, this.elements.revision);
    // An index that sees every head being written needs no search.
    if (this.heads.size === 0) this.#queues ??= new QueueIndex(false);
    const most = Math.max(TRIMMED_PER_ENTRY, this.#written);
    this.#trim(Math.min(this.#written * TRIMMED_PER_WRITE, most));
    this.#written = 0;
    this.#added = 0;
    if (this.hasLeftovers) this.#removeLeftovers(LEFTOVERS_PER_ENTRY);
  }

  /**
   * Ends a log entry, and removes as many leftovers as the entry wrote elements. So leftovers
   * cannot pile up, however many commands an entry has.
   */
  end(isLong: boolean): void {
    if (this.#added > 0 && this.hasLeftovers) this.#removeLeftovers(this.#added);
    this.#added = 0;
    // Trim at once after a long entry: peers wait for that entry, but not for the next one.
    if (!isLong) return;
    this.#trim(this.#written);
    this.#written = 0;
  }

  /** Removes old versions of elements. Only a snapshot that is being written reads them. */
  #trim(versionsMax: number): void {
    if (versionsMax === 0) return;
    this.elements.compact(this.elements.revision);
    this.elements.trim(versionsMax);
  }

  tidy(versionsMax: number): void {
    this.heads.trim(versionsMax);
    this.#trim(versionsMax);
    this.heads.tick?.();
    this.elements.tick?.();
  }

  // ---- Heads -----------------------------------------------------------------------------------

  get hasCachedHeads(): boolean {
    return this.#cache !== undefined;
  }

  /** `work` must stay within one revision, and must not grow a key that a quota covers. */
  withCachedHeads<Result>(planned: readonly PlannedWrite[], work: () => Result): Result {
    const cache = new HeadCache(this.heads, planned);
    this.#cache = cache;
    const result = work();
    cache.evictAll();
    this.#cache = undefined;
    return result;
  }

  /** Returns the record of a head. */
  find(key: ByteRange): StoredRecord | undefined {
    this.#cache?.evict(key);
    return this.heads.size === 0 ? undefined : this.heads.find(key);
  }

  expiryOf(key: ByteRange): number {
    return (this.#cache?.find(key)?.written ?? this.find(key))?.expiresAt ?? 0;
  }

  headOf(key: ByteRange): Head | undefined {
    const cached = this.#cache?.find(key);
    if (cached !== undefined) return cached.head;
    const record = this.find(key);
    return record === undefined ? undefined : this.decode(record);
  }

  /** Returns a copy of a head for an operation that may change it. */
  open(key: ByteRange): ChangingHead | undefined {
    const cached = this.#cache?.find(key);
    if (cached !== undefined) return copyOfHead(cached.head, cached.written.expiresAt);
    const record = this.find(key);
    return record && copyOfHead(this.decode(record), record.expiresAt);
  }

  protected decode({ valueBytes }: StoredRecord): Head {
    return headIn(valueBytes);
  }

  /** Charges the meter as `find` would, for a head that the caller already has. */
  chargeFind(): void {
    if (this.heads.size > 0) this.elements.chargeFind?.();
  }

  /** Returns an id that no collection had before. */
  newId(revision: number): CollectionId {
    if (revision !== this.#createdAt) this.#created = 0;
    this.#createdAt = revision;
    this.#created += 1;
    return { revision, ordinal: this.#created };
  }

  /** Like `put`, for a head that the caller no longer changes, and that keeps its deadline. */
  save(key: ByteRange, head: Head, written: Written): void {
    if (this.#cache === undefined) this.put(key, head, written);
    else {
      this.#queues?.note(key, head);
      this.#cache.put(key, head, written);
    }
  }

  /** Removes only the head, which must exist. */
  remove(key: ByteRange, revision: number, by: Removal): void {
    this.#cache?.evict(key);
    this.#queues?.noteRemoved(key);
    this.heads.remove(key, revision, by);
  }

  put(key: ByteRange, head: Head, written: Written): StoredRecord {
    this.#cache?.evict(key);
    this.#queues?.note(key, head);
    return this.heads.put(key, writeHead(head), written);
  }

  /** Removes a head, which must exist. Later entries remove its elements. */
  drop(key: ByteRange, revision: number, by: Removal): void {
    const head = this.headOf(key);
    this.remove(key, revision, by);
    if (head !== undefined) this.leave(head);
  }

  /** Marks the elements of a collection without a head as leftovers, which later entries remove. */
  leave(head: Head): void {
    if (head.bytes === 0) return;
    this.putElement(leftoverKey(head.id), NOTHING, false);
    this.#leftoverBytes += head.bytes - recordsOf(head) * (this.elements.savedBytes ?? 0);
    this.#hasLeftovers = true;
  }

  /** Marks the records with this key prefix as leftovers. */
  leavePart(beginning: ByteRange): void {
    this.putElement(leftoverOf(beginning), NOTHING, false);
    this.#hasLeftovers = true;
  }

  /** Makes older revisions of heads unreadable, as those of values. */
  compact(revision: number): void {
    if (revision > this.heads.revision) this.heads.advance(revision);
    this.heads.compact(revision);
  }

  // ---- Elements --------------------------------------------------------------------------------

  /** Returns the hashes of a large group of long members, in the order of their names. */
  orderOf(group: GroupPlace): readonly string[] {
    this.#orders ??= new KeptOrders(this.elements);
    return this.#orders.of(group);
  }

  /** Returns by how much the size of all elements grew. */
  putElement(key: ByteRange, value: ByteRange, isLong: boolean, isNew = false): number {
    const { recordBytes } = this.elements;
    this.#written += 1;
    this.#added += 1;
    this.#orders?.note(key, true);
    this.elements.put(key, value, {
      // Elements have no type, so this field says whether the value includes the name.
      type: isLong ? "text" : "binary",
      revision: this.#index,
      lease: 0,
      expiresAt: 0,
      time: 0,
      principal: 0,
      isNew,
    });
    return this.elements.recordBytes - recordBytes;
  }

  /** Returns the size of the removed record. */
  removeElement(key: ByteRange): number {
    const { recordBytes } = this.elements;
    this.#written += 1;
    this.#orders?.note(key, false);
    this.elements.remove(key, this.#index);
    return recordBytes - this.elements.recordBytes;
  }

  #removeLeftovers(countMax: number): void {
    let left = countMax;
    while (left > 0) {
      const next = this.elements.nth(LEFTOVERS, 0);
      if (next === undefined) {
        this.#hasLeftovers = false;
        this.#leftoverBytes = 0;
        return;
      }
      const range = rangeOfLeftover(next.key);
      const leftover = leftoverOf(range.start);
      const keys = this.#keysIn(range, left);
      let bytes = -keys.length * (this.elements.savedBytes ?? 0);
      for (const key of keys) bytes += this.removeElement(key);
      this.#leftoverBytes = Math.max(0, this.#leftoverBytes - bytes);
      if (keys.length < left) this.removeElement(leftover);
      left -= keys.length + 1;
    }
  }

  /** Returns copies of the first keys of a range. */
  #keysIn(range: KeyRange, countMax: number): readonly ByteRange[] {
    const keys: ByteRange[] = [];
    this.elements.scan(range, ({ key }) => {
      keys.push(pooledCopyOf(key));
      return keys.length < countMax;
    });
    return keys;
  }
}

function copyOfHead(head: Head, expiresAt: number): ChangingHead {
  const { kind, id, length, bytes, stream, deadlines } = head;
  return { kind, id, length, bytes, stream, deadlines, expiresAt };
}
