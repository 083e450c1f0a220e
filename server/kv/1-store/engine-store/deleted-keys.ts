/**
 * An index of deleted keys, in the same engine as the records. A key stays in the index for as long
 * as its deletion can be read:
 *
 *     7 | part 8 | key     position of the deletion among the changes 8
 *
 * A read of the past needs the keys that were deleted since then, sorted and merged with the
 * records. So the history is divided into parts with sorted keys: only the parts since then are
 * merged, and earlier deletions cost nothing.
 */

import { writeSorted } from "../../../../storage/index.ts";
import { type ByteRange, compareRanges, copyRange, wholeOf } from "../bytes/byte-range.ts";
import { asBuffer } from "../bytes/bytes.ts";
import type { Engine } from "../engines/engine.ts";
import type { KeyRange } from "../records/record-store.ts";

/** The first byte of these entries. entry-keys.ts and ending-keys.ts use 1 to 6. */
const DELETED = 7;
/**
 * The number of changes in a part. A whole history has about fifty parts, and a scan may have to
 * seek in each of them.
 */
const PART_CHANGES = 8_192;
const KEY_AT = 9;
const PLACE_BYTES = 8;
/** The first read is small, for callers that need only one or two keys. */
const KEYS_AT_FIRST = 4;
const KEYS_AT_ONCE = 256;

export class DeletedKeys {
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  add(key: ByteRange, place: number): void {
    const value = Buffer.allocUnsafe(PLACE_BYTES);
    writeSorted(value, place, 0);
    this.#engine.put(entryKey(partOf(place), key), value);
  }

  /** Removes the deletion at `place`. The entry stays if the key was deleted again in that part. */
  remove(key: ByteRange, place: number): void {
    const entry = entryKey(partOf(place), key);
    const value = this.#engine.get(entry);
    if (value !== undefined && placeIn(value) === place) this.#engine.delete(entry);
  }

  /** Returns the keys of a range that were deleted at the positions from `first` to `last`. */
  since(first: number, last: number, range: KeyRange): MergedKeys {
    const parts: PartOfKeys[] = [];
    for (let part = partOf(first); part <= partOf(last); part += 1) {
      parts.push(new PartOfKeys(this.#engine, part, first, range));
    }
    return new MergedKeys(parts, range.reverse === true);
  }
}

/** Filters a short, unsorted list of keys by `range`, and sorts the result. */
export function sortedKeys(keys: readonly ByteRange[], range: KeyRange): MergedKeys {
  const { start, end, reverse = false } = range;
  const found = keys.filter(
    (key) => compareRanges(key, start) >= 0 && (end === undefined || compareRanges(key, end) < 0),
  );
  found.sort((a, b) => (reverse ? compareRanges(b, a) : compareRanges(a, b)));
  return new MergedKeys([new ListedKeys(found)], reverse);
}

/** Sorted in the direction of the scan; may contain a key twice. */
interface KeySource {
  readonly next: ByteRange | undefined;
  pass(): void;
}

class ListedKeys implements KeySource {
  readonly #keys: readonly ByteRange[];
  #at = 0;

  constructor(keys: readonly ByteRange[]) {
    this.#keys = keys;
  }

  get next(): ByteRange | undefined {
    return this.#keys[this.#at];
  }

  pass(): void {
    this.#at += 1;
  }
}

/** Merges keys in the order of a scan, without duplicates. */
export class MergedKeys {
  readonly #parts: readonly KeySource[];
  readonly #isReverse: boolean;
  #next: ByteRange | undefined;

  constructor(parts: readonly KeySource[], isReverse: boolean) {
    this.#parts = parts;
    this.#isReverse = isReverse;
    this.#next = this.#first();
  }

  get next(): ByteRange | undefined {
    return this.#next;
  }

  /**
   * Returns a negative number if the next key comes before `key` in the scan, and a positive number
   * if it comes after `key` or no key is left.
   */
  compare(key: ByteRange): number {
    const next = this.#next;
    if (next === undefined) return 1;
    return this.#isReverse ? compareRanges(key, next) : compareRanges(next, key);
  }

  pass(): void {
    const passed = this.#next;
    if (passed === undefined) return;
    for (const part of this.#parts) {
      while (part.next !== undefined && compareRanges(part.next, passed) === 0) part.pass();
    }
    this.#next = this.#first();
  }

  #first(): ByteRange | undefined {
    let first: ByteRange | undefined;
    for (const { next } of this.#parts) {
      if (next === undefined) continue;
      const isNearer = first === undefined || compareRanges(next, first) < 0 !== this.#isReverse;
      if (isNearer) first = next;
    }
    return first;
  }
}

/** Reads keys in batches, because an engine cannot pause one scan while another scan runs. */
class PartOfKeys implements KeySource {
  readonly #engine: Engine;
  readonly #first: number;
  readonly #isReverse: boolean;
  /** The bounds of the entries that are still unread. */
  #start: Buffer;
  #end: Buffer;
  #keys: ByteRange[] = [];
  #at = 0;
  #wanted = KEYS_AT_FIRST;
  #isRead = false;

  constructor(engine: Engine, part: number, first: number, range: KeyRange) {
    this.#engine = engine;
    this.#first = first;
    this.#isReverse = range.reverse === true;
    this.#start = entryKey(part, range.start);
    this.#end = range.end === undefined ? entryKey(part + 1) : entryKey(part, range.end);
    this.#read();
  }

  get next(): ByteRange | undefined {
    return this.#keys[this.#at];
  }

  pass(): void {
    this.#at += 1;
    if (this.#at === this.#keys.length && !this.#isRead) this.#read();
  }

  #read(): void {
    const keys: ByteRange[] = [];
    const range = { start: this.#start, end: this.#end, reverse: this.#isReverse };
    this.#isRead = true;
    this.#engine.scan(range, (found, value) => {
      if (keys.length === this.#wanted) {
        this.#isRead = false;
        return false;
      }
      if (placeIn(value) < this.#first) return true;
      const entry = Buffer.from(found);
      keys.push(wholeOf(entry.subarray(KEY_AT)));
      if (this.#isReverse) this.#end = entry;
      else this.#start = Buffer.concat([entry, Buffer.of(0)]);
      return true;
    });
    this.#keys = keys;
    this.#at = 0;
    this.#wanted = KEYS_AT_ONCE;
  }
}

function partOf(place: number): number {
  return Math.floor(place / PART_CHANGES);
}

function placeIn(value: Uint8Array): number {
  const bytes = asBuffer(value);
  return bytes.readUInt32BE(0) * 2 ** 32 + bytes.readUInt32BE(4);
}

function entryKey(part: number, key?: ByteRange): Buffer {
  const bytes = Buffer.allocUnsafe(KEY_AT + (key === undefined ? 0 : key.to - key.from));
  bytes[0] = DELETED;
  writeSorted(bytes, part, 1);
  if (key !== undefined) copyRange(key, bytes, KEY_AT);
  return bytes;
}
