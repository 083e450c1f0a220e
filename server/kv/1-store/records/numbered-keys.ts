/**
 * Keys sorted by a number: their expiry or their lease. This index is derived from the records, so
 * it is not in snapshots.
 *
 * For records in memory, the index is a separate store, outside the heap like the records.
 * An engine stores the index beside its records (engine-store/ending-keys.ts).
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { type Int64, sortedAt, writeSorted } from "../../../../storage/index.ts";
import { type ByteRange, copyRange, rangeOf, wholeOf } from "../bytes/byte-range.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { PackedStore } from "../packed/packed-store.ts";

const NUMBER_BYTES = 8;
/** An indexed key may be a few bytes longer than the name that a client gave. */
const KEY_BYTES_MAX = LIMITS.keyBytesMax + 16;
const NOTHING = rangeOf("");
const WRITTEN = {
  type: "binary",
  revision: 1,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
} as const;

export interface NumberedKey {
  readonly number: Int64;
  /** A copy of the key. */
  readonly key: ByteRange;
}

export interface NumberedKeys {
  /** Undefined in an engine, which does not count the keys. */
  readonly size: number | undefined;
  add(number: Int64, key: ByteRange): void;
  /** Removes a key that was added before. */
  remove(number: Int64, key: ByteRange): void;
  /** Returns the key with the lowest number, from `lowest` on. */
  first(lowest?: Int64): NumberedKey | undefined;
  /** Returns copies of all keys with this number. The caller of `add` limits how many there are. */
  keysOf(number: Int64): readonly ByteRange[];
  /** Returns copies of the first `countMax` keys with numbers up to `highest`, in order. */
  upTo(highest: number, countMax: number): readonly ByteRange[];
}

export class NumberedKeysInMemory implements NumberedKeys {
  /** The hash of this store is not used. */
  readonly #entries = new PackedStore(new HashSum());
  readonly #scratch = Buffer.allocUnsafeSlow(NUMBER_BYTES + KEY_BYTES_MAX);

  get size(): number {
    return this.#entries.size;
  }

  add(number: Int64, key: ByteRange): void {
    this.#entries.put(this.#entryOf(number, key), NOTHING, WRITTEN);
  }

  remove(number: Int64, key: ByteRange): void {
    this.#entries.remove(this.#entryOf(number, key), WRITTEN.revision);
  }

  first(lowest: Int64 = 0): NumberedKey | undefined {
    const [first] = this.#from(lowest, 1);
    return first;
  }

  keysOf(number: Int64): readonly ByteRange[] {
    const found = this.#from(number, Number.POSITIVE_INFINITY, number);
    return found.map(({ key }) => key);
  }

  upTo(highest: number, countMax: number): readonly ByteRange[] {
    return this.#from(0, countMax, highest).map(({ key }) => key);
  }

  #from(lowest: Int64, countMax: number, highest: Int64 = Number.POSITIVE_INFINITY): NumberedKey[] {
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
