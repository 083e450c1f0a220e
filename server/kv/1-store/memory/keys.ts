/** The keys with a slot, found by hash or visited in order. */
import type { ByteRange } from "../bytes/byte-range.ts";
import type { KeyRange } from "../records/record-store.ts";
import { forgetHash, HashIndex } from "./hash-index.ts";
import type { Item } from "./item.ts";
import type { Items } from "./items.ts";
import type { Slots } from "./slots.ts";
import { KeyTree, type VisitSlot } from "./tree.ts";

export class Keys {
  readonly #slots: Slots;
  readonly #index: HashIndex;
  readonly #tree: KeyTree;
  /**
   * Caches the last look-up, because an operation looks its key up several times before it writes.
   */
  #lastKey: ByteRange | undefined;
  #lastSlot = 0;

  constructor(slots: Slots, items: Items) {
    this.#slots = slots;
    this.#index = new HashIndex(items);
    this.#tree = new KeyTree(items);
  }

  /** Returns the slot of the key; 0 for none. */
  find(key: ByteRange): number {
    if (key !== this.#lastKey) this.#lastSlot = this.#index.find(key);
    this.#lastKey = key;
    return this.#lastSlot;
  }

  /** Clears the cached look-up, to release the key's buffer, which may be a large command. */
  forgetLast(): void {
    this.#lastKey = undefined;
    forgetHash();
  }

  /** Visits the living keys, and at least all others that were deleted after `revision`. */
  scan(range: KeyRange, revision: number, visit: VisitSlot): void {
    this.#tree.scan(range, revision, visit);
  }

  /** Returns the number of living keys in a range. */
  count(range: KeyRange): number {
    return this.#tree.count(range);
  }

  /** Returns the slot of the living key with rank `place` in the range; 0 for none. */
  nth(range: KeyRange, place: number): number {
    if (place !== 0) return this.#tree.nth(range, place);
    let first = 0;
    this.#tree.scan(range, Number.POSITIVE_INFINITY, (slot) => {
      first = slot;
      return false;
    });
    return first;
  }

  /** Called when the newest version of a key changed from a record to a deletion, or back. */
  turn(newest: Item): void {
    if (newest.isDeletion) this.#tree.markDeleted(newest.slot, newest.revision);
    else this.#tree.markLiving(newest.slot);
  }

  /** Adds the first version of a key without a slot. `isLast`: the key sorts after all others. */
  add(key: ByteRange, item: Item, isLast = false): void {
    const slot = this.#slots.take(item.position);
    item.slot = slot;
    this.#index.add(key, slot);
    this.forgetLast();
    this.#tree.insert({ key, slot, isLast });
  }

  /** Removes a key whose last version is gone. */
  remove(item: Item): void {
    const { key, slot } = item;
    this.#tree.remove(slot);
    this.forgetLast();
    this.#index.remove(key, slot);
    this.#slots.free(slot);
  }

  /** Throws if an invariant does not hold. Returns the number of keys. */
  check(): number {
    return this.#tree.check();
  }
}
