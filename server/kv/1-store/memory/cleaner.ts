/**
 * Frees memory of dead versions: copies the living items of the emptiest chunk elsewhere, and
 * releases the chunk (the log-structured memory of RAMCloud, FAST 2014). The cleaner also manages
 * the chunk for settled items, including those of a snapshot.
 *
 * - Empty space contains no living item, because versions died there or because the chunk was never
 *   filled: long values end a chunk early.
 * - Only settled items are moved: there is no older version of their key, so only one link leads to
 *   them.
 * - Each write cleans in proportion to its length, so no turn takes long. Without writes, ticks
 *   continue the work.
 * - Each item is compared with its hash, so faulty memory is detected and not copied.
 */

import { assertIntact } from "../hashes/version-hash.ts";
import type { Chunk, Chunks } from "./chunk.ts";
import { Item, type ItemSpace } from "./item.ts";
import type { Items } from "./items.ts";

/**
 * Cleaning begins if more than this part of the settled chunks is empty, plus a few chunks. A lower
 * value would save memory but cause more copies: with random overwrites, a limit of 1/3 costs about
 * one copy for each write, and 1/5 more than two.
 */
const EMPTY_PART_MAX = 1 / 4;
/**
 * The versions that a snapshot or a reader pins take the place of empty space, down to this part.
 * They become empty space at their release, so their copies are mostly made early, not in addition.
 */
const EMPTY_PART_MIN = 1 / 8;
const EMPTY_PART_MUCH = 0.4;
const SPARE_CHUNKS = 4;
/** The number of examined bytes for each written byte, normally and if much space is empty. */
const PACE = 5;
const PACE_WHEN_MUCH = 12;
/** The cost of skipping a dead item, whatever its length. */
const DEAD_ITEM_COST = 64;
/** A tick counts like this many written bytes, which takes about a tenth of a millisecond. */
const TICK_BYTES = 16 * 1024;

export class Cleaner implements ItemSpace {
  readonly #chunks: Chunks;
  readonly #items: Items;
  /** The chunk for settled items. */
  #target: Chunk | undefined;
  /** The chunk that is being cleaned, up to this offset. */
  #source: Chunk | undefined;
  #cleaned = 0;
  #pace = PACE;
  /** Empty space that is not worth a copy. */
  readonly #spare: number;
  readonly #pinnedBytes: () => number;

  constructor(chunks: Chunks, items: Items, pinnedBytes: () => number) {
    this.#pinnedBytes = pinnedBytes;
    this.#chunks = chunks;
    this.#items = items;
    this.#spare = SPARE_CHUNKS * chunks.limits.chunkBytesMax;
  }

  get longValueBytes(): number {
    return this.#chunks.limits.longValueBytes;
  }

  chunkFor(byteCount: number): Chunk {
    const full = this.#target;
    if (full?.hasRoomFor(byteCount)) return full;
    const chunk = this.#chunks.open();
    chunk.isSettled = true;
    this.#target = chunk;
    if (full !== undefined) this.closeIfDead(full);
    return chunk;
  }

  /** Takes over a chunk whose items are all settled. */
  settle(chunk: Chunk): void {
    chunk.isSettled = true;
    this.closeIfDead(chunk);
    if (this.#source === undefined) this.#choose();
  }

  /** Must be called when an item of this chunk died. */
  closeIfDead(chunk: Chunk): void {
    if (!chunk.isSettled || chunk.dead < chunk.used || chunk === this.#target) return;
    if (chunk === this.#source) this.#source = undefined;
    this.#chunks.close(chunk);
  }

  /** Cleans in proportion to the written bytes. */
  work(written: number): void {
    const source = this.#source;
    if (source === undefined) return;
    let left = written * this.#pace;
    while (left > 0 && this.#cleaned < source.used) {
      const item = new Item(source, this.#cleaned);
      const { byteCount, isDead } = item;
      if (!isDead) this.#move(item);
      left -= isDead ? Math.min(byteCount, DEAD_ITEM_COST) : byteCount;
      this.#cleaned += byteCount;
    }
    if (this.#cleaned < source.used) return;
    this.closeIfDead(source);
    this.#choose();
  }

  /** Must not be called during a write. */
  tick(): void {
    if (this.#source === undefined) this.#choose();
    this.work(TICK_BYTES);
  }

  #move(item: Item): void {
    assertIntact(item);
    this.#items.relink(item.moveTo(this.chunkFor(item.byteCount)));
  }

  /** Chooses the chunk that frees the most memory. */
  #choose(): void {
    let taken = 0;
    let empty = 0;
    let best: Chunk | undefined;
    for (const chunk of this.#chunks.all) {
      if (chunk === undefined || !chunk.isSettled || chunk === this.#target) continue;
      taken += chunk.bytes.length;
      empty += chunk.empty;
      if (best === undefined || chunk.empty > best.empty) best = chunk;
    }
    const pinned = this.#pinnedBytes();
    const emptyMax = Math.max((taken + pinned) * EMPTY_PART_MAX - pinned, taken * EMPTY_PART_MIN);
    this.#source = empty > emptyMax + this.#spare ? best : undefined;
    this.#cleaned = 0;
    this.#pace = empty > taken * EMPTY_PART_MUCH ? PACE_WHEN_MUCH : PACE;
  }
}
