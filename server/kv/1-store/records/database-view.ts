/**
 * Reads the stores of all databases as one. Each store knows only names, so the database is taken
 * from the keys that go in, and added to those that come out. Keys of database 0 pass unchanged.
 */
import { type ByteRange, rangeIn, rangeOf, textOf } from "../bytes/byte-range.ts";
import type { KvRecord } from "./record.ts";
import type {
  KeyedRecord,
  KeyRange,
  PassOver,
  RecordChange,
  RecordView,
  StoredRecord,
  Visit,
} from "./record-store.ts";

const FIRST_NAME = rangeOf("");

export class DatabaseView<View extends RecordView> implements RecordView {
  protected readonly zero: View;
  /** By database; undefined for a database that was never written. */
  protected readonly views: (View | undefined)[];

  constructor(views: readonly [View, ...(View | undefined)[]]) {
    this.zero = views[0];
    this.views = [...views];
  }

  get revision(): number {
    return this.zero.revision;
  }

  find(key: ByteRange): StoredRecord | undefined {
    const { database } = key;
    if (database === undefined) return this.zero.find(key);
    const record = this.views[database]?.find(rangeIn(0, key));
    return record && recordIn(database, record);
  }

  count(range: KeyRange): number {
    return this.views[range.start.database ?? 0]?.count(namesOf(range)) ?? 0;
  }

  countByChanges(range: KeyRange): number | undefined {
    return this.views[range.start.database ?? 0]?.countByChanges?.(namesOf(range));
  }

  /** Continues in later databases if the range ends in a later database. */
  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void {
    const first = range.start.database ?? 0;
    const last = range.end === undefined ? first : (range.end.database ?? 0);
    if (first === 0 && last === 0) {
      this.zero.scan(range, visit, passOver);
      return;
    }
    const names = namesOf(range);
    let goesOn = true;
    for (let database = first; goesOn && database <= last; database += 1) {
      const start = database === first ? names.start : FIRST_NAME;
      const end = database === last ? names.end : undefined;
      this.views[database]?.scan(
        { ...names, start, end },
        (record) => {
          goesOn = visit(recordIn(database, record));
          return goesOn;
        },
        passOver && ((key) => passOver(rangeIn(database, key))),
      );
    }
  }
}

/** Returns the range without its database number, as the store of that database needs it. */
export function namesOf(range: KeyRange): KeyRange {
  const { start, end, reverse = false } = range;
  if (start.database === undefined) return range;
  return { start: rangeIn(0, start), end: end && rangeIn(0, end), reverse };
}

export function changeIn(database: number, change: RecordChange): RecordChange {
  const { revision } = change;
  const key = rangeIn(database, change.key);
  const previous = change.previous && recordIn(database, change.previous);
  if (change.kind === "put") {
    return { kind: "put", key, revision, previous, record: recordIn(database, change.record) };
  }
  const { cause, time, principal } = change;
  return { kind: "delete", key, revision, previous, cause, time, principal };
}

export function recordIn(database: number, record: StoredRecord): StoredRecord {
  return database === 0 ? record : new RecordInDatabase(database, record);
}

/** The value is read only on demand, because an engine may keep it elsewhere. */
class RecordInDatabase implements StoredRecord {
  readonly key: ByteRange;
  readonly type;
  readonly revision;
  readonly createRevision;
  readonly version;
  readonly lease;
  readonly expiresAt;
  readonly time;
  readonly principal;
  readonly #record: StoredRecord;

  constructor(database: number, record: StoredRecord) {
    this.#record = record;
    this.key = rangeIn(database, record.key);
    this.type = record.type;
    this.revision = record.revision;
    this.createRevision = record.createRevision;
    this.version = record.version;
    this.lease = record.lease;
    this.expiresAt = record.expiresAt;
    this.time = record.time;
    this.principal = record.principal;
  }

  get valueBytes(): ByteRange {
    return this.#record.valueBytes;
  }

  copy(): KvRecord {
    return this.#record.copy();
  }

  copyWithKey(): KeyedRecord {
    return { key: textOf(this.key), record: this.copy() };
  }
}
