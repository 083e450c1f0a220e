/**
 * The newest versions in the order of their revisions: the history that can still be read. Trimming
 * examines them from the oldest on and leaves settled items, one chunk after the other.
 */

import { assert } from "../../../../raft/index.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
import { type Chunk, type Chunks, positionOf } from "./chunk.ts";
import { Item, type ItemSpace } from "./item.ts";

/** The distance between the places in a chunk at which a scan can begin. */
const MARK_BYTES = 16 * 1024;
/**
 * The maximum size of the long values of a chunk, as a multiple of its size, because history is
 * removed chunk by chunk.
 */
const LONG_PART_MAX = 4;

export class ItemLog implements ItemSpace {
  readonly #chunks: Chunks;
  /** Sorted from the oldest. */
  readonly #log: Chunk[] = [];
  /** Items before this offset of the first chunk are trimmed. */
  #trimmed = 0;

  constructor(chunks: Chunks) {
    this.#chunks = chunks;
  }

  get longValueBytes(): number {
    return this.#chunks.limits.longValueBytes;
  }

  chunkFor(byteCount: number): Chunk {
    let chunk = this.#log.at(-1);
    if (chunk === undefined || !this.#hasRoom(chunk, byteCount)) {
      chunk = this.#chunks.open();
      this.#log.push(chunk);
    }
    const { marks, used } = chunk;
    if (used >= marks.length * MARK_BYTES) marks.push(used);
    return chunk;
  }

  #hasRoom(chunk: Chunk, byteCount: number): boolean {
    const { chunkBytesMax } = this.#chunks.limits;
    return chunk.hasRoomFor(byteCount) && chunk.longBytes < LONG_PART_MAX * chunkBytesMax;
  }

  *image(): ImageParts {
    yield numbersPart([this.#trimmed, ...this.#log.map((chunk) => positionOf(chunk, 0))]);
  }

  /** The chunks must be resumed already. */
  resume(image: ImageReader): void {
    const [trimmed = 0, ...positions] = image.numbers();
    this.#trimmed = trimmed;
    for (const position of positions) this.#log.push(this.#chunks.chunkAt(position));
  }

  /** The size of all items that are not settled. */
  get byteCount(): number {
    let bytes = -this.#trimmed;
    for (const { used, longBytes } of this.#log) bytes += used + longBytes;
    return bytes;
  }

  /** Returns the size of the chunks that begin at or before `revision`, without long values. */
  bytesUpTo(revision: number): number {
    let bytes = 0;
    for (const chunk of this.#log) {
      if (new Item(chunk, 0).revision > revision) break;
      bytes += chunk.used;
    }
    return bytes;
  }

  /** Returns the oldest revision after which at most this many bytes of items followed. */
  revisionBefore(byteCount: number): number {
    let bytes = 0;
    for (let index = this.#log.length - 1; index >= 0; index -= 1) {
      const chunk = this.#log[index];
      assert(chunk !== undefined, "an index within the log");
      bytes += chunk.used + chunk.longBytes;
      if (bytes <= byteCount) continue;
      const next = this.#log[index + 1];
      const newest = next === undefined ? lastOf(chunk).revision : new Item(next, 0).revision - 1;
      return newest;
    }
    return 0;
  }

  /** The oldest item that is not trimmed. */
  get oldest(): Item | undefined {
    const [chunk] = this.#log;
    if (chunk === undefined || this.#trimmed === chunk.used) return undefined;
    return new Item(chunk, this.#trimmed);
  }

  /** Moves past the oldest item, which was trimmed. */
  pass(byteCount: number): void {
    this.#trimmed += byteCount;
  }

  /** Removes and returns the oldest chunk, if it is completely trimmed and others follow it. */
  takeSettled(): Chunk | undefined {
    const [chunk] = this.#log;
    if (chunk === undefined || this.#log.length === 1 || this.#trimmed < chunk.used) return;
    this.#log.shift();
    this.#trimmed = 0;
    return chunk;
  }

  /** Like `scanAfter`, but visits the items after `last`, which must not be trimmed. */
  scanBehind(last: Item, visit: (item: Item) => boolean): void {
    const first = this.#log.lastIndexOf(last.chunk);
    assert(first !== -1, "a change that can be read is in the log");
    let offset = last.offset + last.byteCount;
    for (const chunk of this.#log.slice(first)) {
      while (offset < chunk.used) {
        const item = new Item(chunk, offset);
        if (!visit(item)) return;
        offset += item.byteCount;
      }
      offset = 0;
    }
  }

  /** Visits the items after `revision`, including dead ones, until the visitor returns false. */
  scanAfter(revision: number, visit: (item: Item) => boolean): void {
    let first = this.#log.findLastIndex((chunk) => new Item(chunk, 0).revision <= revision);
    for (first = Math.max(first, 0); first < this.#log.length; first += 1) {
      const chunk = this.#log[first];
      assert(chunk !== undefined, "an index within the log");
      const isBefore = (offset: number): boolean => new Item(chunk, offset).revision <= revision;
      for (let offset = chunk.marks.findLast(isBefore) ?? 0; offset < chunk.used; ) {
        const item = new Item(chunk, offset);
        if (item.revision > revision && !visit(item)) return;
        offset += item.byteCount;
      }
    }
  }
}

function lastOf(chunk: Chunk): Item {
  let item = new Item(chunk, chunk.marks.at(-1) ?? 0);
  while (item.offset + item.byteCount < chunk.used) {
    item = new Item(chunk, item.offset + item.byteCount);
  }
  return item;
}
