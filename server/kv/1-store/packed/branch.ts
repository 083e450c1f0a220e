/** An inner node of the tree. It counts the records below each child, so ranks need no scan. */
import { assert } from "../../../../raft/index.ts";
import type { ByteString } from "../records/record.ts";
import type { Leaf } from "./leaf.ts";
import type { Pages } from "./pages.ts";
import { abbreviate, type SoughtKey, WORDS } from "./sought-key.ts";

export type TreeNode = Branch | Leaf;

/** The memory for one child in the arrays of its branch. */
const CHILD_BYTES = 8 * (3 + WORDS);
/** A node that is less full than this merges with a neighbour. */
const FULLNESS_MIN = 1 / 4;

export class Branch {
  readonly kind = "branch";
  readonly epoch: number;
  readonly children: TreeNode[];
  readonly counts: number[];
  /** Separator `n` is above all keys of child `n`, and not above any key of the next child. */
  readonly #separators: ByteString[];
  readonly #abbreviated: number[];
  readonly #pages: Pages;

  constructor(
    pages: Pages,
    children: TreeNode[],
    separators: ByteString[],
    counts: number[] = children.map((child) => child.count),
    abbreviated: number[] = abbreviate(separators),
  ) {
    this.epoch = pages.epoch;
    this.children = children;
    this.counts = counts;
    this.#separators = separators;
    this.#abbreviated = abbreviated;
    this.#pages = pages;
  }

  get count(): number {
    return this.countBefore(this.counts.length);
  }

  countBefore(index: number): number {
    let count = 0;
    for (let at = 0; at < index; at += 1) count += this.counts[at] ?? 0;
    return count;
  }

  /**
   * Above 1, the branch must be split. A branch has half as many entries as a leaf, because a rank
   * adds up their counts.
   */
  fullness(countMax: number): number {
    return (2 * this.children.length) / countMax;
  }

  childAt(index: number): TreeNode {
    const child = this.children[index];
    assert(child !== undefined, "an index leads to a child");
    return child;
  }

  /** Returns the index of the child to which a key belongs. */
  indexOf(key: SoughtKey): number {
    return key.rankIn(this.#separators, this.#abbreviated);
  }

  /** Adds a child whose keys begin with `separator`, after all others. */
  append(child: TreeNode, separator: ByteString): void {
    this.children.push(child);
    this.counts.push(child.count);
    this.#separators.push(separator);
    this.#abbreviated.push(...abbreviate([separator]));
  }

  /** Splits or merges a child that has changed, if its size requires that. */
  balance(index: number, countMax: number): void {
    const fullness = this.childAt(index).fullness(countMax);
    if (fullness > 1) this.#splitChild(index);
    else if (fullness < FULLNESS_MIN && this.children.length > 1) {
      const left = Math.min(index, this.children.length - 2);
      this.#mergeChildren(left);
      if (this.childAt(left).fullness(countMax) > 1) this.#splitChild(left);
    }
  }

  /** Returns a copy for the present tree. This branch stays as it is for the holds. */
  fork(): Branch {
    this.#pages.retain(CHILD_BYTES * this.children.length, this.epoch);
    return this.#slice(0, this.children.length);
  }

  split(): readonly [Branch, ByteString, Branch] {
    const { length } = this.children;
    const middle = length >> 1;
    const separator = this.#separators[middle - 1] ?? "";
    return [this.#slice(0, middle), separator, this.#slice(middle, length)];
  }

  #slice(from: number, to: number): Branch {
    const children = this.children.slice(from, to);
    const counts = this.counts.slice(from, to);
    const separators = this.#separators.slice(from, to - 1);
    const abbreviated = this.#abbreviated.slice(WORDS * from, WORDS * (to - 1));
    return new Branch(this.#pages, children, separators, counts, abbreviated);
  }

  #splitChild(index: number): void {
    const [left, separator, right] = this.childAt(index).split();
    this.children.splice(index, 1, left, right);
    this.counts.splice(index, 1, left.count, right.count);
    this.#separators.splice(index, 0, separator);
    this.#abbreviated.splice(WORDS * index, 0, ...abbreviate([separator]));
  }

  #mergeChildren(index: number): void {
    const left = this.childAt(index);
    const right = this.childAt(index + 1);
    const between = this.#separators.splice(index, 1);
    this.#abbreviated.splice(WORDS * index, WORDS);
    let merged: TreeNode;
    if (left.kind === "leaf" && right.kind === "leaf") merged = left.merge(right);
    else {
      assert(left.kind === "branch" && right.kind === "branch", "all leaves have the same depth");
      const separators = [...left.#separators, ...between, ...right.#separators];
      merged = new Branch(this.#pages, [...left.children, ...right.children], separators);
    }
    this.children.splice(index, 2, merged);
    this.counts.splice(index, 2, merged.count);
  }
}
