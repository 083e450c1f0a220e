/**
 * Finds the due keys and fields in scopes. Reads, drafts and `apply` share this search, so its
 * results and limits are a part of the log's meaning.
 *
 * No index has the deadlines in the order of keys. So a range is searched from two sides, with
 * growing effort: through all due keys of its database, and through all keys of the range. The
 * smaller side decides the cost.
 */
import {
  type ByteRange,
  compareRanges,
  copyOf,
  rangeIn,
  rangeOf,
} from "../../1-store/bytes/byte-range.ts";
import { DATABASES } from "../../1-store/records/database.ts";
import { weightOfKey } from "../../1-store/records/key-length.ts";
import type { RecordView, StoredRecord } from "../../1-store/records/record-store.ts";
import type { DueScope } from "../../2-commands/command/due-scope.ts";
import type { DueIndex } from "../expiry/deadlines.ts";
import { deadlineOfField } from "../formats/element.ts";
import { keyByName } from "../formats/element-key.ts";
import { deadlinesIn, headIn } from "../formats/head.ts";
import type { KeyStores } from "./collections.ts";
import { areAllDue } from "./field-deadlines.ts";

/** How many keys a search examines on each side of its ranges: a few milliseconds of work. */
export const EXAMINED_MAX = 4_096;
const EXAMINED_FIRST = 64;
const EXAMINED_GROWTH = 8;
const FIRST_NAME = rangeOf("");

export interface ExpiringKeys extends KeyStores {
  /** The deadlines of the values. */
  readonly expiring: DueIndex;
}

export type KeyScope = Exclude<DueScope, { readonly kind: "range" }>;
type RangeScope = Extract<DueScope, { readonly kind: "range" }>;

/** Nothing is due in the scopes if both lists are empty. */
export interface DueFound {
  /** Each of these scopes has something due. */
  readonly due: readonly KeyScope[];
  /** The parts of ranges that are still to be searched. */
  readonly rest: readonly DueScope[];
  /** The number of keys that were examined for ranges. */
  readonly examined: number;
}

export const NOTHING_DUE: DueFound = { due: [], rest: [], examined: 0 };

export function isAnyDue({ expiring, collections }: ExpiringKeys, now: number): boolean {
  return expiring.hasDue(now) || collections.deadlines.hasDue(now);
}

/** Ranges yield about `foundMax` keys at most. Named keys are not limited. */
export function findDue(
  keys: ExpiringKeys,
  scopes: readonly DueScope[],
  now: number,
  { examinedMax = EXAMINED_MAX, foundMax = EXAMINED_MAX } = {},
): DueFound {
  const search = new Search(keys, now, examinedMax, foundMax);
  for (const scope of scopes) search.add(scope);
  return search;
}

export function hasDeadlinePassed({ expiresAt }: StoredRecord, now: number): boolean {
  return expiresAt !== 0 && expiresAt <= now;
}

/** Whether a collection has ended: by its own deadline, or by the deadlines of all its fields. */
export function hasEnded(elements: RecordView, head: StoredRecord, now: number): boolean {
  if (hasDeadlinePassed(head, now)) return true;
  return hasDueField(head, now) && areAllDue(elements, headIn(head.valueBytes), now);
}

export function hasDueField(head: StoredRecord, now: number): boolean {
  return (deadlinesIn(head.valueBytes)?.earliest ?? Infinity) <= now;
}

/** The values or the heads, with their deadlines. */
interface Side {
  readonly store: RecordView;
  readonly deadlines: DueIndex;
  readonly isDue: (record: StoredRecord) => boolean;
}

class Search implements DueFound {
  readonly due: KeyScope[] = [];
  readonly rest: DueScope[] = [];
  examined = 0;
  readonly #keys: ExpiringKeys;
  readonly #now: number;
  readonly #examinedMax: number;
  #foundLeft: number;

  constructor(keys: ExpiringKeys, now: number, examinedMax: number, foundMax: number) {
    this.#keys = keys;
    this.#now = now;
    this.#examinedMax = examinedMax;
    this.#foundLeft = foundMax;
  }

  add(scope: DueScope): void {
    if (scope.kind === "range") for (const range of byDatabase(scope)) this.#addRange(range);
    else this.#addKey(scope);
  }

  #addKey(scope: KeyScope): void {
    const { records, collections } = this.#keys;
    const { elements } = collections;
    const now = this.#now;
    const { key } = scope;
    const record = collections.find(key);
    if (record === undefined) {
      const value = records.find(key);
      if (value !== undefined && hasDeadlinePassed(value, now)) this.due.push({ kind: "key", key });
    } else if (hasEnded(elements, record, now)) this.due.push({ kind: "key", key });
    else if (scope.kind === "whole" && hasDueField(record, now)) this.due.push(scope);
    else if (scope.kind === "fields" && hasDueField(record, now)) {
      const head = headIn(record.valueBytes);
      const names = scope.names.filter((name) => {
        const deadline = deadlineOfField(elements, head, { key: keyByName(head.id, name) });
        return deadline !== 0 && deadline <= now;
      });
      if (names.length > 0) this.due.push({ kind: "fields", key, names });
    }
  }

  #addRange(range: RangeScope): void {
    const { records, collections, expiring } = this.#keys;
    const { heads, elements, deadlines } = collections;
    const now = this.#now;
    const isValueDue = (value: StoredRecord): boolean => hasDeadlinePassed(value, now);
    const isHeadDue = (head: StoredRecord): boolean =>
      (range.withFields && hasDueField(head, now)) || hasEnded(elements, head, now);
    const isSpent = this.examined >= this.#examinedMax;
    const stops = isSpent
      ? [range.start]
      : [
          this.#search(range, { store: records, deadlines: expiring, isDue: isValueDue }),
          this.#search(range, { store: heads, deadlines, isDue: isHeadDue }),
        ];
    const [start] = stops.filter((stop) => stop !== undefined).sort((a, b) => compareRanges(a, b));
    if (start !== undefined) this.rest.push({ ...range, start });
  }

  /** Returns the key from which the range is still to be searched, if any. */
  #search(range: RangeScope, side: Side): ByteRange | undefined {
    if ((side.deadlines.next ?? Infinity) > this.#now) return undefined;
    let start: ByteRange | undefined = range.start;
    for (let most = EXAMINED_FIRST; ; most *= EXAMINED_GROWTH) {
      const due = side.deadlines.dueIn(range.start.database ?? 0, this.#now, most);
      this.examined += due.length;
      const rest: RangeScope = { ...range, start };
      const isAll = due.reduce((weight, key) => weight + weightOfKey(key), 0) < most;
      if (isAll) return this.#pick(rest, side, due) ? undefined : start;
      start = this.#scan(rest, side, most);
      if (start === undefined || this.#foundLeft <= 0 || most >= this.#examinedMax) return start;
    }
  }

  /** Returns false if more keys are due than may be found. */
  #pick(range: RangeScope, { store, isDue }: Side, candidates: readonly ByteRange[]): boolean {
    const { start, end } = range;
    return candidates.every((key) => {
      const isInside = compareRanges(key, start) >= 0 && (!end || compareRanges(key, end) < 0);
      const record = isInside ? store.find(key) : undefined;
      return record === undefined || !isDue(record) || this.#take(range, key);
    });
  }

  /** Returns the first key that was not examined. */
  #scan(range: RangeScope, { store, isDue }: Side, weightMax: number): ByteRange | undefined {
    let left = weightMax;
    let stop: ByteRange | undefined;
    store.scan(range, (record) => {
      const goesOn = left > 0 && (!isDue(record) || this.#take(range, copyOf(record.key)));
      if (!goesOn) stop = copyOf(record.key);
      left -= weightOfKey(record.key);
      this.examined += 1;
      return goesOn;
    });
    return stop;
  }

  #take({ withFields }: RangeScope, key: ByteRange): boolean {
    if (this.#foundLeft <= 0) return false;
    this.#foundLeft -= weightOfKey(key);
    this.due.push({ kind: withFields ? "whole" : "key", key });
    return true;
  }
}

/** Like a scan, a range continues in later databases if it ends in a later one. */
function byDatabase(range: RangeScope): readonly RangeScope[] {
  const first = range.start.database ?? 0;
  const last = range.end === undefined ? first : (range.end.database ?? 0);
  return DATABASES.slice(first, last + 1).map((database) => ({
    ...range,
    start: database === first ? range.start : rangeIn(database, FIRST_NAME),
    end: database === last ? range.end : undefined,
  }));
}
