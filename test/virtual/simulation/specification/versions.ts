/**
 * Every version of every key, in plain maps, so that the state at any revision is known.
 *
 * - Each change increases the revision by one. If a command changes a key several times, that makes
 *   one version.
 * - A record expires with the first entry whose stamp has reached its deadline.
 */
import { databaseOf, type KvRecord, nameOf } from "../../../../server/kv/index.ts";
import type { Int64 } from "../../../../storage/index.ts";

type Cause = "write" | "expired" | "lease" | "evicted";

interface Version {
  readonly revision: number;
  /** Undefined if this version is a deletion. */
  readonly record: KvRecord | undefined;
  readonly cause: Cause;
}

/** A change of one key at one revision. */
export interface Change extends Version {
  readonly key: string;
}

/** The parts of a record that a write determines. The others follow from the previous record. */
export type Content = Pick<KvRecord, "value" | "type" | "lease" | "expiresAt" | "time">;

/** The parts of a record that clients see. */
export type ShownRecord = Pick<
  KvRecord,
  "value" | "type" | "revision" | "createRevision" | "version"
>;

export interface ShownItem<Shown = ShownRecord> {
  readonly key: string;
  readonly record: Shown;
}

/** The parts of a page that clients see. */
export interface ShownPage {
  readonly items: readonly ShownItem[];
  readonly isLast: boolean;
}

export interface Page extends ShownPage {
  readonly items: readonly ShownItem<KvRecord>[];
  /** The start of the next page; undefined for the last one. */
  readonly next: string | undefined;
}

/** Requests the keys with `prefix`, from `start` on, and at most `limit` of them. */
export interface PageRequest {
  readonly prefix: string;
  readonly start: string;
  readonly limit: number;
}

/**
 * The keys from `start` up to, but not including, `end`. Without `end`, the span includes the last
 * key of its database.
 */
export interface Span {
  readonly start: string;
  readonly end: string | undefined;
}

/**
 * The maximum number of records that expire with one entry. Those with the earliest deadlines come
 * first, then the order is by key.
 */
export const EXPIRED_PER_ENTRY = 500;
/** An entry also stops once its expired records had this many elements in indexes. */
const EXPIRED_ELEMENTS_MAX = 1_000;

/** The size that is added to each record's key and value. */
export const RECORD_BYTES = 256;

/** Clients write such values only from feature level 8 on. */
export function isLarge(record: KvRecord | undefined): boolean {
  return (record?.value.length ?? 0) > 64 * 1024;
}

export class Versions {
  /** The number of the token that the current command uses. */
  author = 0;
  /** Told of each new value. */
  onPut: (key: string, record: KvRecord) => void = () => {};
  readonly #versions = new Map<string, Version[]>();
  /** The keys of `#versions`, in order. */
  readonly #keys: string[] = [];
  /** By revision, the keys that it changed. */
  readonly #touched = new Map<number, Set<string>>();
  readonly #deadlines = new Map<string, number>();
  /** No record expires before this time. */
  #nextDeadline = Number.POSITIVE_INFINITY;
  #revision = 0;
  #compactedRevision = 0;
  #droppedRevision = 0;
  /** By key, the maximum size of its record so far. */
  readonly #heaviest = new Map<string, number>();
  #heaviestBytes = 0;
  #writtenBytes = 0;
  #versionCount = 0;

  get revision(): number {
    return this.#revision;
  }

  /** The changes before this revision are no longer known. */
  get compactedRevision(): number {
    return this.#compactedRevision;
  }

  /** The upper bound for the size of all keys and values at any time. */
  get heaviestBytes(): number {
    return this.#heaviestBytes;
  }

  /** The total size of all versions that ever existed. `versionCount` is their number. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  get versionCount(): number {
    return this.#versionCount;
  }

  /** The number of keys that ever had a value. */
  get keyCount(): number {
    return this.#keys.length;
  }

  recordAt(key: string, revision: number): KvRecord | undefined {
    const versions = this.#versions.get(key) ?? [];
    for (let at = versions.length - 1; at >= 0; at -= 1) {
      const version = versions[at];
      if (version !== undefined && version.revision <= revision) return version.record;
    }
    return undefined;
  }

  /** Returns the changes of database 0 at a revision, even if later ones have replaced them. */
  changesAt(revision: number): readonly Change[] {
    const keys = [...(this.#touched.get(revision) ?? [])].filter((key) => databaseOf(key) === 0);
    return keys.flatMap((key) => {
      const version = this.#versions.get(key)?.findLast((one) => one.revision <= revision);
      return version?.revision === revision ? [{ key, ...version }] : [];
    });
  }

  /** Returns the current record of a key. */
  find(key: string): KvRecord | undefined {
    return this.#versions.get(key)?.at(-1)?.record;
  }

  /** Returns the first current records in a span. */
  within({ start, end }: Span, limit: number): readonly ShownItem<KvRecord>[] {
    const items: ShownItem<KvRecord>[] = [];
    for (let at = this.#placeOf(start); at < this.#keys.length && items.length < limit; at += 1) {
      const key = this.#keys[at];
      if (key === undefined || isBehind(key, { start, end })) break;
      const record = this.find(key);
      if (record !== undefined) items.push({ key, record });
    }
    return items;
  }

  /**
   * Returns whether no key in the span was written or deleted after a revision, and how many
   * records come before the first key that was.
   */
  changesWithin({ start, end }: Span, revision: number) {
    let records = 0;
    for (let at = this.#placeOf(start); at < this.#keys.length; at += 1) {
      const key = this.#keys[at];
      if (key === undefined || isBehind(key, { start, end })) break;
      const newest = this.#versions.get(key)?.at(-1);
      if (newest !== undefined && newest.revision > revision)
        return { isUnchanged: false, records };
      if (newest?.record !== undefined) records += 1;
    }
    return { isUnchanged: true, records };
  }

  pageAt({ prefix, start, limit }: PageRequest, revision: number): Page {
    const items: ShownItem<KvRecord>[] = [];
    const first = start > prefix ? start : prefix;
    for (let at = this.#placeOf(first); at < this.#keys.length; at += 1) {
      const key = this.#keys[at];
      if (key === undefined || !hasPrefix(key, prefix)) break;
      const record = this.recordAt(key, revision);
      if (record === undefined) continue;
      if (items.length === limit) return { items, isLast: false, next: key };
      items.push({ key, record });
    }
    return { items, isLast: true, next: undefined };
  }

  /** Returns all records at a revision, from `start` up to and without `end`. */
  between(start: string, end: string, revision: number): readonly ShownItem<KvRecord>[] {
    return this.#keys.slice(this.#placeOf(start), this.#placeOf(end)).flatMap((key) => {
      const record = this.recordAt(key, revision);
      return record === undefined ? [] : { key, record };
    });
  }

  /** Whether a key had a matching record at `revisionMin` or any later revision. */
  everHeld(
    key: string,
    revisionMin: number,
    isIt: (record: KvRecord | undefined) => boolean,
  ): boolean {
    if (isIt(this.recordAt(key, revisionMin))) return true;
    const versions = this.#versions.get(key) ?? [];
    return versions.some(({ revision, record }) => revision > revisionMin && isIt(record));
  }

  /** Sets the revision for a change of something other than a record. */
  advance(revision: number): void {
    this.#revision = revision;
  }

  /** Drops the history before this revision. */
  compact(revision: number): void {
    const newest = Math.min(revision, this.#revision);
    this.#compactedRevision = Math.max(this.#compactedRevision, newest);
  }

  get droppedRevision(): number {
    return this.#droppedRevision;
  }

  dropValues(revision: number): void {
    this.#droppedRevision = Math.max(this.#droppedRevision, Math.min(revision, this.#revision));
  }

  /** Whether the record's value is large, and was replaced up to the dropped revision. */
  isDropped({ key, record }: ShownItem<KvRecord>, dropped = this.#droppedRevision): boolean {
    if (!isLarge(record) || record.revision > dropped) return false;
    return this.recordAt(key, dropped)?.revision !== record.revision;
  }

  /** Returns the size of all records with a prefix, as quotas count it. */
  sizeOf(
    prefix: string,
    counts = (_key: string): boolean => true,
  ): { readonly bytes: number; readonly keys: number } {
    let bytes = 0;
    let keys = 0;
    for (const key of this.#keys) {
      const record = hasPrefix(key, prefix) && counts(key) ? this.find(key) : undefined;
      if (record === undefined) continue;
      bytes += nameOf(key).length + record.value.length + RECORD_BYTES;
      keys += 1;
    }
    return { bytes, keys };
  }

  /** Returns the keys that are deleted with a lease. */
  attachedTo(lease: Int64): readonly string[] {
    return this.#keys.filter((key) => this.find(key)?.lease === lease);
  }

  /** Begins an entry with this stamp. The first records that are due expire at this revision. */
  expire(time: number, revision: number, elementsOf: (key: string) => number): number {
    if (this.#nextDeadline > time) return 0;
    const due = [...this.#deadlines].filter(([, deadline]) => deadline <= time);
    due.sort(
      ([a, one], [b, other]) => databaseOf(a) - databaseOf(b) || one - other || (a < b ? -1 : 1),
    );
    let elements = 0;
    const expired = due.slice(0, EXPIRED_PER_ENTRY).filter(([key]) => {
      const hasRoom = elements < EXPIRED_ELEMENTS_MAX;
      elements += elementsOf(key);
      return hasRoom;
    });
    for (const [key] of expired) this.remove(key, revision, "expired");
    this.#nextDeadline = Math.min(...this.#deadlines.values(), Number.POSITIVE_INFINITY);
    return expired.length;
  }

  dueKeys(time: number): readonly string[] {
    if (this.#nextDeadline > time) return [];
    return [...this.#deadlines].flatMap(([key, deadline]) => (deadline <= time ? [key] : []));
  }

  put(key: string, content: Content, revision: number): KvRecord {
    const current = this.find(key);
    const createRevision = current?.createRevision ?? revision;
    const isSameChange = current?.revision === revision;
    const version = (current?.version ?? 0) + (isSameChange ? 0 : 1);
    const record = { ...content, revision, createRevision, version, principal: this.author };
    this.#store(key, record, revision);
    this.onPut(key, record);
    return record;
  }

  /** Changes the deadline of a record, which is a change but not a new version. */
  touch(key: string, record: KvRecord, revision: number): void {
    this.#store(key, { ...record, revision, principal: this.author }, revision);
  }

  remove(key: string, revision: number, cause: Cause = "write"): void {
    this.#store(key, undefined, revision, cause);
  }

  #store(
    key: string,
    record: KvRecord | undefined,
    revision: number,
    cause: Cause = "write",
  ): void {
    this.#revision = revision;
    const touched = this.#touched.get(revision);
    if (touched === undefined) this.#touched.set(revision, new Set([key]));
    else touched.add(key);
    let versions = this.#versions.get(key);
    if (versions === undefined) {
      versions = [];
      this.#versions.set(key, versions);
      this.#keys.splice(this.#placeOf(key), 0, key);
    }
    if (versions.at(-1)?.revision === revision) versions.pop();
    // A key that is created and deleted at the same revision is never visible.
    const isSeen = record !== undefined || versions.at(-1)?.record !== undefined;
    if (isSeen) versions.push({ revision, record, cause });
    this.#setDeadline(key, record?.expiresAt ?? 0);
    this.#weigh(key, record);
  }

  #setDeadline(key: string, expiresAt: number): void {
    if (expiresAt === 0) {
      this.#deadlines.delete(key);
      return;
    }
    this.#deadlines.set(key, expiresAt);
    this.#nextDeadline = Math.min(this.#nextDeadline, expiresAt);
  }

  #weigh(key: string, record: KvRecord | undefined): void {
    const bytes = key.length + (record?.value.length ?? 0);
    this.#writtenBytes += bytes;
    this.#versionCount += 1;
    const before = this.#heaviest.get(key) ?? 0;
    if (bytes <= before) return;
    this.#heaviest.set(key, bytes);
    this.#heaviestBytes += bytes - before;
  }

  /** Returns the position of the first key that is not below this one. */
  #placeOf(key: string): number {
    let from = 0;
    let to = this.#keys.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((this.#keys[middle] ?? "") < key) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}

export function isBehind(key: string, { start, end }: Span): boolean {
  return end === undefined ? databaseOf(key) > databaseOf(start) : key >= end;
}

function hasPrefix(key: string, prefix: string): boolean {
  return databaseOf(key) === databaseOf(prefix) && key.startsWith(prefix);
}

/** Results show keys without their database. */
export function named({ key, record }: ShownItem<KvRecord>): ShownItem<KvRecord> {
  return { key: nameOf(key), record };
}
