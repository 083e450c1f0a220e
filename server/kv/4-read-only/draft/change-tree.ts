/**
 * The changes of a draft, sorted by key: an AVL tree whose nodes know how many records their
 * subtree adds and hides. So a count, a rank and the next record each cost one descent, however
 * many deletions lie in between. No node is ever removed: an undone change counts as zero.
 */
import type { ByteString } from "../../1-store/records/record.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";

/** A `KeyRange` as strings, which compare faster than bytes. */
export interface TextRange {
  readonly start: ByteString;
  readonly end: ByteString;
}

export class ChangeNode {
  readonly key: ByteString;
  /** Undefined if the key is deleted, or the change is undone. */
  record: StoredRecord | undefined = undefined;
  /** Whether the change replaces or deletes a record of the base store. */
  isHiding = false;
  left: ChangeNode | undefined = undefined;
  right: ChangeNode | undefined = undefined;
  height = 1;
  /** How many nodes of the subtree have a record, and how many hide a record of the base store. */
  added = 0;
  hidden = 0;

  constructor(key: ByteString) {
    this.key = key;
  }
}

type Tree = ChangeNode | undefined;
export type Sums = Pick<ChangeNode, "added" | "hidden">;

/** Inserts a node, or updates its sums if it is in the tree already. Returns the new root. */
export function withNode(tree: Tree, node: ChangeNode): ChangeNode {
  if (tree === undefined || tree === node) return summed(node);
  if (node.key < tree.key) tree.left = withNode(tree.left, node);
  else tree.right = withNode(tree.right, node);
  return balanced(tree);
}

/** Returns the first node with a record at or after `key`; with `isBehind`, strictly after. */
export function firstAdded(tree: Tree, key: ByteString, isBehind: boolean): Tree {
  if (tree === undefined || tree.added === 0) return undefined;
  if (isBehind ? tree.key <= key : tree.key < key) return firstAdded(tree.right, key, isBehind);
  return (
    firstAdded(tree.left, key, isBehind) ??
    (tree.record === undefined ? firstAdded(tree.right, key, isBehind) : tree)
  );
}

export function* nodesIn(tree: Tree, range: TextRange): Iterable<ChangeNode> {
  if (tree === undefined) return;
  const { key } = tree;
  if (key > range.start) yield* nodesIn(tree.left, range);
  if (key >= range.start && key < range.end) yield tree;
  if (key < range.end) yield* nodesIn(tree.right, range);
}

/** Returns the last node with a record before a key. */
export function lastAdded(tree: Tree, end: ByteString): Tree {
  if (tree === undefined || tree.added === 0) return undefined;
  if (tree.key >= end) return lastAdded(tree.left, end);
  return (
    lastAdded(tree.right, end) ?? (tree.record === undefined ? lastAdded(tree.left, end) : tree)
  );
}

/** Returns the part of a range before its first change, or in reverse after its last change. */
export function unchangedPart(
  tree: Tree,
  { start, end }: TextRange,
  isReverse: boolean,
): TextRange {
  const part = { start, end };
  for (let node = tree; node !== undefined; ) {
    const { key } = node;
    const isInside = key >= start && key < end;
    if (isInside && isReverse) part.start = `${key}\0`;
    else if (isInside) part.end = key;
    node = (isInside ? isReverse : key < start) ? node.right : node.left;
  }
  return part;
}

export function sumsIn(tree: Tree, { start, end }: TextRange): Sums {
  const before = sumsBefore(tree, start);
  const upToEnd = end <= start ? before : sumsBefore(tree, end);
  return { added: upToEnd.added - before.added, hidden: upToEnd.hidden - before.hidden };
}

/**
 * Finds the record with a given rank in a range. Returns the record if the draft wrote it, and
 * otherwise its rank in the base store. `storedBefore` counts the records of the base store from
 * the start of the range up to a node.
 */
export function findRank(
  tree: Tree,
  { start, end }: TextRange,
  rank: number,
  storedBefore: (node: ChangeNode) => number,
): StoredRecord | number {
  // The net number of records that the draft adds to the range before the current subtree.
  let growth = -growthOf(sumsBefore(tree, start));
  for (let node = tree; node !== undefined; ) {
    let isPassed = node.key < start;
    if (!isPassed && node.key < end) {
      const own = storedBefore(node) + growth + growthOf(node.left);
      if (own === rank && node.record !== undefined) return node.record;
      isPassed = own <= rank;
    }
    if (isPassed) growth += growthOf(node) - growthOf(node.right);
    node = isPassed ? node.right : node.left;
  }
  return rank - growth;
}

/** Returns the net number of records that these changes add. */
export function growthOf(sums: Sums | undefined): number {
  return sums === undefined ? 0 : sums.added - sums.hidden;
}

function sumsBefore(tree: Tree, end: ByteString): Sums {
  let added = 0;
  let hidden = 0;
  for (let node = tree; node !== undefined; ) {
    const isBefore = node.key < end;
    if (isBefore) {
      added += node.added - (node.right?.added ?? 0);
      hidden += node.hidden - (node.right?.hidden ?? 0);
    }
    node = isBefore ? node.right : node.left;
  }
  return { added, hidden };
}

function summed(node: ChangeNode): ChangeNode {
  const { left, right } = node;
  node.height = 1 + Math.max(heightOf(left), heightOf(right));
  node.added = (left?.added ?? 0) + (right?.added ?? 0) + (node.record === undefined ? 0 : 1);
  node.hidden = (left?.hidden ?? 0) + (right?.hidden ?? 0) + (node.isHiding ? 1 : 0);
  return node;
}

function heightOf(tree: Tree): number {
  return tree === undefined ? 0 : tree.height;
}

function balanced(node: ChangeNode): ChangeNode {
  const { left, right } = node;
  if (left !== undefined && left.height > heightOf(right) + 1) {
    const inner = left.right;
    const isInner = inner !== undefined && inner.height > heightOf(left.left);
    return turnedRight(node, isInner ? turnedLeft(left, inner) : left);
  }
  if (right !== undefined && right.height > heightOf(left) + 1) {
    const inner = right.left;
    const isInner = inner !== undefined && inner.height > heightOf(right.right);
    return turnedLeft(node, isInner ? turnedRight(right, inner) : right);
  }
  return summed(node);
}

function turnedRight(node: ChangeNode, left: ChangeNode): ChangeNode {
  node.left = left.right;
  left.right = summed(node);
  return summed(left);
}

function turnedLeft(node: ChangeNode, right: ChangeNode): ChangeNode {
  node.right = right.left;
  right.left = summed(node);
  return summed(right);
}
