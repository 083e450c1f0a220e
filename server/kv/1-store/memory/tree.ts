/**
 * The sorted keys: a B+tree of slots (tree-node.ts), which only changes when a key is added or
 * removed.
 *
 * - A deleted key stays as long as its past can be read. Each entry says whether it contains a
 *   living key, and each node the revision of the last deletion, so that a scan skips deleted keys
 *   node by node.
 * - All leaves have the same depth, and only the root may be empty.
 * - Nodes are joined when they are a quarter full, not half full: otherwise a tree that shrinks and
 *   grows would split and join the same nodes again and again (Johnson and Shasha, "B-trees with
 *   inserts and deletes", 1993).
 */

import { assert } from "../../../../raft/index.ts";
import { progressed } from "../../../platform/progress.ts";
import { type ByteRange, compareRanges, sharedLength } from "../bytes/byte-range.ts";
import type { ImageParts, ImageReader } from "../image/image-parts.ts";
import type { KeyOfSlot } from "./slots.ts";
import { ENTRIES_MAX, TreeNode } from "./tree-node.ts";

/**
 * A full node that is split at its end keeps this many entries, so that sorted inserts leave full
 * nodes.
 */
const KEPT_AT_END = Math.floor(ENTRIES_MAX * 0.9);
const SPARSE_ENTRIES_MAX = ENTRIES_MAX / 4;
const JOINED_ENTRIES_MAX = (ENTRIES_MAX * 3) / 4;

/** Returns false to end a scan. */
export type VisitSlot = (slot: number) => boolean;

export interface SlotRange {
  /** Inclusive; undefined for no limit, as for `end`. */
  readonly start: ByteRange | undefined;
  /** Exclusive. */
  readonly end: ByteRange | undefined;
  readonly reverse?: boolean | undefined;
}

interface Added {
  readonly key: ByteRange;
  readonly slot: number;
  /** Greater keys that are inserted next. Those that fall into the same leaf are taken along. */
  readonly following?: Run | undefined;
}

/** Slots in the order of their keys, of which those from `next` on are not in the tree yet. */
interface Run {
  readonly slots: Int32Array;
  next: number;
}

export class KeyTree {
  readonly #keys: KeyOfSlot;
  #root: TreeNode;

  constructor(keys: KeyOfSlot) {
    this.#keys = keys;
    this.#root = new TreeNode(keys, undefined);
  }

  /** The key must not be in the tree yet. */
  insert(added: Added): void {
    const right = this.#insert(this.#root, added, 0);
    if (right !== undefined) this.#grow(right);
  }

  /**
   * Inserts new keys that are given in order. Each leaf is looked for once, and the keys after the
   * greatest of the tree fill new leaves without any search.
   */
  insertSorted(slots: Int32Array): void {
    const run: Run = { slots, next: 0 };
    const appendedFrom = this.#countBelowGreatest(slots);
    // A few keys at a time would leave nearly empty leaves.
    const end = slots.length - appendedFrom < KEPT_AT_END ? slots.length : appendedFrom;
    while (run.next < end) {
      progressed();
      const slot = slots[run.next++] ?? 0;
      this.insert({ key: this.#keys.keyOf(slot), slot, following: run });
    }
    for (let from = end; from < slots.length; from += KEPT_AT_END) {
      progressed(KEPT_AT_END);
      this.#appendLeaf(TreeNode.leafOf(this.#keys, slots.subarray(from, from + KEPT_AT_END)));
    }
  }

  /** Only the leaves are written. They must be the last parts of their store. */
  *image(node = this.#root): ImageParts {
    if (node.children !== undefined) for (const child of node.children) yield* this.image(child);
    else if (node.count > 0) yield* node.image();
  }

  resume(image: ImageReader): void {
    while (!image.isAtEnd) this.#appendLeaf(TreeNode.fromImage(this.#keys, image));
  }

  #countBelowGreatest(slots: Int32Array): number {
    if (this.#root.count === 0 || slots.length === 0) return 0;
    const greatest = this.#keys.keyOf(this.#root.greatest);
    const isBelow = (slot: number): boolean => compareRanges(this.#keys.keyOf(slot), greatest) < 0;
    return isBelow(slots[0] ?? 0) ? slots.findLastIndex(isBelow) + 1 : 0;
  }

  #appendLeaf(leaf: TreeNode): void {
    if (this.#root.count === 0) {
      this.#root = leaf;
      return;
    }
    const right = this.#append(this.#root, leaf);
    if (right !== undefined) this.#grow(right);
  }

  /** Returns the new right sibling of `node`, if it gets one. */
  #append(node: TreeNode, leaf: TreeNode): TreeNode | undefined {
    if (node.children === undefined) return leaf;
    node.admit(this.#keys.keyOf(leaf.greatest), 0);
    node.sawDeletion(leaf.lastDeletion);
    const last = node.count - 1;
    const before = node.childAt(last).living;
    return this.#adopt(node, last, before, this.#append(node.childAt(last), leaf));
  }

  /** Puts a new root above the old one and its new sibling. */
  #grow(right: TreeNode): void {
    const old = this.#root;
    this.#root = new TreeNode(this.#keys, []);
    for (const [index, child] of [old, right].entries()) {
      this.#root.insert(index, child.least, this.#keys.keyOf(child.least), child);
    }
    this.#root.shareMore();
  }

  /** The key of this slot must still be readable. */
  remove(slot: number): void {
    this.#remove(this.#root, this.#keys.keyOf(slot), slot);
    while (this.#root.children !== undefined && this.#root.count === 1) {
      this.#root = this.#root.childAt(0);
    }
  }

  /** The key of this slot has no record from this revision on. */
  markDeleted(slot: number, revision: number): void {
    this.#mark(this.#root, this.#keys.keyOf(slot), slot, revision);
  }

  /** The key has a record again. */
  markLiving(slot: number): void {
    this.#mark(this.#root, this.#keys.keyOf(slot), slot, undefined);
  }

  /**
   * Visits the living keys of a range, and at least all others that were deleted after `revision`.
   */
  scan(range: SlotRange, revision: number, visit: VisitSlot): void {
    this.#scan(this.#root, range, revision, visit);
  }

  /** Returns the number of living keys in a range. */
  count({ start, end }: SlotRange): number {
    const before = start === undefined ? 0 : this.#countBefore(start);
    const upToEnd = end === undefined ? this.#root.living : this.#countBefore(end);
    return Math.max(0, upToEnd - before);
  }

  /** Returns the slot of the living key with rank `place` in the range; 0 for none. */
  nth({ start, end, reverse }: SlotRange, place: number): number {
    const first = start === undefined ? 0 : this.#countBefore(start);
    const last = (end === undefined ? this.#root.living : this.#countBefore(end)) - 1;
    const wanted = reverse === true ? last - place : first + place;
    if (place < 0 || wanted < first || wanted > last) return 0;
    let left = wanted;
    let node = this.#root;
    while (node.children !== undefined) {
      const index = node.indexOfLiving(left);
      left -= node.livingBefore(index);
      node = node.childAt(index);
    }
    return node.slotAt(node.indexOfLiving(left));
  }

  #countBefore(key: ByteRange): number {
    let count = 0;
    let node = this.#root;
    while (node.children !== undefined) {
      const index = childIndexOf(node, key, 0);
      count += node.livingBefore(index);
      node = node.childAt(index);
    }
    return count + node.livingBefore(node.countBelow(key, false, 0));
  }

  /** Throws if an invariant does not hold. Returns the number of keys. */
  check(): number {
    return this.#check(this.#root).keys;
  }

  /** Returns the new right sibling if `node` was split. */
  #insert(node: TreeNode, added: Added, known: number): TreeNode | undefined {
    const { key, following } = added;
    node.admit(key, known);
    const shared = key.to - key.from;
    if (node.children === undefined) {
      const right = add(node, node.countBelow(key, false, shared), added, undefined);
      if (following !== undefined && right === undefined) this.#fill(node, key, following);
      return right;
    }
    const index = childIndexOf(node, key, shared);
    const child = node.childAt(index);
    const before = child.living;
    return this.#adopt(node, index, before, this.#insert(child, added, node.knownAt(index, key)));
  }

  /**
   * Inserts the next keys of the run that are below the greatest of the leaf. They lie between two
   * keys of the leaf, so they have the shared prefix of every node above it.
   */
  #fill(leaf: TreeNode, inserted: ByteRange, run: Run): void {
    for (; run.next < run.slots.length && leaf.count < ENTRIES_MAX; run.next += 1) {
      const slot = run.slots[run.next] ?? 0;
      const key = this.#keys.keyOf(slot);
      const index = leaf.countBelow(key, false, sharedLength(inserted, key));
      if (index === leaf.count) return;
      leaf.insert(index, slot, key, undefined);
    }
  }

  /**
   * Updates `node` after keys were added below a child, which had `livingBefore` living keys and
   * may have a new `right` sibling. Returns the new right sibling if `node` was split.
   */
  #adopt(
    node: TreeNode,
    index: number,
    livingBefore: number,
    right: TreeNode | undefined,
  ): TreeNode | undefined {
    node.changeLiving(node.childAt(index).living - livingBefore);
    node.update(index);
    if (right === undefined) return undefined;
    const { least } = right;
    return add(node, index + 1, { slot: least, key: this.#keys.keyOf(least) }, right);
  }

  #remove(node: TreeNode, key: ByteRange, slot: number): void {
    // A key that is in the tree is known to have the node's shared prefix.
    const shared = key.to - key.from;
    if (node.children === undefined) {
      const index = node.countBelow(key, false, shared);
      assert(index < node.count && node.slotAt(index) === slot, "a key that goes is in its leaf");
      node.remove(index);
      return;
    }
    const index = childIndexOf(node, key, shared);
    const child = node.childAt(index);
    const before = child.living;
    this.#remove(child, key, slot);
    node.changeLiving(child.living - before);
    if (child.count === 0) {
      node.remove(index);
      return;
    }
    node.update(index);
    if (child.count <= SPARSE_ENTRIES_MAX) joinWithNeighbour(node, index);
  }

  /** `deletedAt` is undefined for a living key. */
  #mark(node: TreeNode, key: ByteRange, slot: number, deletedAt: number | undefined): void {
    const isLeaf = node.children === undefined;
    const known = key.to - key.from;
    const index = isLeaf ? node.countBelow(key, false, known) : childIndexOf(node, key, known);
    if (isLeaf) {
      assert(node.slotAt(index) === slot, "a key that is marked is in its leaf");
      node.setLiving(index, deletedAt === undefined);
    } else {
      const child = node.childAt(index);
      const before = child.living;
      this.#mark(child, key, slot, deletedAt);
      node.changeLiving(child.living - before);
      node.setLiving(index, child.hasLiving);
    }
    if (deletedAt !== undefined) node.sawDeletion(deletedAt);
  }

  #scan(node: TreeNode, range: SlotRange, revision: number, visit: VisitSlot): boolean {
    const { start, end, reverse } = range;
    const isLeaf = node.children === undefined;
    let first = 0;
    if (start !== undefined) {
      first = isLeaf ? node.countBelow(start, false, 0) : childIndexOf(node, start, 0);
    }
    const last = (end === undefined ? node.count : node.countBelow(end, false, 0)) - 1;
    for (let passed = 0; passed <= last - first; passed += 1) {
      progressed();
      const index = reverse === true ? last - passed : first + passed;
      const child = node.children?.[index];
      if (!node.livesAt(index) && (child ?? node).lastDeletion <= revision) continue;
      if (child === undefined) {
        if (!visit(node.slotAt(index))) return false;
        continue;
      }
      const below = {
        start: index === first ? start : undefined,
        end: index === last ? end : undefined,
        reverse,
      };
      if (!this.#scan(child, below, revision, visit)) return false;
    }
    return true;
  }

  #check(node: TreeNode): { readonly keys: number; readonly depth: number } {
    node.check();
    assert(node.count > 0 || node === this.#root, "only the root may be empty");
    if (node.children === undefined) return { keys: node.count, depth: 1 };
    assert(node.count > 1 || node !== this.#root, "the only child of a root replaces it");
    const below = node.children.map((child, index) => {
      assert(child.least === node.slotAt(index), "an entry is the least key of its child");
      return this.#check(child);
    });
    const depth = below[0]?.depth ?? 0;
    assert(
      below.every((each) => each.depth === depth),
      "all leaves are equally deep",
    );
    return { keys: below.reduce((sum, { keys }) => sum + keys, 0), depth: depth + 1 };
  }
}

/** Returns the index of the child to which a key belongs. */
function childIndexOf(node: TreeNode, key: ByteRange, known: number): number {
  return Math.max(node.countBelow(key, true, known) - 1, 0);
}

function add(
  node: TreeNode,
  index: number,
  { slot, key }: Pick<Added, "slot" | "key">,
  child: TreeNode | undefined,
): TreeNode | undefined {
  if (node.count < ENTRIES_MAX) {
    node.insert(index, slot, key, child);
    return undefined;
  }
  const right = node.split(index === node.count ? KEPT_AT_END : ENTRIES_MAX / 2);
  if (index > node.count) right.insert(index - node.count, slot, key, child);
  else node.insert(index, slot, key, child);
  node.shareMore();
  right.shareMore();
  return right;
}

function joinWithNeighbour(parent: TreeNode, index: number): void {
  const leftIndex = index + 1 < parent.count ? index : index - 1;
  if (leftIndex < 0) return;
  const left = parent.childAt(leftIndex);
  const right = parent.childAt(leftIndex + 1);
  if (left.count + right.count > JOINED_ENTRIES_MAX) return;
  left.append(right);
  parent.remove(leftIndex + 1);
  parent.update(leftIndex);
}
