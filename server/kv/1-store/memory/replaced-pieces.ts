/**
 * The values in pieces that were overwritten or deleted, oldest first. An item reaches its tree
 * through a `TreeOfItem`, so the tree can be freed wherever the item is, and before the item dies.
 * The garbage collector then frees the nodes that no later version shares.
 */
import type { PieceNode } from "../pieces/piece-node.ts";
import {
  bytesNotIn,
  bytesOfNode,
  hasNode,
  nodesNotIn,
  rootWithoutPieces,
} from "../pieces/piece-tree.ts";
import { HistorySizes } from "../records/history-sizes.ts";

export interface TreeOfItem {
  root: PieceNode;
}

interface Replaced {
  readonly tree: TreeOfItem;
  readonly revision: number;
  readonly byteCount: number;
}

/** The memory of a `Replaced` with its tree. A change of the expiry alone replaces no node. */
const ENTRY_BYTES = 128;

export class ReplacedPieces {
  readonly sizes = new HistorySizes();
  /** A Set is a queue whose first element can be removed cheaply. */
  readonly #queue = new Set<Replaced>();

  /** `after` is the root of the key's next version, if that version has pieces. */
  add(tree: TreeOfItem, after: PieceNode | undefined, revision: number): void {
    this.#enqueue(tree, revision, ENTRY_BYTES + bytesNotIn(tree.root, after));
  }

  /**
   * For a further write within one revision. Nobody can read the version in between, so only the
   * nodes count that it shared with `older`, the tree of the earlier revision.
   */
  addWithin(
    older: TreeOfItem,
    between: PieceNode,
    after: PieceNode | undefined,
    revision: number,
  ): void {
    let byteCount = 0;
    for (const pair of nodesNotIn(between, after)) {
      if (hasNode(older.root, pair)) byteCount += bytesOfNode(pair);
    }
    if (byteCount > 0) this.#enqueue(older, revision, ENTRY_BYTES + byteCount);
  }

  #enqueue(tree: TreeOfItem, revision: number, byteCount: number): void {
    this.#queue.add({ tree, revision, byteCount });
    this.sizes.add(revision, byteCount);
  }

  /** Frees the trees that were replaced up to `revision`. */
  free(revision: number): void {
    for (const replaced of this.#queue) {
      if (replaced.revision > revision) return;
      this.#queue.delete(replaced);
      this.sizes.pass(replaced.revision, replaced.byteCount);
      const { length, checksum } = replaced.tree.root;
      replaced.tree.root = rootWithoutPieces(length, checksum);
    }
  }
}
