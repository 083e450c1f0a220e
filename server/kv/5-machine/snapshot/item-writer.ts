/**
 * Writes the items of a snapshot. A large value ends its item, so its pieces can follow in later
 * steps: the held view keeps them readable.
 */
import { assert } from "../../../../raft/index.ts";
import { wholeOf } from "../../1-store/bytes/byte-range.ts";
import { FieldWriter } from "../../1-store/bytes/bytes.ts";
import { checksumOfPiece } from "../../1-store/pieces/checksum.ts";
import type { PieceNode } from "../../1-store/pieces/piece-tree.ts";

const NO_LEAVES: readonly PieceNode[] = [];

export class ItemWriter extends FieldWriter {
  /** Whether the history may have edits, which earlier feature levels do not know. */
  hasEdits = false;
  /** The leaves whose pieces must follow the bytes that were written so far. */
  leaves = NO_LEAVES;

  /** Writes an item with its length as a prefix. */
  item(write: () => void): void {
    const lengthAt = this.length;
    this.u32(0);
    write();
    let length = this.length - lengthAt - 4;
    for (const leaf of this.leaves) length += leaf.length;
    this.patchU32(lengthAt, length);
  }

  /** Completes the last item, and yields all full chunks. */
  *chunks(chunkBytes: number): IterableIterator<Uint8Array> {
    const { leaves } = this;
    this.leaves = NO_LEAVES;
    while (this.length >= chunkBytes) yield this.shift(chunkBytes);
    for (const { piece, checksum } of leaves) {
      // The hash of the state uses the checksums of the pieces, so it would not reveal damage.
      assert(checksumOfPiece(piece).crc === checksum.crc, "a piece is what was written");
      this.range(wholeOf(piece));
      while (this.length >= chunkBytes) yield this.shift(chunkBytes);
    }
  }
}
