/**
 * An index of the records that expire or belong to a lease, sorted by expiry and by lease. The
 * index is derived from the records, so it is not in snapshots. Each database has its own, and the
 * index of database 0 answers for all of them.
 *
 * A hash has one entry: its own deadline or that of a field, whichever is the earliest.
 */

import { type Int64, nextInt64 } from "../../../../storage/index.ts";
import { type ByteRange, rangeIn } from "../../1-store/bytes/byte-range.ts";
import { weightOfKey } from "../../1-store/records/key-length.ts";
import { type NumberedKeys, NumberedKeysInMemory } from "../../1-store/records/numbered-keys.ts";
import type { EndingRecords, StoredRecord } from "../../1-store/records/record-store.ts";
import { deadlinesIn, HEAD_BYTES_WITH_DEADLINES } from "../formats/head.ts";
import { type RecordRole, Usage } from "../system/usage.ts";

/** The records that expire. */
export interface Expiring {
  /** The earliest deadline, in cluster time. May be past, until an entry removes the record. */
  readonly next: number | undefined;
  /** The number of expiring records, for statistics. */
  countIn(database: number): number;
}

export interface DueIndex extends Expiring {
  /** Whether `next` has come. */
  hasDue(now: number): boolean;
  /** Returns copies of a database's first keys that are due or have a due field, by deadline. */
  dueIn(database: number, now: number, weightMax: number): readonly ByteRange[];
}

export class Deadlines implements EndingRecords, DueIndex {
  /** The usage of quotas, which counts all records, whether they expire or not. */
  readonly usage: Usage;
  readonly wantedLength: number | undefined;
  readonly #role: RecordRole;
  #byDeadline: NumberedKeys = new NumberedKeysInMemory();
  #byLease: NumberedKeys = new NumberedKeysInMemory();
  /** Counts the records with a deadline of their own. An engine does that itself. */
  #counted: Pick<NumberedKeys, "size"> | undefined;
  #count = 0;
  readonly #countByLease = new Map<Int64, number>();
  /** Per lease: key weight minus key count. A key weighs 1 per KiB, rounded up. */
  readonly #surplusByLease = new Map<Int64, number>();
  /** Cached. Infinity if nothing expires; undefined if it must be computed again. */
  #next: number | undefined = Number.POSITIVE_INFINITY;
  /** No deadline is earlier. Unlike `#next`, this stays valid when the earliest one is removed. */
  #nextMin = Number.POSITIVE_INFINITY;

  readonly #database: number;
  /** The indexes of the other databases, sorted by database, so all replicas use the same order. */
  readonly #others: Deadlines[] = [];
  #isCollecting = false;

  constructor(usage = new Usage(), role: RecordRole = "value", database = 0) {
    this.#database = database;
    this.usage = usage;
    this.wantedLength = role === "head" ? HEAD_BYTES_WITH_DEADLINES : undefined;
    this.#role = role;
  }

  /** Returns the deadlines for the new store of another database. */
  open(database: number): Deadlines {
    const other = new Deadlines(this.usage, this.#role, database);
    if (this.#isCollecting) other.collect();
    this.#others.push(other);
    this.#others.sort((a, b) => a.#database - b.#database);
    return other;
  }

  /** See `NumberedKeys`. */
  collect(): void {
    this.#isCollecting = true;
    for (const index of [this.#byDeadline, this.#byLease, ...this.#others]) index.collect?.();
  }

  build(): void {
    this.#isCollecting = false;
    for (const index of [this.#byDeadline, this.#byLease, ...this.#others]) index.build?.();
  }

  get next(): number | undefined {
    this.#next ??= Number(this.#byDeadline.first()?.number ?? Number.POSITIVE_INFINITY);
    this.#nextMin = this.#next;
    let next = this.#next;
    for (const other of this.#others) next = Math.min(next, other.next ?? next);
    return Number.isFinite(next) ? next : undefined;
  }

  /** Each command asks. Keys that are renewed in turn would otherwise cause a search each time. */
  hasDue(now: number): boolean {
    if (this.#nextMin <= now) return (this.next ?? Number.POSITIVE_INFINITY) <= now;
    return this.#others.length > 0 && this.#others.some((other) => other.hasDue(now));
  }

  countIn(database: number): number {
    const found = this.#indexOf(database);
    return found === undefined ? 0 : (found.#counted?.size ?? found.#count);
  }

  dueIn(database: number, now: number, weightMax: number): readonly ByteRange[] {
    const found = this.#indexOf(database);
    const names = found === undefined ? [] : found.#byDeadline.upTo(now, weightMax);
    return names.map((name) => rangeIn(database, name));
  }

  #indexOf(database: number): Deadlines | undefined {
    return [this, ...this.#others].find((one) => one.#database === database);
  }

  get wantsAll(): boolean {
    return this.usage.isLimited;
  }

  keepWith(byDeadline: NumberedKeys, byLease: NumberedKeys): void {
    this.#byDeadline = byDeadline;
    this.#counted = byDeadline;
    this.#byLease = byLease;
    this.#next = undefined;
    this.#nextMin = 0;
    this.#countByLease.clear();
    this.#surplusByLease.clear();
    let next = byLease.first();
    while (next !== undefined) {
      const keys = byLease.keysOf(next.number);
      this.#countByLease.set(next.number, keys.length);
      this.#addSurplus(next.number, weightOfAll(keys) - keys.length);
      next = byLease.first(nextInt64(next.number));
    }
  }

  add(record: StoredRecord): void {
    if (this.usage.isLimited) this.usage.count(this.#keyOf(record.key), record, this.#role, 1);
    const deadline = this.#deadlineOf(record);
    if (deadline !== 0) {
      this.#byDeadline.add(deadline, record.key);
      if (record.expiresAt !== 0) this.#count += 1;
      if (this.#next !== undefined) this.#next = Math.min(this.#next, deadline);
      this.#nextMin = Math.min(this.#nextMin, deadline);
    }
    if (record.lease === 0) return;
    const { key, lease } = record;
    this.#byLease.add(lease, key);
    this.#countByLease.set(lease, (this.#countByLease.get(lease) ?? 0) + 1);
    this.#addSurplus(lease, weightOfKey(key) - 1);
  }

  remove(record: StoredRecord): void {
    if (this.usage.isLimited) this.usage.count(this.#keyOf(record.key), record, this.#role, -1);
    const deadline = this.#deadlineOf(record);
    if (deadline !== 0) {
      this.#byDeadline.remove(deadline, record.key);
      if (record.expiresAt !== 0) this.#count -= 1;
      if (deadline === this.#next) this.#next = undefined;
    }
    if (record.lease === 0) return;
    const { key, lease } = record;
    this.#byLease.remove(lease, key);
    const left = (this.#countByLease.get(lease) ?? 0) - 1;
    if (left > 0) this.#countByLease.set(lease, left);
    else this.#countByLease.delete(lease);
    this.#addSurplus(lease, 1 - weightOfKey(key));
  }

  /** Returns 0 if neither the record nor a field expires. */
  #deadlineOf(record: StoredRecord): number {
    const { expiresAt } = record;
    const ofFields = this.#role === "head" ? deadlinesIn(record.valueBytes) : undefined;
    return ofFields === undefined ? expiresAt : Math.min(expiresAt || Infinity, ofFields.earliest);
  }

  #addSurplus(lease: Int64, more: number): void {
    if (more === 0) return;
    const surplus = (this.#surplusByLease.get(lease) ?? 0) + more;
    if (surplus > 0) this.#surplusByLease.set(lease, surplus);
    else this.#surplusByLease.delete(lease);
  }

  /** Returns a copy of the key of the first expired record. */
  firstDue(now: number): ByteRange | undefined {
    const [first] = this.due(now, 1);
    return first;
  }

  /**
   * Returns copies of the keys of the first records that have expired, or have an expired field: by
   * database, and then by deadline.
   */
  due(now: number, weightMax: number): readonly ByteRange[] {
    const { next } = this;
    if (next === undefined || next > now) return [];
    const keys = this.#byDeadline.upTo(now, weightMax).map((name) => this.#keyOf(name));
    for (const other of this.#others) {
      const left = weightMax - weightOfAll(keys);
      if (left > 0) keys.push(...other.due(now, left));
    }
    return keys;
  }

  /** The number of keys of the lease that has the most. Below `exactFrom`, it may be too low. */
  highestCount(exactFrom: number): number {
    const indexes = [this, ...this.#others];
    // Adding up each of 100,000 leases would hold the node. A large one is large in some database.
    const share = exactFrom / indexes.length;
    let most = 0;
    for (const index of indexes) {
      for (const [lease, count] of index.#countByLease) {
        if (count >= share) most = Math.max(most, this.countOf(lease));
      }
    }
    return most;
  }

  /** Returns the number of keys of this lease. */
  countOf(lease: Int64): number {
    const own = this.#countByLease.get(lease) ?? 0;
    return this.#others.reduce((sum, other) => sum + other.countOf(lease), own);
  }

  /** Returns the weight of the keys of this lease. */
  weightOf(lease: Int64): number {
    const own = (this.#countByLease.get(lease) ?? 0) + (this.#surplusByLease.get(lease) ?? 0);
    return this.#others.reduce((sum, other) => sum + other.weightOf(lease), own);
  }

  /** Returns copies of the keys of this lease, sorted. */
  keysOf(lease: Int64): readonly ByteRange[] {
    const names = this.#countByLease.has(lease) ? this.#byLease.keysOf(lease) : [];
    const others = this.#others.flatMap((other) => other.keysOf(lease));
    return [...names.map((name) => this.#keyOf(name)), ...others];
  }

  #keyOf(name: ByteRange): ByteRange {
    return rangeIn(this.#database, name);
  }
}

function weightOfAll(keys: readonly ByteRange[]): number {
  return keys.reduce((sum, key) => sum + weightOfKey(key), 0);
}
