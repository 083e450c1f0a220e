/**
 * The values of a layer, one after the other in chunks outside the heap. A buffer object for each
 * value would take more memory than most values do.
 */
import { assert } from "../../../../../raft/index.ts";
import type { PassingBytes } from "../engine.ts";

const CHUNK_BYTES = 32 * 1024;
/** A longer value has a chunk to itself, so that little of a shared chunk stays empty. */
const SHARED_BYTES_MAX = CHUNK_BYTES / 8;
const LENGTH_BYTES = 4;

export class ValueArena {
  readonly #chunks: Buffer[] = [];
  /** The free positions of the newest shared chunk. */
  #freeFrom = 0;
  #freeTo = 0;

  /** Stores a copy, and returns its position. */
  add(value: PassingBytes): number {
    const position = this.#reserve(LENGTH_BYTES + value.length);
    const chunk = this.#chunkOf(position);
    chunk.set(value, chunk.writeUInt32LE(value.length, position % CHUNK_BYTES));
    return position;
  }

  at(position: number): Buffer {
    const chunk = this.#chunkOf(position);
    const from = (position % CHUNK_BYTES) + LENGTH_BYTES;
    return chunk.subarray(from, from + chunk.readUInt32LE(from - LENGTH_BYTES));
  }

  #reserve(byteCount: number): number {
    if (byteCount > SHARED_BYTES_MAX) return this.#addChunk(byteCount);
    if (this.#freeFrom + byteCount > this.#freeTo) {
      this.#freeFrom = this.#addChunk(CHUNK_BYTES);
      this.#freeTo = this.#freeFrom + CHUNK_BYTES;
    }
    this.#freeFrom += byteCount;
    return this.#freeFrom - byteCount;
  }

  #addChunk(byteCount: number): number {
    return (this.#chunks.push(Buffer.allocUnsafeSlow(byteCount)) - 1) * CHUNK_BYTES;
  }

  #chunkOf(position: number): Buffer {
    const chunk = this.#chunks[Math.floor(position / CHUNK_BYTES)];
    assert(chunk !== undefined, "a position is in a chunk");
    return chunk;
  }
}
