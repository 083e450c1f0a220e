/**
 * A large value that a reader shares with the memory store, so that a response needs no copy of it.
 * It stays valid after any write. It holds either the tree or a string, so its holder can count it
 * by its length, like a string.
 */

import type { PieceNode } from "./piece-node.ts";
import { blocksOf, partsOf, readTree, spanOf } from "./piece-tree.ts";
import { isText } from "./utf8-transitions.ts";

export class SharedValue {
  readonly length: number;
  #content: PieceNode | string;

  /** No node of the tree may belong to an engine. */
  constructor(root: PieceNode) {
    this.length = root.length;
    this.#content = root;
  }

  /** Returns the bytes in buffers of less than 200 KiB, which nobody may change. */
  *blocks(): IterableIterator<Buffer> {
    const content = this.#content;
    if (typeof content !== "string") return yield* blocksOf(content);
    for (let at = 0; at < content.length; at += spanOf(1)) {
      yield Buffer.from(content.slice(at, at + spanOf(1)), "latin1");
    }
  }

  /** Like `blocks`, for a reader that keeps none of the buffers. */
  parts(): IterableIterator<Buffer> {
    return typeof this.#content === "string" ? this.blocks() : partsOf(this.#content);
  }

  /** Returns views of the blocks. They can be encoded as base64 if 3 divides `bytesMax`. */
  *slices(bytesMax: number): IterableIterator<Buffer> {
    for (const block of this.blocks()) {
      for (let at = 0; at < block.length; at += bytesMax) yield block.subarray(at, at + bytesMax);
    }
  }

  /** Whether the value is valid UTF-8; undefined once it is a string. */
  get isText(): boolean | undefined {
    return typeof this.#content === "string" ? undefined : isText(this.#content.transitions);
  }

  /** Returns the value with one character for each byte. */
  toString(): string {
    if (typeof this.#content !== "string") {
      const [only] = this.length <= spanOf(1) ? blocksOf(this.#content) : [];
      this.#content = (only ?? readTree(this.#content, 0, this.length)).toString("latin1");
    }
    return this.#content;
  }

  /** The JSON of a record must not depend on the store that it came from. */
  toJSON(): string {
    return this.toString();
  }
}
