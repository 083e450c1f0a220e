/**
 * Items that change in place. They are found by key in one step, visited in the order of their
 * keys, and can be pinned for a snapshot that is written while they continue to change.
 *
 * - The tree and the hash map have the same items under the same keys.
 * - `keep` must be called before an item is changed or removed, so that pins get a copy of it.
 *   Items that were added after the pin do not belong to it and are not copied.
 */
import { assert } from "../../../../raft/index.ts";
import { OrderedMap } from "./ordered-map.ts";
import type { ByteString } from "./record.ts";

export interface Pinnable<Copy> {
  /** A revision or a time. Later items never have a lower one. */
  readonly createdAt: number;
  /** Returns a copy that does not change any more. */
  copy(): Copy;
}

export class PinnableMap<Copy, Item extends Copy & Pinnable<Copy>> {
  readonly #ordered: OrderedMap<Item>;
  readonly #byKey: Map<ByteString, Item>;
  readonly #pins = new Set<PinnedItems<Copy, Item>>();

  /** The two maps must have the same items. */
  constructor(ordered = new OrderedMap<Item>(), byKey = new Map<ByteString, Item>()) {
    this.#ordered = ordered;
    this.#byKey = byKey;
  }

  get size(): number {
    return this.#ordered.size;
  }

  find(key: ByteString): Item | undefined {
    return this.#byKey.get(key);
  }

  /** There must be no item under this key yet. */
  insert(key: ByteString, item: Item): void {
    this.#ordered.set(key, item);
    this.#byKey.set(key, item);
  }

  /** `item` must be the result of `find` for this key. */
  delete(key: ByteString, item: Item): void {
    this.keep(key, item);
    this.#ordered.delete(key);
    this.#byKey.delete(key);
  }

  /** Must be called before `item`, the result of `find` for this key, changes. */
  keep(key: ByteString, item: Item): void {
    for (const pinned of this.#pins) pinned.keep(key, item);
  }

  /** Visits [start, end) as `OrderedMap.scan` does. */
  scan(
    start: ByteString,
    end: ByteString | undefined,
    visit: (key: ByteString, item: Item) => boolean,
  ): void {
    this.#ordered.scan(start, end, visit);
  }

  /** Pins all current items. `now` is the `createdAt` of an item that would be added now. */
  pin(now: number): PinnedItems<Copy, Item> {
    const pinned = new PinnedItems<Copy, Item>(this.#ordered.clone(), now);
    this.#pins.add(pinned);
    return pinned;
  }

  unpin(pinned: PinnedItems<Copy, Item>): void {
    assert(this.#pins.delete(pinned), "what is given back was pinned");
  }
}

/**
 * The items at the time of a pin: copies of those that changed since, and the originals of the
 * others.
 */
export class PinnedItems<Copy, Item extends Copy & Pinnable<Copy>> {
  readonly #ordered: OrderedMap<Item>;
  readonly #pinnedAt: number;
  readonly #changed = new Map<ByteString, Copy>();

  constructor(ordered: OrderedMap<Item>, pinnedAt: number) {
    this.#ordered = ordered;
    this.#pinnedAt = pinnedAt;
  }

  /** The number of copies for this pin. */
  get kept(): number {
    return this.#changed.size;
  }

  get size(): number {
    return this.#ordered.size;
  }

  /** Like `OrderedMap.scan`. A visited item must be read before the next change. */
  scan(
    start: ByteString,
    end: ByteString | undefined,
    visit: (key: ByteString, item: Copy) => boolean,
  ): void {
    this.#ordered.scan(start, end, (key, item) => visit(key, this.#changed.get(key) ?? item));
  }

  /** Copies an item only before its first change, when it still has the pinned state. */
  keep(key: ByteString, item: Item): void {
    const isPinned = item.createdAt <= this.#pinnedAt;
    if (isPinned && !this.#changed.has(key)) this.#changed.set(key, item.copy());
  }
}
