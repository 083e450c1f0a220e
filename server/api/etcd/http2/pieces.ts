/**
 * A queue of bytes. `Array.shift` moves all elements that remain, which takes half a millisecond
 * from some thousand of them on: a client that opens its window late would stop the process.
 */
import { ownCopyOf } from "../../../kv/index.ts";

/** A buffer up to this size is not worth a copy. */
const KEPT_BYTES_MAX = 8 * 1024;

export class Pieces {
  #pieces: Buffer[] = [];
  /** The place of the first piece. Those before it are empty. */
  #at = 0;

  get size(): number {
    return this.#pieces.length - this.#at;
  }

  get first(): Buffer | undefined {
    return this.#pieces[this.#at];
  }

  add(piece: Buffer): void {
    this.#pieces.push(piece);
  }

  /** Only the rest of a piece is counted, so a short rest must not keep a large buffer alive. */
  freeTaken(): void {
    const { first = NOTHING } = this;
    if (first.buffer.byteLength <= Math.max(2 * first.length, KEPT_BYTES_MAX)) return;
    this.#pieces[this.#at] = ownCopyOf(first);
  }

  /** Removes this many bytes from the first piece; returns true if that was all of it. */
  take(bytes: number): boolean {
    const { first = NOTHING } = this;
    if (bytes < first.length) {
      this.#pieces[this.#at] = first.subarray(bytes);
      return false;
    }
    this.#pieces[this.#at] = NOTHING;
    this.#at += 1;
    if (2 * this.#at >= this.#pieces.length) {
      this.#pieces = this.#pieces.slice(this.#at);
      this.#at = 0;
    }
    return true;
  }
}

const NOTHING = Buffer.alloc(0);
