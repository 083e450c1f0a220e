/**
 * The keys with a slot, found by hash or visited in order.
 *
 * While a store is filled at a start, new keys enter the hash index at once, but wait for the tree:
 * a sorted batch is inserted several times faster than its keys one by one. Whatever needs the
 * order inserts the waiting keys first, so no caller can tell the difference.
 */

import type { ByteRange } from "../bytes/byte-range.ts";
import type { ImageParts, ImageReader } from "../image/image-parts.ts";
import type { KeyRange } from "../records/record-store.ts";
import { forgetHash, HashIndex } from "./hash-index.ts";
import type { Item } from "./item.ts";
import type { Items } from "./items.ts";
import type { Slots } from "./slots.ts";
import { sortedSlots } from "./sort-slots.ts";
import { KeyTree, type VisitSlot } from "./tree.ts";

/** These limits keep a batch within some tens of milliseconds. */
const WAITING_KEYS_MAX = 65_536;
const WAITING_BYTES_MAX = 4 * 1024 * 1024;

export class Keys {
  readonly #items: Items;
  readonly #slots: Slots;
  readonly #index: HashIndex;
  readonly #tree: KeyTree;
  /**
   * Caches the last look-up, because an operation looks its key up several times before it writes.
   */
  #lastKey: ByteRange | undefined;
  #lastSlot = 0;
  /** The keys of this slot and of all later ones are not in the tree yet. */
  #firstWaiting: number;
  #waitingBytes = 0;
  /** The waiting keys that were deleted, and may be living again. */
  readonly #deleted = new Set<number>();

  constructor(slots: Slots, items: Items) {
    this.#slots = slots;
    this.#items = items;
    this.#firstWaiting = slots.end;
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
    this.insertWaiting();
    this.#tree.scan(range, revision, visit);
  }

  /** Returns the number of living keys in a range. */
  count(range: KeyRange): number {
    this.insertWaiting();
    return this.#tree.count(range);
  }

  /** Returns the slot of the living key with rank `place` in the range; 0 for none. */
  nth(range: KeyRange, place: number): number {
    this.insertWaiting();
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
    if (newest.slot >= this.#firstWaiting) this.#deleted.add(newest.slot);
    else if (newest.isDeletion) this.#tree.markDeleted(newest.slot, newest.revision);
    else this.#tree.markLiving(newest.slot);
  }

  /** Adds the first version of a key without a slot. `mayWait`: for the tree, in a batch. */
  add(key: ByteRange, item: Item, mayWait: boolean): void {
    const slot = this.#slots.take(item.position);
    item.slot = slot;
    this.#index.add(key, slot);
    this.forgetLast();
    if (mayWait && slot >= this.#firstWaiting) {
      this.#waitingBytes += key.to - key.from;
      const isFull = this.#slots.end - this.#firstWaiting === WAITING_KEYS_MAX;
      if (isFull || this.#waitingBytes >= WAITING_BYTES_MAX) this.insertWaiting();
      return;
    }
    if (slot > this.#firstWaiting) this.insertWaiting();
    else {
      if (slot === this.#firstWaiting) this.#firstWaiting += 1;
      this.#tree.insert({ key, slot });
    }
  }

  insertWaiting(): void {
    if (this.#firstWaiting < this.#slots.end) this.#insertFrom(this.#firstWaiting);
  }

  #insertFrom(first: number): void {
    const { end } = this.#slots;
    this.#firstWaiting = end;
    this.#waitingBytes = 0;
    this.#tree.insertSorted(sortedSlots(first, end, this.#items));
    for (const slot of this.#deleted) this.turn(this.#items.newestOf(slot));
    this.#deleted.clear();
  }

  /** Removes a key whose last version is gone. */
  remove(item: Item): void {
    const { key, slot } = item;
    if (slot >= this.#firstWaiting) this.insertWaiting();
    this.#tree.remove(slot);
    this.forgetLast();
    this.#index.remove(key, slot);
    this.#slots.free(slot);
  }

  *image(): ImageParts {
    this.insertWaiting();
    yield* this.#slots.image();
    yield* this.#index.image();
    yield* this.#tree.image();
  }

  /** The chunks must be resumed already. */
  resume(image: ImageReader): void {
    this.#slots.resume(image);
    this.#firstWaiting = this.#slots.end;
    this.#index.resume(image);
    this.#tree.resume(image);
  }

  /** Throws if an invariant does not hold. Returns the number of keys. */
  check(): number {
    this.insertWaiting();
    return this.#tree.check();
  }
}
