/**
 * A group is the members of a sorted set whose keys differ only in the hash of a long name
 * (formats/element-key.ts). This file orders the hashes of a group by the whole names.
 *
 * - Sorting keeps a fixed number of bytes for each member, since the names may not fit into memory.
 * - The meter counts the calls of the store, so they must not depend on the runtime's way to sort.
 */
import { assert } from "../../../../raft/index.ts";
import { progressed } from "../../../platform/progress.ts";
import {
  type ByteRange,
  compareRanges,
  copyOf,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import { partsOf } from "../formats/element.ts";
import {
  type CollectionId,
  isLongName,
  keyByBytes,
  NAME_BYTES_MAX,
  nameInKey,
} from "../formats/element-key.ts";

export interface GroupPlace {
  readonly id: CollectionId;
  /** The beginning of the members' keys, which ends with the prefix of their names. */
  readonly start: Buffer;
}

/** For each hash that has changed, whether the group has it now. */
export type GroupChanges = Map<string, boolean>;

type Elements = Pick<RecordView, "find" | "scan">;

/** How a name differs from the one with which its group is compared. */
interface Difference {
  readonly hash: string;
  /** Increases with the order of the names. */
  readonly distance: number;
  /** The name from its first different byte on. */
  readonly sample: string;
}

/** A group of up to this size is sorted each time. The meter depends on this number. */
export const FEW_MEMBERS = 16;
const SAMPLE_BYTES = 64;
const BEFORE_HASHES = Buffer.of(0);
const BEHIND_HASHES = Buffer.alloc(33, 0xff);

/** The hashes in all kept orders, beside those of the newest one. They take about 16 MiB. */
const KEPT_HASHES_MAX = 250_000;

/**
 * The orders of the groups that were read last, so that no command sorts a large group again.
 * They are no part of the state, and no result depends on them.
 */
export class KeptOrders {
  readonly #elements: Elements;
  /** By the start of the group. The one that was read last comes last. */
  readonly #kept = new Map<string, { hashes: readonly string[]; changes: GroupChanges }>();
  #hashCount = 0;

  constructor(elements: Elements) {
    this.#elements = elements;
  }

  /** Must be called for each record of an element that is written or removed. */
  note(key: ByteRange, exists: boolean): void {
    if (this.#kept.size === 0 || !isInGroup(key)) return;
    const start = startOf(key).toString("latin1");
    const kept = this.#kept.get(start);
    if (kept === undefined) return;
    // This also frees the order of a deleted collection.
    if (kept.changes.set(hashIn(key), exists).size >= kept.hashes.length) this.#forget(start);
  }

  /** The result never changes. */
  of(group: GroupPlace): readonly string[] {
    const start = group.start.toString("latin1");
    const kept = this.#kept.get(start);
    const hashes =
      kept === undefined
        ? orderOfGroup(this.#elements, group)
        : withChanges(this.#elements, group, kept.hashes, kept.changes);
    this.#forget(start);
    for (const oldest of this.#kept.keys()) {
      if (this.#hashCount <= KEPT_HASHES_MAX) break;
      this.#forget(oldest);
    }
    if (hashes.length > FEW_MEMBERS) {
      this.#kept.set(start, { hashes, changes: new Map() });
      this.#hashCount += hashes.length;
    }
    return hashes;
  }

  #forget(start: string): void {
    this.#hashCount -= this.#kept.get(start)?.hashes.length ?? 0;
    this.#kept.delete(start);
  }
}

export function orderOfGroup(elements: Elements, group: GroupPlace): readonly string[] {
  const hashes: string[] = [];
  elements.scan(rangeOfGroup(group.start), ({ key }) => hashes.push(hashIn(key)) > 0);
  return sortedByName(elements, group, hashes);
}

/** Reads only the names of the new members, and those that a binary search compares with them. */
export function withChanges(
  elements: Elements,
  group: GroupPlace,
  hashes: readonly string[],
  changes: GroupChanges,
): readonly string[] {
  if (changes.size === 0) return hashes;
  const staying = hashes.filter((hash) => !changes.has(hash));
  const added = [...changes].flatMap(([hash, exists]) => (exists ? [hash] : []));
  if (added.length > staying.length / 8)
    return sortedByName(elements, group, staying.concat(added));
  const pieces: (readonly string[])[] = [];
  let from = 0;
  for (const hash of sortedByName(elements, group, added)) {
    const name = copyOf(memberOf(elements, group, hash).name);
    let low = from;
    for (let high = staying.length; low < high; ) {
      const middle = (low + high) >> 1;
      const other = memberOf(elements, group, staying[middle] ?? "").name;
      if (compareRanges(other, name) < 0) low = middle + 1;
      else high = middle;
    }
    pieces.push(staying.slice(from, low), [hash]);
    from = low;
  }
  return added.length === 0 ? staying : [...pieces, staying.slice(from)].flat();
}

/** Each pass compares the names with one of them. Only equal samples need another pass. */
export function sortedByName(
  elements: Elements,
  group: GroupPlace,
  stored: readonly string[],
): readonly string[] {
  const hashes: string[] = [];
  const unsorted = [[...stored].sort(compareTexts)];
  for (let some = unsorted.pop(); some !== undefined; some = unsorted.pop()) {
    const [pivot] = some;
    if (pivot === undefined) continue;
    if (some.length === 1) {
      hashes.push(pivot);
      continue;
    }
    const name = copyOf(memberOf(elements, group, pivot).name);
    const differences = some.map((hash) =>
      differenceOf(hash, memberOf(elements, group, hash).name, name),
    );
    differences.sort((one, other) => compareDifferences(other, one));
    for (const [at, difference] of differences.entries()) {
      const before = differences[at - 1];
      if (before === undefined || compareDifferences(before, difference) !== 0) unsorted.push([]);
      unsorted.at(-1)?.push(difference.hash);
    }
  }
  return hashes;
}

export function memberOf(
  elements: Elements,
  { id, start }: GroupPlace,
  hash: string,
): ReturnType<typeof partsOf> {
  progressed();
  const name = Buffer.concat([start.subarray(-NAME_BYTES_MAX), Buffer.from(hash, "latin1")]);
  const record = elements.find(keyByBytes(id, "name", name));
  assert(record !== undefined, "a member has a record by name");
  return partsOf(record);
}

export function isInGroup(key: ByteRange | undefined): key is ByteRange {
  return key !== undefined && isLongName(nameInKey(key));
}

export function startOf(key: ByteRange): Buffer {
  return Buffer.from(key.bytes.subarray(key.from, nameInKey(key).from + NAME_BYTES_MAX));
}

export function hashIn(key: ByteRange): string {
  const { bytes, from, to } = nameInKey(key);
  return textOf({ bytes, from: from + NAME_BYTES_MAX, to });
}

export function rangeOfGroup(start: Buffer): {
  readonly start: ByteRange;
  readonly end: ByteRange;
} {
  return {
    start: wholeOf(Buffer.concat([start, BEFORE_HASHES])),
    end: wholeOf(Buffer.concat([start, BEHIND_HASHES])),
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
