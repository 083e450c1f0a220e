/**
 * Keys sorted by a number: their expiry or their lease. This index is derived from the records, so
 * it is not in snapshots.
 *
 * For records in memory, the index is a separate store, outside the heap like the records.
 * An engine stores the index beside its records (engine-store/ending-keys.ts).
 */

import { type Int64, sortedAt, writeSorted } from "../../../../storage/index.ts";
import {
  type ByteRange,
  compareRanges,
  copyRange,
  lengthOf,
  rangeOf,
  wholeOf,
} from "../bytes/byte-range.ts";
import { asBuffer } from "../bytes/bytes.ts";
import { SkipListEngine } from "../engines/skip-list.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { PackedStore } from "../packed/packed-store.ts";
import { type Change, CollectedEntries } from "./collected-entries.ts";
import { LONG_KEY_BYTES_MAX, weightOfKey } from "./key-length.ts";

const NUMBER_BYTES = 8;
/** Longer keys do not fit into the pages of a packed store. */
const PACKED_KEY_BYTES_MAX = 2_048;
/** Sorts after the entries of all numbers. */
const BEHIND_NUMBERS = Buffer.alloc(NUMBER_BYTES + LONG_KEY_BYTES_MAX + 1, 0xff);
const NOTHING = rangeOf("");
const WRITTEN = {
  type: "binary",
  revision: 1,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
} as const;
const LOADED = { ...WRITTEN, createRevision: WRITTEN.revision, version: 1 } as const;

export interface NumberedKey {
  readonly number: Int64;
  /** A copy of the key. */
  readonly key: ByteRange;
}

export interface NumberedKeys {
  /** An engine counts only the keys with a deadline, and may miss some (`ExpiringCount`). */
  readonly size: number | undefined;
  add(number: Int64, key: ByteRange): void;
  /** Removes a key that was added before. */
  remove(number: Int64, key: ByteRange): void;
  /**
   * Lets an empty index collect the following changes, and sort them all at once. That is several
   * times faster, but blocks for as long. `build` or the first read ends it.
   */
  collect?(): void;
  build?(): void;
  /** Returns the key with the lowest number, from `lowest` on. */
  first(lowest?: Int64): NumberedKey | undefined;
  /** Returns copies of all keys with this number. The caller of `add` limits how many there are. */
  keysOf(number: Int64): readonly ByteRange[];
  /**
   * Returns copies of the first keys with numbers up to `highest`, in order. The last one is the
   * first with which their weights reach `weightMax`.
   */
  upTo(highest: number, weightMax: number): readonly ByteRange[];
}

export class NumberedKeysInMemory implements NumberedKeys {
  /** The hash of this store is not used. */
  readonly #entries = new PackedStore(new HashSum());
  readonly #scratch = Buffer.allocUnsafeSlow(NUMBER_BYTES + PACKED_KEY_BYTES_MAX);
  /** The entries of longer keys. */
  readonly #longEntries = new SkipListEngine();
  #longCount = 0;
  #collected: CollectedEntries | undefined;

  get size(): number {
    this.build();
    return this.#entries.size + this.#longCount;
  }

  add(number: Int64, key: ByteRange): void {
    if (key.to - key.from <= PACKED_KEY_BYTES_MAX) {
      this.#change(this.#entryOf(number, key), 1);
      return;
    }
    this.#longEntries.put(longEntryOf(number, key), NOTHING.bytes);
    this.#longCount += 1;
  }

  remove(number: Int64, key: ByteRange): void {
    if (key.to - key.from <= PACKED_KEY_BYTES_MAX) {
      this.#change(this.#entryOf(number, key), -1);
      return;
    }
    this.#longEntries.delete(longEntryOf(number, key));
    this.#longCount -= 1;
  }

  #change(entry: ByteRange, change: Change): void {
    if (this.#collected !== undefined) {
      this.#collected.push(entry, change);
      if (this.#collected.isFull) this.build();
    } else if (change === 1) this.#entries.put(entry, NOTHING, WRITTEN);
    else this.#entries.remove(entry, WRITTEN.revision);
  }

  collect(): void {
    if (this.#entries.size === 0) this.#collected ??= new CollectedEntries();
  }

  build(): void {
    const collected = this.#collected;
    if (collected === undefined) return;
    this.#collected = undefined;
    collected.forEachSorted((entry) => this.#entries.load(entry, NOTHING, LOADED));
    this.#entries.begin(WRITTEN.revision);
  }

  first(lowest: Int64 = 0): NumberedKey | undefined {
    const [first] = this.#from(lowest, 1);
    return first;
  }

  keysOf(number: Int64): readonly ByteRange[] {
    const found = this.#from(number, Number.POSITIVE_INFINITY, number);
    return found.map(({ key }) => key);
  }

  upTo(highest: number, weightMax: number): readonly ByteRange[] {
    const keys: ByteRange[] = [];
    let weight = 0;
    for (const { key } of this.#from(0, weightMax, highest)) {
      keys.push(key);
      weight += weightOfKey(key);
      if (weight >= weightMax) break;
    }
    return keys;
  }

  #from(lowest: Int64, countMax: number, highest: Int64 = Number.POSITIVE_INFINITY): NumberedKey[] {
    this.build();
    const found: NumberedKey[] = [];
    const start = wholeOf(Buffer.alloc(NUMBER_BYTES));
    writeSorted(start.bytes, lowest, 0);
    this.#entries.scan({ start, end: undefined }, ({ key: { bytes, from, to } }) => {
      const entry = Buffer.from(bytes.subarray(from, to));
      const number = sortedAt(entry, 0);
      if (number > highest) return false;
      found.push({ number, key: wholeOf(entry.subarray(NUMBER_BYTES)) });
      return found.length < countMax;
    });
    if (this.#longCount === 0) return found;
    const long = this.#longFrom(start.bytes, countMax, highest);
    return [...found, ...long].sort(compareNumbered).slice(0, countMax);
  }

  #longFrom(start: Buffer, countMax: number, highest: Int64): NumberedKey[] {
    const found: NumberedKey[] = [];
    this.#longEntries.scan({ start, end: BEHIND_NUMBERS, reverse: false }, (bytes) => {
      // The list never changes the bytes of a key, so they need no copy.
      const entry = asBuffer(bytes);
      const number = sortedAt(entry, 0);
      if (number > highest) return false;
      found.push({ number, key: wholeOf(entry.subarray(NUMBER_BYTES)) });
      return found.length < countMax;
    });
    return found;
  }

  /** The next call uses the same buffer. */
  #entryOf(number: Int64, key: ByteRange): ByteRange {
    const bytes = this.#scratch;
    writeSorted(bytes, number, 0);
    copyRange(key, bytes, NUMBER_BYTES);
    return { bytes, from: 0, to: NUMBER_BYTES + key.to - key.from };
  }
}

function longEntryOf(number: Int64, key: ByteRange): Buffer {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES + lengthOf(key));
  writeSorted(bytes, number, 0);
  copyRange(key, bytes, NUMBER_BYTES);
  return bytes;
}

function compareNumbered(a: NumberedKey, b: NumberedKey): number {
  if (a.number === b.number) return compareRanges(a.key, b.key);
  return a.number < b.number ? -1 : 1;
}
