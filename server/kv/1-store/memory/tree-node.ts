/**
 * A node of the tree (tree.ts) with sorted entries. An entry is the slot of a key and six bytes of
 * the key as one number, so that a search seldom reads a key itself, which is elsewhere in memory.
 *
 * - All keys in and below a node begin with the same `#shared` bytes, and the six bytes are those
 *   after them. Otherwise keys with a long common prefix would all have equal numbers.
 * - A leaf has an entry for each of its keys. An inner node has the least key of each of its
 *   children.
 * - The slot of an entry is negative if its key is deleted, or if all keys below it are.
 */

import { assert, InvariantError } from "../../../../raft/index.ts";
import { type ByteRange, compareRanges, sharedLength } from "../bytes/byte-range.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
import type { KeyOfSlot } from "./slots.ts";

export const ENTRIES_MAX = 64;
/** A prefix as a double, then a slot. */
const ENTRY_BYTES = 12;
/** Node.js 24 stops optimizing a line that has used the last number of a `DataView`. */
const SPARE_BYTES = 4;
const PREFIX_BYTES = 6;
const TWO_24 = 2 ** 24;
/** The number of additional shared bytes that justifies reading all keys of a node once. */
const SHARED_BYTES_WORTH = 3;

export class TreeNode {
  readonly #keys: KeyOfSlot;
  readonly #bytes = Buffer.allocUnsafeSlow(ENTRIES_MAX * ENTRY_BYTES + SPARE_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  /** Undefined in a leaf. */
  readonly children: TreeNode[] | undefined;
  #count = 0;
  #shared = 0;
  /** No key in or below this node was deleted at a later revision. */
  #lastDeletion = 0;
  #living = 0;

  constructor(keys: KeyOfSlot, children: TreeNode[] | undefined) {
    this.#keys = keys;
    this.children = children;
  }

  /** Returns a leaf with these living keys, which are given in order. */
  static leafOf(keys: KeyOfSlot, slots: Int32Array): TreeNode {
    const leaf = new TreeNode(keys, undefined);
    for (let index = 0; index < slots.length; index += 1) leaf.#setSlot(index, slots[index] ?? 0);
    leaf.#count = slots.length;
    leaf.#living = slots.length;
    leaf.#share(leaf.#sharedByAll());
    return leaf;
  }

  /** For a leaf. */
  *image(): ImageParts {
    yield numbersPart([this.#shared, this.#lastDeletion]);
    yield { bytes: this.#bytes.subarray(0, this.#count * ENTRY_BYTES) };
  }

  static fromImage(keys: KeyOfSlot, image: ImageReader): TreeNode {
    const leaf = new TreeNode(keys, undefined);
    const [shared = 0, lastDeletion = 0] = image.numbers();
    leaf.#shared = shared;
    leaf.#lastDeletion = lastDeletion;
    leaf.#count = image.bytes().copy(leaf.#bytes) / ENTRY_BYTES;
    leaf.#living = leaf.livingBefore(leaf.#count);
    return leaf;
  }

  get count(): number {
    return this.#count;
  }

  /** The slot of the least key. */
  get least(): number {
    return this.slotAt(0);
  }

  slotAt(index: number): number {
    return Math.abs(this.#signedSlotAt(index));
  }

  /** Whether the entry's key is living; in an inner node, whether any key below the child is. */
  livesAt(index: number): boolean {
    return this.#signedSlotAt(index) > 0;
  }

  /** The number of keys in and below this node that are not deleted. */
  get living(): number {
    return this.#living;
  }

  get hasLiving(): boolean {
    return this.#living > 0;
  }

  /** Returns the number of living keys in and below the entries before `index`. */
  livingBefore(index: number): number {
    let living = 0;
    for (let at = 0; at < index; at += 1) {
      living += this.children?.[at]?.living ?? (this.livesAt(at) ? 1 : 0);
    }
    return living;
  }

  /**
   * Returns the index of the entry that contains the living key with rank `place`, which must
   * exist.
   */
  indexOfLiving(place: number): number {
    let left = place;
    for (let at = 0; at < this.#count; at += 1) {
      left -= this.children?.[at]?.living ?? (this.livesAt(at) ? 1 : 0);
      if (left < 0) return at;
    }
    throw new InvariantError("a node has as many living keys as it says");
  }

  /** Called when the number of living keys below a child has changed. */
  changeLiving(by: number): void {
    this.#living += by;
  }

  get lastDeletion(): number {
    return this.#lastDeletion;
  }

  sawDeletion(revision: number): void {
    this.#lastDeletion = Math.max(this.#lastDeletion, revision);
  }

  setLiving(index: number, isLiving: boolean): void {
    const isOther = this.children === undefined && this.livesAt(index) !== isLiving;
    if (isOther) this.#living += isLiving ? 1 : -1;
    this.#setSlot(index, isLiving ? this.slotAt(index) : -this.slotAt(index));
  }

  childAt(index: number): TreeNode {
    const child = this.children?.[index];
    assert(child !== undefined, "an inner node has a child for each entry");
    return child;
  }

  /** The slot of the greatest key in and below this node. */
  get greatest(): number {
    const last = this.#count - 1;
    return this.children === undefined ? this.slotAt(last) : this.childAt(last).greatest;
  }

  /**
   * Returns the number of entries below `key`, or up to `key` with `orEqual`. The caller knows that
   * `key` matches this node's shared prefix in its first `known` bytes.
   */
  countBelow(key: ByteRange, orEqual: boolean, known: number): number {
    const shared = this.#shared;
    if (known < shared) {
      const least = this.#keys.keyOf(this.least);
      const common = sharedLength(least, key, shared);
      if (common < shared) return compareRanges(least, key, common) < 0 ? this.#count : 0;
    }
    const prefix = prefixOf(key, shared);
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      let order = this.#prefixAt(middle) - prefix;
      if (order === 0) order = compareRanges(this.#keys.keyOf(this.slotAt(middle)), key, shared);
      if (order < 0 || (orEqual && order === 0)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns the length of the prefix that the key shares with an entry, judged without reading the
   * entry's key.
   */
  knownAt(index: number, key: ByteRange): number {
    const common = commonBytes(this.#prefixAt(index), prefixOf(key, this.#shared));
    return Math.min(this.#shared + common, key.to - key.from);
  }

  /**
   * Shortens the shared prefix to fit a new key in or below this node. `known` is as for
   * `countBelow`.
   */
  admit(key: ByteRange, known: number): void {
    if (known >= this.#shared || this.#count === 0) return;
    const common = sharedLength(this.#keys.keyOf(this.least), key, this.#shared);
    if (common < this.#shared) this.#share(common);
  }

  /** Inserts a key after `admit`. In a leaf, the new key is living. */
  insert(index: number, slot: number, key: ByteRange, child: TreeNode | undefined): void {
    assert(this.#count < ENTRIES_MAX, "a full node is split first");
    const at = index * ENTRY_BYTES;
    const end = this.#count * ENTRY_BYTES;
    if (at < end) this.#bytes.copyWithin(at + ENTRY_BYTES, at, end);
    this.#count += 1;
    this.#living += child?.living ?? 1;
    if (child !== undefined) {
      this.children?.splice(index, 0, child);
      this.#lastDeletion = Math.max(this.#lastDeletion, child.#lastDeletion);
    }
    this.#put(index, child?.hasLiving === false ? -slot : slot, key);
  }

  /**
   * Updates an entry after keys below its child were added or removed. The child's least key must
   * have been admitted.
   */
  update(index: number): void {
    const child = this.childAt(index);
    const { least } = child;
    if (least !== this.slotAt(index)) this.#put(index, least, this.#keys.keyOf(least));
    this.setLiving(index, child.hasLiving);
  }

  /** A child may only be removed when it is empty, or its keys have moved to another child. */
  remove(index: number): void {
    if (this.children === undefined && this.livesAt(index)) this.#living -= 1;
    const at = index * ENTRY_BYTES;
    this.#bytes.copyWithin(at, at + ENTRY_BYTES, this.#count * ENTRY_BYTES);
    this.#count -= 1;
    this.children?.splice(index, 1);
    if (this.#count === 0) this.#shared = 0;
  }

  /**
   * Keeps this many entries, and returns a node with the others. Both nodes keep the old shared
   * prefix, even if their keys share more, so that an admitted key can still be inserted.
   */
  split(kept: number): TreeNode {
    const right = new TreeNode(this.#keys, this.children?.splice(kept));
    this.#bytes.copy(right.#bytes, 0, kept * ENTRY_BYTES, this.#count * ENTRY_BYTES);
    right.#count = this.#count - kept;
    right.#shared = this.#shared;
    right.#lastDeletion = this.#lastDeletion;
    right.#living = right.livingBefore(right.#count);
    this.#living -= right.#living;
    this.#count = kept;
    return right;
  }

  /** Lengthens the shared prefix if the keys now have enough further bytes in common. */
  shareMore(): void {
    const shared = this.#sharedByAll();
    if (shared >= this.#shared + SHARED_BYTES_WORTH) this.#share(shared);
  }

  /** Takes all entries of the following node. */
  append(right: TreeNode): void {
    assert(this.#count + right.#count <= ENTRIES_MAX, "what is joined fits into one node");
    right.#bytes.copy(this.#bytes, this.#count * ENTRY_BYTES, 0, right.#count * ENTRY_BYTES);
    this.#count += right.#count;
    this.#living += right.#living;
    if (right.children !== undefined) this.children?.push(...right.children);
    this.#lastDeletion = Math.max(this.#lastDeletion, right.#lastDeletion);
    this.#share(this.#sharedByAll());
  }

  /** Throws if an invariant of this file does not hold. */
  check(): void {
    const shared = this.#sharedByAll();
    assert(this.#shared <= shared, "all keys share what the node says");
    assert(this.children === undefined || this.children.length === this.#count, "a child each");
    assert(this.#living === this.livingBefore(this.#count), "living keys are counted");
    for (let index = 0; index < this.#count; index += 1) {
      const key = this.#keys.keyOf(this.slotAt(index));
      assert(this.#prefixAt(index) === prefixOf(key, this.#shared), "an entry has its key's bytes");
      const child = this.children?.[index];
      const isKnown = child === undefined || child.#lastDeletion <= this.#lastDeletion;
      assert(isKnown, "a node knows of deletions below it");
      assert(child === undefined || child.hasLiving === this.livesAt(index), "and of living keys");
      if (index === 0) continue;
      const before = this.#keys.keyOf(this.slotAt(index - 1));
      assert(compareRanges(before, key) < 0, "keys stand in order");
    }
  }

  #prefixAt(index: number): number {
    return this.#view.getFloat64(index * ENTRY_BYTES, true);
  }

  #signedSlotAt(index: number): number {
    return this.#view.getInt32(index * ENTRY_BYTES + 8, true);
  }

  #setSlot(index: number, signedSlot: number): void {
    this.#view.setInt32(index * ENTRY_BYTES + 8, signedSlot, true);
  }

  #put(index: number, signedSlot: number, key: ByteRange): void {
    this.#view.setFloat64(index * ENTRY_BYTES, prefixOf(key, this.#shared), true);
    this.#setSlot(index, signedSlot);
  }

  #sharedByAll(): number {
    if (this.#count === 0) return 0;
    return sharedLength(this.#keys.keyOf(this.least), this.#keys.keyOf(this.greatest));
  }

  #share(shared: number): void {
    this.#shared = shared;
    for (let index = 0; index < this.#count; index += 1) {
      this.#put(index, this.#signedSlotAt(index), this.#keys.keyOf(this.slotAt(index)));
    }
  }
}

/** Returns six bytes of the key as a number with the same order. Missing bytes count as zeros. */
function prefixOf({ bytes, from, to }: ByteRange, skipped: number): number {
  const at = from + skipped;
  let prefix = 0;
  for (let next = at; next < at + PREFIX_BYTES; next += 1) {
    prefix = prefix * 256 + (next < to ? (bytes[next] ?? 0) : 0);
  }
  return prefix;
}

/** Returns the number of leading bytes that two results of `prefixOf` share. */
function commonBytes(a: number, b: number): number {
  const high = (a / TWO_24) ^ (b / TWO_24);
  if (high !== 0) return (Math.clz32(high) - 8) >>> 3;
  return 3 + ((Math.clz32((a % TWO_24) ^ (b % TWO_24)) - 8) >>> 3);
}
