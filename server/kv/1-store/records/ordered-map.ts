/**
 * A map sorted by byte string, based on sorted-btree.
 *
 * - Keys are latin1 strings with one character per byte, so `<` is byte order.
 * - `clone` is O(1): the two trees share their nodes until one of them writes (copy on write), so a
 *   clone without writes is a pinned state of the whole map.
 */
import sortedBtree from "sorted-btree";
import { bulkLoad } from "sorted-btree/extended/bulkLoad.js";
import type { ByteString } from "./record.ts";

/** Wide nodes save memory and shorten searches; narrow ones are cheaper to copy after a clone. */
const NODE_SIZE_MAX = 64;

/** Leaves some room in the leaves of a loaded tree, so that later inserts need not split them. */
const LOAD_FACTOR = 0.9;

/** A visitor returns this to end a scan. */
const STOP = { break: 0 } as const;

export function compareByteStrings(a: ByteString, b: ByteString): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

export class OrderedMap<Value> {
  readonly #tree: sortedBtree.default<ByteString, Value>;

  constructor(
    tree = new sortedBtree.default<ByteString, Value>(undefined, compareByteStrings, NODE_SIZE_MAX),
  ) {
    this.#tree = tree;
  }

  /** Builds the tree bottom-up in O(n). The keys must be strictly ascending. */
  static fromSorted<Value>(keys: ByteString[], values: Value[]): OrderedMap<Value> {
    return new OrderedMap(bulkLoad(keys, values, NODE_SIZE_MAX, compareByteStrings, LOAD_FACTOR));
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: ByteString): Value | undefined {
    return this.#tree.get(key);
  }

  set(key: ByteString, value: Value): void {
    this.#tree.set(key, value);
  }

  delete(key: ByteString): boolean {
    return this.#tree.delete(key);
  }

  clone(): OrderedMap<Value> {
    return new OrderedMap(this.#tree.clone());
  }

  /**
   * Visits [start, end) in order until the visitor returns false; without `end`, up to the last
   * key. The visitor must not write to this map.
   */
  scan(
    start: ByteString,
    end: ByteString | undefined,
    visit: (key: ByteString, value: Value) => boolean,
  ): void {
    const last = end ?? this.#tree.maxKey();
    if (last === undefined || start > last) return;
    const includesLast = end === undefined;
    this.#tree.forRange(start, last, includesLast, (key, value) =>
      visit(key, value) ? undefined : STOP,
    );
  }

  /** Returns all pairs in order. One array is reused for every pair. */
  entries(): IterableIterator<[ByteString, Value]> {
    return this.#tree.entries(undefined, []);
  }
}
