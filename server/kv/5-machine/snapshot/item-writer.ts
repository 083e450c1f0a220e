/**
 * Writes the items of a snapshot. A large value ends its item, so its pieces can be found and
 * written in later steps: the held view keeps them readable.
 */
import { assert } from "../../../../raft/index.ts";
import { wholeOf } from "../../1-store/bytes/byte-range.ts";
import { FieldWriter, ownCopyOf } from "../../1-store/bytes/bytes.ts";
import { checksumOfPiece } from "../../1-store/pieces/checksum.ts";
import type { LeafSearch, NodePair } from "../../1-store/pieces/piece-tree.ts";

/** An empty chunk lets the event loop run. */
export const PAUSE = new Uint8Array(0);

export class ItemWriter extends FieldWriter {
  /** Whether the history may have edits, which earlier feature levels do not know. */
  hasEdits = false;
  /** Finds the leaves whose pieces end the last item. It may write the fields before them. */
  leaves: LeafSearch | undefined;
  #itemAt = 0;

  /** Writes an item with its length as a prefix. */
  item(write: () => void): void {
    this.#itemAt = this.length;
    this.u32(0);
    write();
    this.#writeItemLength(0);
  }

  /** Completes the last item, and yields all full chunks. */
  *chunks(chunkBytes: number): IterableIterator<Uint8Array> {
    const leaves = this.leaves === undefined ? [] : yield* this.#findLeaves(this.leaves);
    if (this.length >= chunkBytes) yield* this.#fullChunks(chunkBytes);
    for (const { node } of leaves) {
      const { piece, checksum } = node;
      // The hash of the state uses the checksums of the pieces, so it would not reveal damage.
      assert(checksumOfPiece(piece).crc === checksum.crc, "a piece is what was written");
      this.range(wholeOf(piece));
      if (this.length >= chunkBytes) yield* this.#fullChunks(chunkBytes);
    }
  }

  /** Yields copies, and then moves the remaining bytes to the front. */
  *#fullChunks(chunkBytes: number): IterableIterator<Uint8Array> {
    const { buffer, length } = this;
    let at = 0;
    for (; at + chunkBytes <= length; at += chunkBytes) {
      yield ownCopyOf(buffer.subarray(at, at + chunkBytes));
    }
    buffer.copyWithin(0, at, length);
    this.truncate(length - at);
  }

  *#findLeaves(search: LeafSearch): Generator<Uint8Array, readonly NodePair[]> {
    let step = search.next();
    for (; step.done !== true; step = search.next()) yield PAUSE;
    this.leaves = undefined;
    this.#writeItemLength(step.value.reduce((sum, { node }) => sum + node.length, 0));
    return step.value;
  }

  #writeItemLength(piecesBytes: number): void {
    this.patchU32(this.#itemAt, this.length - this.#itemAt - 4 + piecesBytes);
  }
}
