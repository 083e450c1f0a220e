/**
 * Shows the records of a sorted set as if their keys had whole names. The key of a long name has
 * only a prefix and a hash (formats/element-key.ts), so the members that share the prefix are
 * adjacent, but in the order of their hashes. name-groups.ts sorts such a group.
 *
 * - The keys of ranges, and of the records that are shown, have whole names.
 * - Without long names, the store gets the same calls as it would without this view.
 */
import { assert } from "../../../../raft/index.ts";
import { type ByteRange, compareRanges, copyOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import type {
  KeyRange,
  PassOver,
  RecordStore,
  RecordView,
  StoredRecord,
} from "../../1-store/records/record-store.ts";
import type { ElementRecord } from "../formats/element.ts";
import { type CollectionId, NAME_BYTES_MAX } from "../formats/element-key.ts";
import {
  FEW_MEMBERS,
  type GroupPlace,
  hashIn,
  isInGroup,
  memberOf,
  rangeOfGroup,
  sortedByName,
  startOf,
} from "./name-groups.ts";

export type Ranks = Pick<RecordStore, "count" | "isUncounted" | "nth">;
type Visit = (record: ElementRecord) => boolean;

/** The records of a collection in their order. A store is one, if its keys have that order. */
export interface ElementOrder {
  readonly hasWholeNames?: true;
  count(range: KeyRange): number;
  nth(range: KeyRange, place: number): ElementRecord | undefined;
  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void;
}

interface Group extends GroupPlace {
  /** The hashes of the members, in the order of their names. */
  readonly hashes: readonly string[];
}

export interface Grouped {
  readonly elements: () => Pick<RecordView, "find" | "scan">;
  /** Returns the order of a group with more than a few members. */
  readonly orderOf: (group: GroupPlace) => readonly string[];
}

export class LongNames implements ElementOrder {
  readonly hasWholeNames = true;
  readonly #id: CollectionId;
  readonly #elements: Grouped["elements"];
  readonly #orderOf: Grouped["orderOf"];
  readonly #ranks: Ranks | undefined;
  /** The last group that was sorted. The next page of a read begins in it. */
  #known: Group | undefined;

  /** The collection must not change meanwhile. Without `ranks`, the view can only scan. */
  constructor(id: CollectionId, { elements, orderOf }: Grouped, ranks?: Ranks) {
    this.#id = id;
    this.#elements = elements;
    this.#orderOf = orderOf;
    this.#ranks = ranks;
  }

  count(range: KeyRange): number {
    assert(this.#ranks !== undefined, "a view that counts has ranks");
    const count = this.#ranks.count(widened(range));
    return Math.max(0, count - this.#before(range.start) - this.#from(range.end));
  }

  nth(range: KeyRange, place: number): ElementRecord | undefined {
    assert(this.#ranks !== undefined, "a view that counts has ranks");
    const outside = range.reverse === true ? this.#from(range.end) : this.#before(range.start);
    const stored = this.#ranks.nth(widened(range), place + outside);
    if (stored === undefined || !isOfLongName(stored)) return stored;
    const end = copyOf(stored.key);
    const group = this.#groupAt(startOf(end));
    const at = this.#ranks.count({ start: rangeOfGroup(group.start).start, end });
    const [from, to] = this.#placesIn(group, range);
    return at >= from && at < to ? this.#recordOf(group, at) : undefined;
  }

  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void {
    const isReverse = range.reverse === true;
    const first = isReverse ? range.end : range.start;
    let rest = widened(range);
    let group = isInGroup(first)
      ? this.#groupAt(startOf(first))
      : this.#scanToLargeGroup(rest, range, visit, passOver);
    while (group !== undefined && this.#visitGroup(group, range, visit)) {
      const { start, end } = rangeOfGroup(group.start);
      rest = isReverse ? { ...rest, end: start } : { ...rest, start: end };
      if (rest.end !== undefined && compareRanges(rest.start, rest.end) >= 0) return;
      group = this.#scanToLargeGroup(rest, range, visit, passOver);
    }
  }

  /** Visits the records in `rest` before the first large group, and returns that group. */
  #scanToLargeGroup(
    rest: KeyRange,
    range: KeyRange,
    visit: Visit,
    passOver: PassOver | undefined,
  ): Group | undefined {
    let met: { readonly start: Buffer; readonly hashes: string[] } | undefined;
    const endGroup = (): boolean => {
      if (met === undefined) return true;
      const group = this.#sorted(met);
      met = undefined;
      return this.#visitGroup(group, range, visit);
    };
    const visitStored = (record: StoredRecord): boolean => {
      if (!isOfLongName(record)) {
        if (met === undefined) return visit(record);
        // The lookups for the group may reuse the memory of this record.
        const { key, type, valueBytes } = record;
        const kept = { key: copyOf(key), type, valueBytes: copyOf(valueBytes) };
        return endGroup() && visit(kept);
      }
      const start = startOf(record.key);
      const hash = hashIn(record.key);
      if (met?.start.equals(start) === false && !endGroup()) return false;
      met ??= { start, hashes: [] };
      return met.hashes.push(hash) <= FEW_MEMBERS;
    };
    // A read must not pause within a group, nor behind one that it has not visited.
    const passStored: PassOver = (key) => {
      if (isInGroup(key) || passOver === undefined) return true;
      const kept = copyOf(key);
      return endGroup() && passOver(kept);
    };
    this.#elements().scan(rest, visitStored, passOver && passStored);
    if (met !== undefined && met.hashes.length > FEW_MEMBERS) return this.#sorted(met);
    endGroup();
    return undefined;
  }

  /** Returns the part of the group that lies in the range. */
  #placesIn(group: Group, { start, end }: KeyRange): readonly [from: number, to: number] {
    const cuts = (key: ByteRange | undefined): key is ByteRange =>
      isInGroup(key) && startOf(key).equals(group.start);
    return [
      cuts(start) ? this.#before(start) : 0,
      cuts(end) ? this.#before(end) : group.hashes.length,
    ];
  }

  #visitGroup(group: Group, range: KeyRange, visit: Visit): boolean {
    const { reverse } = range;
    const [from, to] = this.#placesIn(group, range);
    for (let at = from; at < to; at += 1) {
      if (!visit(this.#recordOf(group, reverse === true ? from + to - 1 - at : at))) return false;
    }
    return true;
  }

  /** Returns how many members of the key's group come before the key. */
  #before(key: ByteRange): number {
    if (!isInGroup(key)) return 0;
    const group = this.#groupAt(startOf(key));
    let low = 0;
    for (let high = group.hashes.length; low < high; ) {
      const middle = (low + high) >> 1;
      if (compareRanges(this.#recordOf(group, middle).key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the number of the other members of that group. */
  #from(key: ByteRange | undefined): number {
    return isInGroup(key) ? this.#groupAt(startOf(key)).hashes.length - this.#before(key) : 0;
  }

  #groupAt(start: Buffer): Group {
    if (this.#known?.start.equals(start) === true) return this.#known;
    const hashes: string[] = [];
    this.#elements().scan(
      rangeOfGroup(start),
      ({ key }) => hashes.push(hashIn(key)) <= FEW_MEMBERS,
    );
    return this.#sorted({ start, hashes });
  }

  /** `hashes` are all of a small group, or one more than a small group has. */
  #sorted({ start, hashes: stored }: Omit<Group, "id">): Group {
    const place = { id: this.#id, start };
    const hashes =
      stored.length > FEW_MEMBERS
        ? this.#orderOf(place)
        : sortedByName(this.#elements(), place, stored);
    this.#known = { id: this.#id, start, hashes };
    return this.#known;
  }

  /** Like a stored record, the result is valid only until the next call of the store. */
  #recordOf(group: Group, place: number): ElementRecord {
    const { start, hashes } = group;
    const { name, value } = memberOf(this.#elements(), group, hashes[place] ?? "");
    return {
      // A read whose reply is full must copy no name.
      get key() {
        const rest = name.bytes.subarray(name.from + NAME_BYTES_MAX, name.to);
        return wholeOf(Buffer.concat([start, rest]));
      },
      type: "binary",
      valueBytes: value,
    };
  }
}

function isOfLongName({ type }: StoredRecord): boolean {
  return type === "text";
}

/** Returns the range of stored keys that has the whole groups at both ends. */
function widened(range: KeyRange): KeyRange {
  const { start, end } = range;
  if (!isInGroup(start) && !isInGroup(end)) return range;
  return {
    ...range,
    start: isInGroup(start) ? rangeOfGroup(startOf(start)).start : start,
    end: isInGroup(end) ? rangeOfGroup(startOf(end)).end : end,
  };
}
