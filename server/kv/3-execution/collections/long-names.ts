/**
 * Shows the records of a sorted set as if their keys had whole names. The key of a long name has
 * only a prefix and a hash (formats/element-key.ts), so the members that share the prefix are
 * adjacent, but in the order of their hashes. Such a group is sorted when a read meets it.
 *
 * - The keys of ranges, and of the records that are shown, have whole names.
 * - Without long names, the store gets the same calls as it would without this view.
 * - Sorting keeps a fixed number of bytes for each member, since the names may not fit into memory.
 * - The meter counts the calls of the store, so they must not depend on the runtime's way to sort.
 */
import { assert } from "../../../../raft/index.ts";
import {
  type ByteRange,
  compareRanges,
  copyOf,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type {
  KeyRange,
  PassOver,
  RecordStore,
  RecordView,
  StoredRecord,
} from "../../1-store/records/record-store.ts";
import { type ElementRecord, partsOf } from "../formats/element.ts";
import {
  type CollectionId,
  isLongName,
  keyByBytes,
  NAME_BYTES_MAX,
  nameInKey,
} from "../formats/element-key.ts";

export type Ranks = Pick<RecordStore, "count" | "isUncounted" | "nth">;
type Visit = (record: ElementRecord) => boolean;

/** The records of a collection in their order. A store is one, if its keys have that order. */
export interface ElementOrder {
  readonly hasWholeNames?: true;
  count(range: KeyRange): number;
  nth(range: KeyRange, place: number): ElementRecord | undefined;
  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void;
}

interface Group {
  /** The beginning of the members' keys, which ends with the prefix of their names. */
  readonly start: Buffer;
  /** The hashes of the members, in the order of their names. */
  readonly hashes: readonly string[];
}

/** How a name differs from the one with which its group is compared. */
interface Difference {
  readonly hash: string;
  /** Increases with the order of the names. */
  readonly distance: number;
  /** The name from its first different byte on. */
  readonly sample: string;
}

const SAMPLE_BYTES = 64;
const BEFORE_HASHES = Buffer.of(0);
const BEHIND_HASHES = Buffer.alloc(33, 0xff);

export class LongNames implements ElementOrder {
  readonly hasWholeNames = true;
  readonly #id: CollectionId;
  readonly #elements: () => Pick<RecordView, "find" | "scan">;
  readonly #ranks: Ranks | undefined;
  /** The last group that was sorted. The next page of a read begins in it. */
  #known: Group | undefined;

  /** The collection must not change meanwhile. Without `ranks`, the view can only scan. */
  constructor(id: CollectionId, elements: () => Pick<RecordView, "find" | "scan">, ranks?: Ranks) {
    this.#id = id;
    this.#elements = elements;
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
    const own = hashIn(stored.key);
    const group = this.#groupAt(startOf(stored.key));
    const at = group.hashes.filter((hash) => hash < own).length;
    const [from, to] = this.#placesIn(group, range);
    return at >= from && at < to ? this.#recordOf(group, at) : undefined;
  }

  scan(range: KeyRange, visit: Visit, passOver?: PassOver): void {
    let rest = widened(range);
    const first = range.reverse === true ? range.end : range.start;
    if (isInGroup(first)) {
      const group = this.#groupAt(startOf(first));
      if (!this.#visitGroup(group, range, visit)) return;
      const { start, end } = rangeOfGroup(group.start);
      rest = range.reverse === true ? { ...rest, end: start } : { ...rest, start: end };
      if (rest.end !== undefined && compareRanges(rest.start, rest.end) >= 0) return;
    }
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
      met.hashes.push(hash);
      return true;
    };
    // A read must not pause within a group, nor behind one that it has not visited.
    const passStored: PassOver = (key) => {
      if (isInGroup(key) || passOver === undefined) return true;
      const kept = copyOf(key);
      return endGroup() && passOver(kept);
    };
    this.#elements().scan(rest, visitStored, passOver && passStored);
    endGroup();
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
    this.#elements().scan(rangeOfGroup(start), ({ key }) => hashes.push(hashIn(key)) > 0);
    return this.#sorted({ start, hashes });
  }

  /** Each pass compares the names with one of them. Only equal samples need another pass. */
  #sorted({ start, hashes: stored }: Group): Group {
    const hashes: string[] = [];
    const unsorted = [[...stored].sort(compareTexts)];
    for (let some = unsorted.pop(); some !== undefined; some = unsorted.pop()) {
      const [pivot] = some;
      if (pivot === undefined) continue;
      if (some.length === 1) {
        hashes.push(pivot);
        continue;
      }
      const name = copyOf(this.#partsOf(start, pivot).name);
      const differences = some.map((hash) =>
        differenceOf(hash, this.#partsOf(start, hash).name, name),
      );
      differences.sort((one, other) => compareDifferences(other, one));
      for (const [at, difference] of differences.entries()) {
        const before = differences[at - 1];
        if (before === undefined || compareDifferences(before, difference) !== 0) unsorted.push([]);
        unsorted.at(-1)?.push(difference.hash);
      }
    }
    this.#known = { start, hashes };
    return this.#known;
  }

  #partsOf(start: Buffer, hash: string): ReturnType<typeof partsOf> {
    const name = Buffer.concat([start.subarray(-NAME_BYTES_MAX), Buffer.from(hash, "latin1")]);
    const record = this.#elements().find(keyByBytes(this.#id, "name", name));
    assert(record !== undefined, "a member has a record by name");
    return partsOf(record);
  }

  /** Like a stored record, the result is valid only until the next call of the store. */
  #recordOf({ start, hashes }: Group, place: number): ElementRecord {
    const { name, value } = this.#partsOf(start, hashes[place] ?? "");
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

function isInGroup(key: ByteRange | undefined): key is ByteRange {
  return key !== undefined && isLongName(nameInKey(key));
}

function startOf(key: ByteRange): Buffer {
  return Buffer.from(key.bytes.subarray(key.from, nameInKey(key).from + NAME_BYTES_MAX));
}

function hashIn(key: ByteRange): string {
  const { bytes, from, to } = nameInKey(key);
  return textOf({ bytes, from: from + NAME_BYTES_MAX, to });
}

function rangeOfGroup(start: Buffer): { readonly start: ByteRange; readonly end: ByteRange } {
  return {
    start: wholeOf(Buffer.concat([start, BEFORE_HASHES])),
    end: wholeOf(Buffer.concat([start, BEHIND_HASHES])),
  };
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

function differenceOf(hash: string, name: ByteRange, pivot: ByteRange): Difference {
  const most = Math.min(name.to - name.from, pivot.to - pivot.from);
  let same = NAME_BYTES_MAX;
  while (same < most && name.bytes[name.from + same] === pivot.bytes[pivot.from + same]) same += 1;
  const from = name.from + same;
  const sample = textOf({ bytes: name.bytes, from, to: Math.min(name.to, from + SAMPLE_BYTES) });
  // The earlier a name differs, the further it is from the pivot.
  return { hash, distance: Math.sign(compareRanges(name, pivot)) * (2 ** 32 - same), sample };
}

function compareDifferences(one: Difference, other: Difference): number {
  if (one.distance !== other.distance) return one.distance - other.distance;
  return compareTexts(one.sample, other.sample);
}

function compareTexts(one: string, other: string): number {
  return one === other ? 0 : one < other ? -1 : 1;
}
