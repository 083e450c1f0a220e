/** Reads the records below a root: the present root, or the root of a hold. */
import { progressed } from "../../../platform/progress.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import type { KeyRange, RecordView, StoredRecord, Visit } from "../records/record-store.ts";
import type { TreeNode } from "./branch.ts";
import { SoughtKey } from "./sought-key.ts";

export class TreeView implements RecordView {
  revision: number;
  protected root: TreeNode;

  constructor(root: TreeNode, revision: number) {
    this.root = root;
    this.revision = revision;
  }

  find(key: ByteRange): StoredRecord | undefined {
    progressed();
    const sought = new SoughtKey(key);
    let node = this.root;
    while (node.kind === "branch") node = node.childAt(node.indexOf(sought));
    const index = node.search(key);
    return index < 0 ? undefined : node.at(index);
  }

  scan({ start, end, reverse }: KeyRange, visit: Visit): void {
    scanNode(this.root, new SoughtKey(start), end && new SoughtKey(end), reverse === true, visit);
  }

  count({ start, end }: KeyRange): number {
    return Math.max(0, this.#rankOf(end) - this.#rankOf(start));
  }

  nth({ start, end, reverse }: KeyRange, place: number): StoredRecord | undefined {
    const from = this.#rankOf(start);
    const to = this.#rankOf(end);
    if (place < 0 || place >= to - from) return undefined;
    let rank = reverse === true ? to - 1 - place : from + place;
    let node = this.root;
    while (node.kind === "branch") {
      const { counts } = node;
      let index = 0;
      for (; rank >= (counts[index] ?? Infinity); index += 1) rank -= counts[index] ?? 0;
      node = node.childAt(index);
    }
    return node.at(rank);
  }

  /** Returns the number of records before a key; without a key, of all records. */
  #rankOf(key: ByteRange | undefined): number {
    progressed();
    let node = this.root;
    if (key === undefined) return node.count;
    const sought = new SoughtKey(key);
    let rank = 0;
    while (node.kind === "branch") {
      const index = node.indexOf(sought);
      rank += node.countBefore(index);
      node = node.childAt(index);
    }
    return rank + node.rankOf(key);
  }
}

/** A bound is undefined if it lies outside the node. Returns false if `visit` ended the scan. */
function scanNode(
  node: TreeNode,
  start: SoughtKey | undefined,
  end: SoughtKey | undefined,
  isReverse: boolean,
  visit: Visit,
): boolean {
  if (node.kind === "leaf") {
    const from = start === undefined ? 0 : node.rankOf(start.key);
    const to = end === undefined ? node.count : node.rankOf(end.key);
    for (let step = 0; step < to - from; step += 1) {
      progressed();
      if (!visit(node.at(isReverse ? to - 1 - step : from + step))) return false;
    }
    return true;
  }
  const first = start === undefined ? 0 : node.indexOf(start);
  const last = end === undefined ? node.children.length - 1 : node.indexOf(end);
  for (let step = 0; step <= last - first; step += 1) {
    const index = isReverse ? last - step : first + step;
    const from = index === first ? start : undefined;
    const to = index === last ? end : undefined;
    if (!scanNode(node.childAt(index), from, to, isReverse, visit)) return false;
  }
  return true;
}
