/**
 * Memory outside the JavaScript heap, in chunks of at most 1 MiB. A chunk contains items one after
 * the other (item.ts). A position identifies a place in any chunk with one number of 31 bits: the
 * number of the chunk, then the offset in units of eight bytes. That covers 16 GiB.
 *
 * - No chunk has the number 0, so position 0 means none.
 * - Positions are looked up here, and a released chunk is not found any more.
 * - Code outside the store must read a chunk at once, because its memory is reused.
 */

import { assert } from "../../../../raft/index.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
import type { TreeOfItem } from "./replaced-pieces.ts";

const MIB = 1024 * 1024;
const OFFSET_BITS = 17;
const OFFSET_MASK = 2 ** OFFSET_BITS - 1;
/** Items begin at multiples of this. */
export const UNIT_BYTES = 8;
const NUMBERS_MAX = 2 ** (31 - OFFSET_BITS);
/** The number of chunks to keep for reuse, because the allocator is slow to release memory. */
const SPARE_MAX = 8;

/** The source of memory for chunks. */
export interface ChunkMemory {
  take(byteCount: number): Buffer;
  /** Takes back a buffer from `take` that is not needed any more. */
  giveBack(bytes: Buffer): void;
}

export interface ChunkLimits {
  readonly chunkBytesMin: number;
  readonly chunkBytesMax: number;
  readonly chunksMax: number;
  /** A longer value has a separate buffer, so that chunks can be filled completely. */
  readonly longValueBytes: number;
}

/** A small store begins with a small chunk. */
const CHUNK_LIMITS: ChunkLimits = {
  chunkBytesMin: MIB / 16,
  chunkBytesMax: MIB,
  chunksMax: NUMBERS_MAX - 1,
  longValueBytes: MIB / 32,
};

type LongValue = Buffer | TreeOfItem;

function bytesOf(value: LongValue): number {
  return "root" in value ? 0 : value.length;
}

export class Chunk {
  readonly number: number;
  readonly bytes: Buffer;
  /** The same memory. DataView compiles to single loads and stores, with a check of the bounds. */
  readonly view: DataView;
  /** Values that are too long for the chunk, by the offsets of their items. */
  readonly #longValues = new Map<number, LongValue>();
  /** The total size of the long values, without those in pieces. */
  longBytes = 0;
  #piecedCount = 0;
  /** Ascending offsets of some of the items, at which a search can begin (see item-log.ts). */
  readonly marks: number[] = [];
  /** Items are stored without gaps from the beginning up to here. */
  used = 0;
  /** The size of the items that cannot be reached any more. */
  dead = 0;
  /** No item here has an older version, so the cleaner may move them (see cleaner.ts). */
  isSettled = false;

  constructor(number: number, bytes: Buffer) {
    this.number = number;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get longCount(): number {
    return this.#longValues.size;
  }

  /** The number of bytes that are unused or belong to dead items. */
  get empty(): number {
    return this.bytes.length - this.used + this.dead;
  }

  longValueAt(offset: number): LongValue {
    const value = this.#longValues.get(offset);
    assert(value !== undefined, "a long value is kept as long as its item");
    return value;
  }

  keepLong(offset: number, value: LongValue): void {
    this.#longValues.set(offset, value);
    this.longBytes += bytesOf(value);
    if ("root" in value) this.#piecedCount += 1;
  }

  dropLong(offset: number): void {
    const value = this.longValueAt(offset);
    this.longBytes -= bytesOf(value);
    if ("root" in value) this.#piecedCount -= 1;
    this.#longValues.delete(offset);
  }

  get hasPieces(): boolean {
    return this.#piecedCount > 0;
  }

  /** `copy` stands for the bytes of the chunk, which must have no pieces. */
  *image(copy: Buffer): ImageParts {
    yield numbersPart([this.used, this.dead, Number(this.isSettled), ...this.marks]);
    yield { bytes: copy, gap: { from: this.used, to: this.bytes.length } };
    yield numbersPart([...this.#longValues.keys()]);
    for (const bytes of this.#longValues.values()) {
      assert(!("root" in bytes), "an image has no pieces");
      yield { bytes };
    }
  }

  static fromImage(number: number, image: ImageReader): Chunk {
    const [used = 0, dead = 0, settled, ...marks] = image.numbers();
    const chunk = new Chunk(number, image.bytes());
    chunk.used = used;
    chunk.dead = dead;
    chunk.isSettled = settled === 1;
    chunk.marks.push(...marks);
    for (const offset of image.numbers()) chunk.keepLong(offset, image.bytes());
    return chunk;
  }

  hasRoomFor(byteCount: number): boolean {
    return this.used + byteCount <= this.bytes.length;
  }

  /** Adds space after the last item and returns its offset. */
  extend(byteCount: number): number {
    assert(this.hasRoomFor(byteCount), "an item fits into its chunk");
    const at = this.used;
    this.used += byteCount;
    return at;
  }
}

export class Chunks {
  readonly limits: ChunkLimits;
  readonly #memory: ChunkMemory;
  readonly #chunks: (Chunk | undefined)[] = [undefined];
  readonly #freeNumbers: number[] = [];
  #byteCount = 0;

  constructor(memory: ChunkMemory = new SpareChunks(), limits: ChunkLimits = CHUNK_LIMITS) {
    this.#memory = memory;
    this.limits = limits;
  }

  /** The size of all chunks, including their long values. */
  get byteCount(): number {
    return this.#chunks.reduce((sum, chunk) => sum + (chunk?.longBytes ?? 0), this.#byteCount);
  }

  get all(): readonly (Chunk | undefined)[] {
    return this.#chunks;
  }

  /** A new chunk is as large as all open chunks together, within the limits. */
  open(): Chunk {
    const { chunkBytesMin, chunkBytesMax, chunksMax } = this.limits;
    const number = this.#freeNumbers.pop() ?? this.#chunks.length;
    assert(number <= chunksMax, "the limit on the state keeps the store below its last position");
    const byteCount = Math.min(Math.max(this.#byteCount, chunkBytesMin), chunkBytesMax);
    const chunk = new Chunk(number, this.#memory.take(byteCount));
    this.#chunks[number] = chunk;
    this.#byteCount += byteCount;
    return chunk;
  }

  close(chunk: Chunk): void {
    assert(this.#chunks[chunk.number] === chunk, "a chunk is given back once");
    this.#chunks[chunk.number] = undefined;
    this.#freeNumbers.push(chunk.number);
    this.#byteCount -= chunk.bytes.length;
    this.#memory.giveBack(chunk.bytes);
  }

  /** `copyItems` writes the items of a chunk to the same offsets of the buffer. */
  *image(copyItems: (chunk: Chunk, copy: Buffer) => void): ImageParts {
    const scratch = Buffer.allocUnsafeSlow(this.limits.chunkBytesMax);
    yield numbersPart(this.#chunks.slice(1).map((chunk) => Number(chunk !== undefined)));
    for (const chunk of this.#chunks) {
      if (chunk === undefined) continue;
      copyItems(chunk, scratch);
      yield* chunk.image(scratch.subarray(0, chunk.bytes.length));
    }
  }

  resume(image: ImageReader): void {
    for (const isOpen of image.numbers()) {
      const number = this.#chunks.length;
      const chunk = isOpen === 1 ? Chunk.fromImage(number, image) : undefined;
      this.#chunks.push(chunk);
      if (chunk === undefined) this.#freeNumbers.push(number);
      else this.#byteCount += chunk.bytes.length;
    }
  }

  chunkAt(position: number): Chunk {
    const chunk = this.#chunks[position >>> OFFSET_BITS];
    assert(chunk !== undefined, "a position leads to a chunk that is in use");
    return chunk;
  }
}

export function positionOf(chunk: Chunk, offset: number): number {
  return (chunk.number << OFFSET_BITS) | (offset / UNIT_BYTES);
}

export function offsetOf(position: number): number {
  return (position & OFFSET_MASK) * UNIT_BYTES;
}

/** Keeps a few chunks of full size for reuse. */
class SpareChunks implements ChunkMemory {
  readonly #spare: Buffer[] = [];

  take(byteCount: number): Buffer {
    const isFull = byteCount === CHUNK_LIMITS.chunkBytesMax;
    return (isFull ? this.#spare.pop() : undefined) ?? Buffer.allocUnsafeSlow(byteCount);
  }

  giveBack(bytes: Buffer): void {
    const isFull = bytes.length === CHUNK_LIMITS.chunkBytesMax;
    if (isFull && this.#spare.length < SPARE_MAX) this.#spare.push(bytes);
  }
}
