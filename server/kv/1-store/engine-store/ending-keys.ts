/**
 * An index of keys by deadline or by lease, in the same engine as the records:
 *
 *     kind 1 | number 8 | key
 *
 * So the index needs no memory, and survives the process together with the engine.
 *
 * - Skipping recently deleted entries may be slow in an engine. Keys are removed from the lowest
 *   number up, so the position of the first entry is remembered, and the next search begins there.
 */

import { type Int64, nextInt64, sortedAt, writeSorted } from "../../../../storage/index.ts";
import { type ByteRange, copyRange, wholeOf } from "../bytes/byte-range.ts";
import type { Engine } from "../engines/engine.ts";
import { weightOfKey } from "../records/key-length.ts";
import type { NumberedKey, NumberedKeys } from "../records/numbered-keys.ts";

/** The first byte of these entries. entry-keys.ts has the other kinds. */
export const BY_DEADLINE = 3;
export const BY_LEASE = 4;

const KEY_AT = 9;
const NOTHING = Buffer.alloc(0);

export class EndingKeys implements NumberedKeys {
  readonly #engine: Engine;
  readonly #kind: number;
  readonly #counted: { readonly count: number } | undefined;
  /** No entry comes before this key. */
  #first: Buffer;

  /** The store keeps `counted` up to date. */
  constructor(engine: Engine, kind: number, counted?: { readonly count: number }) {
    this.#counted = counted;
    this.#engine = engine;
    this.#kind = kind;
    this.#first = this.#entryKey(0);
  }

  get size(): number | undefined {
    return this.#counted?.count;
  }

  add(number: Int64, key: ByteRange): void {
    const entryKey = this.#entryKey(number, key);
    if (entryKey.compare(this.#first) < 0) this.#first = entryKey;
    this.#engine.put(entryKey, NOTHING);
  }

  remove(number: Int64, key: ByteRange): void {
    this.#engine.delete(this.#entryKey(number, key));
  }

  first(lowest: Int64 = 0): NumberedKey | undefined {
    const [found] = this.#read(lowest, undefined, 1);
    if (found === undefined) return undefined;
    return { number: sortedAt(found, 1), key: keyIn(found) };
  }

  keysOf(number: Int64): readonly ByteRange[] {
    return this.#read(number, number, Number.POSITIVE_INFINITY).map(keyIn);
  }

  upTo(highest: number, weightMax: number): readonly ByteRange[] {
    return this.#read(0, highest, weightMax).map(keyIn);
  }

  /** Returns copies of the entry keys with numbers from `lowest` to `highest`, inclusive. */
  #read(lowest: Int64, highest: Int64 | undefined, weightMax: number): readonly Buffer[] {
    const from = this.#entryKey(lowest);
    const isFromFirst = from.compare(this.#first) <= 0;
    const start = isFromFirst ? this.#first : from;
    const end =
      highest === undefined ? Buffer.of(this.#kind + 1) : this.#entryKey(nextInt64(highest));
    const found: Buffer[] = [];
    let weight = 0;
    this.#engine.scan({ start, end, reverse: false }, (entryKey) => {
      const bytes = Buffer.from(entryKey);
      found.push(bytes);
      weight += weightOfKey({ bytes, from: KEY_AT, to: bytes.length });
      return weight < weightMax;
    });
    if (isFromFirst && start.compare(end) < 0) this.#first = found[0] ?? end;
    return found;
  }

  #entryKey(number: Int64, key?: ByteRange): Buffer {
    const keyBytes = key === undefined ? 0 : key.to - key.from;
    const bytes = Buffer.allocUnsafe(KEY_AT + keyBytes);
    bytes[0] = this.#kind;
    writeSorted(bytes, number, 1);
    if (key !== undefined) copyRange(key, bytes, KEY_AT);
    return bytes;
  }
}

function keyIn(entry: Buffer): ByteRange {
  return wholeOf(entry.subarray(KEY_AT));
}
