/**
 * The values of a layer, one after the other in chunks outside the heap. A buffer object for each
 * value would take more memory than most values do.
 */
import { assert } from "../../../../../raft/index.ts";
import { asBuffer, ownCopyOf } from "../../bytes/bytes.ts";
import type { PassingBytes } from "../engine.ts";
import { COPIED_BYTES_MAX } from "../put-immutable.ts";

/** A longer value has a buffer to itself, so that little of a chunk stays empty. */
const CHUNK_BYTES = 8 * COPIED_BYTES_MAX;
const LENGTH_BYTES = 4;

export class ValueArena {
  readonly #chunks: Buffer[] = [];
  /** Their positions are negative. */
  readonly #longValues: Buffer[] = [];
  /** The first free position of the newest chunk. */
  #freeFrom = 0;

  /** Stores a copy, unless the value is long and immutable. Returns its position. */
  add(value: PassingBytes, isImmutable: boolean): number {
    const byteCount = LENGTH_BYTES + value.length;
    if (byteCount > COPIED_BYTES_MAX) {
      return -this.#longValues.push(isImmutable ? asBuffer(value) : ownCopyOf(value));
    }
    const position = this.#reserve(byteCount);
    const chunk = this.#chunkOf(position);
    chunk.set(value, chunk.writeUInt32LE(value.length, position % CHUNK_BYTES));
    return position;
  }

  at(position: number): Buffer {
    if (position < 0) return known(this.#longValues[-position - 1]);
    const chunk = this.#chunkOf(position);
    const from = (position % CHUNK_BYTES) + LENGTH_BYTES;
    return chunk.subarray(from, from + chunk.readUInt32LE(from - LENGTH_BYTES));
  }

  #reserve(byteCount: number): number {
    const end = this.#chunks.length * CHUNK_BYTES;
    if (this.#freeFrom + byteCount > end) {
      this.#chunks.push(Buffer.allocUnsafeSlow(CHUNK_BYTES));
      this.#freeFrom = end;
    }
    this.#freeFrom += byteCount;
    return this.#freeFrom - byteCount;
  }

  #chunkOf(position: number): Buffer {
    return known(this.#chunks[Math.floor(position / CHUNK_BYTES)]);
  }
}

function known(bytes: Buffer | undefined): Buffer {
  assert(bytes !== undefined, "the arena has given out the position");
  return bytes;
}
