/**
 * One index, stored as elements under the id of its declaration (../formats/element-key.ts):
 *
 *     name  | id          the item's tuple, so that no deletion needs to parse a value
 *     entry | tuple | id  nothing
 *     build               the progress as JSON; absent once the index is ready
 *
 * An item's id is its key without the prefix. Writes keep their entries from the declaration on,
 * and the build visits all items in the order of their ids. It skips due items, which no command
 * can revive.
 */
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import type { IndexDefinition } from "../../../../clients/contract.ts";
import {
  type ByteRange,
  keyRangeOf,
  lengthOf,
  pooledRangeOf,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { latin1Of } from "../../1-store/bytes/latin1.ts";
import { nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, StoredRecord } from "../../1-store/records/record-store.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import { bytesOf } from "../../1-store/text/utf8.ts";
import type { IndexViolation } from "../../2-commands/results/index-violation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { hasDeadlinePassed } from "../collections/due-search.ts";
import { COLLECTION_PREFIX_BYTES, keyByBytes, type Order } from "../formats/element-key.ts";
import type { Declaration } from "./definition.ts";
import {
  type EntryRange,
  type Fault,
  idBehind,
  itemIn,
  rangeOfTuple,
  type Tuple,
  tupleOf,
} from "./tuple.ts";

export type Progress =
  | { readonly state: "ready" }
  /** `next` is the first id that the build has not visited. */
  | { readonly state: "building"; readonly next: ByteString }
  | {
      readonly state: "failed";
      readonly violation: IndexViolation;
      readonly keys: readonly ByteString[];
    };

const READY: Progress = { state: "ready" };
const NOTHING = rangeOf("");
/** Parsing this much takes about as long as indexing one small item. */
const BYTES_PER_ITEM = 1024;
const FAILED_KEYS_MAX = 10;

export class OpenIndex implements Declaration {
  readonly name: ByteString;
  readonly prefix: ByteString;
  readonly definition: IndexDefinition;
  /** That of the declaration. */
  readonly revision: number;
  /** The prefix as bytes. */
  readonly start: ByteRange;
  progress: Progress;
  readonly #keys: KeyStores;
  readonly #byId: ByteString;
  readonly #byTuple: ByteString;
  readonly #build: ByteString;

  constructor(keys: KeyStores, { name, prefix, definition }: Declaration, revision: number) {
    this.name = name;
    this.prefix = prefix;
    this.definition = definition;
    this.revision = revision;
    this.start = rangeOf(prefix);
    this.#keys = keys;
    // The collections of a revision are numbered from 1.
    const beginning = (order: Order): ByteString =>
      textOf(keyByBytes({ revision, ordinal: 0 }, order, NOTHING.bytes));
    this.#byId = beginning("name");
    this.#byTuple = beginning("entry");
    this.#build = beginning("build");
    const stored = keys.collections.elements.find(rangeOf(this.#build));
    this.progress = stored === undefined ? READY : JSON.parse(utf8Of(stored.valueBytes));
  }

  /** The keys that the index covers. */
  get keys(): KeyRange {
    return keyRangeOf(this.prefix, prefixEnd(this.prefix));
  }

  idOf({ bytes, from, to }: ByteRange): ByteString {
    return latin1Of(bytes, from + lengthOf(this.start), to);
  }

  keyOf(entry: ByteString): ByteString {
    return this.prefix + idBehind(entry, this.definition.on.length);
  }

  violationOf({ problem, fields }: Fault): IndexViolation {
    return { index: nameOf(this.name), problem, fields: fields.map(bytesOf) };
  }

  // ---- Entries ---------------------------------------------------------------------------------

  /** Returns the tuple under which an item is indexed. */
  find(id: ByteString): ByteString | undefined {
    if (id.length > INDEX_LIMITS.entryBytesMax) return undefined;
    const found = this.#keys.collections.elements.find(pooledRangeOf(this.#byId + id));
    return found && textOf(found.valueBytes);
  }

  /** Without a tuple, removes the item's entry. */
  set(id: ByteString, tuple: ByteString | undefined): void {
    const old = this.find(id);
    if (old === tuple) return;
    const { collections } = this.#keys;
    const byId = pooledRangeOf(this.#byId + id);
    if (tuple === undefined) collections.removeElement(byId);
    else {
      collections.putElement(byId, pooledRangeOf(tuple), false, old === undefined);
      collections.putElement(pooledRangeOf(this.#byTuple + tuple + id), NOTHING, false, true);
    }
    if (old !== undefined) collections.removeElement(pooledRangeOf(this.#byTuple + old + id));
  }

  entriesIn(range: EntryRange, limit: number, reverse = false): readonly ByteString[] {
    const entries: ByteString[] = [];
    if (range.start >= range.end) return entries;
    this.#keys.collections.elements.scan(
      { ...this.#elementsIn(range), reverse },
      ({ key }) =>
        entries.push(latin1Of(key.bytes, key.from + this.#byTuple.length, key.to)) < limit,
    );
    return entries;
  }

  count(range: EntryRange): number {
    if (range.start >= range.end) return 0;
    return this.#keys.collections.elements.count(this.#elementsIn(range));
  }

  #elementsIn({ start, end }: EntryRange): KeyRange {
    // An engine limits the length of a bound. Cut behind the longest entry, it selects the same.
    const boundOf = (bound: ByteString): ByteRange =>
      pooledRangeOf(this.#byTuple + bound.slice(0, INDEX_LIMITS.entryBytesMax + 1));
    return { start: boundOf(start), end: boundOf(end) };
  }

  /** Whether no two items may have this tuple. */
  isExclusive({ hasNull }: Tuple): boolean {
    return this.definition.unique && !hasNull;
  }

  /** Returns a key with this tuple that is not due, and that `isIgnored` does not name. */
  holderOf(
    { bytes }: Tuple,
    now: number,
    isIgnored: (key: ByteString) => boolean,
  ): ByteString | undefined {
    const keys = this.entriesIn(rangeOfTuple(bytes), Infinity).map((entry) => this.keyOf(entry));
    return keys.find((key) => {
      const record = isIgnored(key) ? undefined : this.#keys.records.find(pooledRangeOf(key));
      return record !== undefined && !hasDeadlinePassed(record, now);
    });
  }

  // ---- Building --------------------------------------------------------------------------------

  beginBuild(): void {
    this.#setProgress({ state: "building", next: "" });
  }

  /** Visits about so many items, or fewer large ones. Returns how many small ones that equals. */
  build(countMax: number, now: number): number {
    if (this.progress.state !== "building") return 0;
    const { items, next, count } = this.#read(this.progress.next, countMax, now);
    let failure: Fault | undefined;
    const keys = new Set<ByteString>();
    for (const [id, tuple] of items) {
      const offence = this.#add(id, tuple, now);
      if (offence === undefined) continue;
      // An operator can then mend several items with the same fault at once.
      failure ??= offence.fault;
      if (String(failure.fields) !== String(offence.fault.fields)) continue;
      if (failure.problem === offence.fault.problem) for (const key of offence.keys) keys.add(key);
    }
    if (failure !== undefined) this.#fail(failure, [...keys].slice(0, FAILED_KEYS_MAX));
    else this.#setProgress(next === undefined ? READY : { state: "building", next });
    return count;
  }

  /** A scan must not write, so the tuples are collected first. */
  #read(first: ByteString, countMax: number, now: number) {
    const items: [ByteString, Tuple | Fault][] = [];
    let next: ByteString | undefined;
    let count = 0;
    const visit = (record: StoredRecord): boolean => {
      const id = this.idOf(record.key);
      if (count >= countMax) next = id;
      else if (hasDeadlinePassed(record, now)) count += 1;
      else {
        const { type, valueBytes } = record;
        items.push([id, tupleOf(this.definition, itemIn(type, valueBytes), id)]);
        count += 1 + Math.floor(lengthOf(valueBytes) / BYTES_PER_ITEM);
      }
      return next === undefined;
    };
    this.#keys.records.scan({ ...this.keys, start: rangeOf(this.prefix + first) }, visit);
    return { items, next, count };
  }

  #add(
    id: ByteString,
    tuple: Tuple | Fault,
    now: number,
  ): { readonly fault: Fault; readonly keys: readonly ByteString[] } | undefined {
    const key = this.prefix + id;
    if ("problem" in tuple) return { fault: tuple, keys: [key] };
    const isOwn = (other: ByteString): boolean => other === key;
    const holder = this.isExclusive(tuple) ? this.holderOf(tuple, now, isOwn) : undefined;
    if (holder !== undefined)
      return { fault: { problem: "duplicate", fields: this.definition.on }, keys: [holder, key] };
    this.set(id, tuple.bytes);
    return undefined;
  }

  #fail(fault: Fault, keys: readonly ByteString[]): void {
    this.#setProgress({ state: "failed", violation: this.violationOf(fault), keys });
    for (const beginning of [this.#byId, this.#byTuple])
      this.#keys.collections.leavePart(rangeOf(beginning));
  }

  #setProgress(progress: Progress): void {
    const { collections } = this.#keys;
    this.progress = progress;
    const key = rangeOf(this.#build);
    if (progress.state === "ready") collections.removeElement(key);
    else collections.putElement(key, rangeOf(bytesOf(JSON.stringify(progress))), false);
  }

  /** Later entries remove all elements. */
  drop(): void {
    this.#keys.collections.leavePart(rangeOf(this.#byId.slice(0, COLLECTION_PREFIX_BYTES)));
  }
}

function utf8Of({ bytes, from, to }: ByteRange): string {
  return bytes.toString("utf8", from, to);
}
