/**
 * A permanent number for each known key, which leads to the position of its newest version. The
 * hash index and the tree contain slots, so neither a write to a known key nor the cleaner has to
 * change the index or the tree.
 *
 * - Slot 0 is never used: 0 means none.
 * - A free slot contains the number of the next free one, as a negative number.
 */

import { assert } from "../../../../raft/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";

const PAGE_BITS = 12;
const PAGE_SLOTS = 2 ** PAGE_BITS;
const PAGE_MASK = PAGE_SLOTS - 1;

/** Gives the hash index and the tree access to the keys in the items. */
export interface KeyOfSlot {
  keyOf(slot: number): ByteRange;
}

export class Slots {
  /** In pages, because doubling one array of a million numbers would block the loop. */
  readonly #pages: Int32Array[] = [];
  #count = 1;
  #firstFree = 0;

  /** All slots that were ever taken are below this one. A free slot is taken before a new one. */
  get end(): number {
    return this.#count;
  }

  take(position: number): number {
    const slot = this.#firstFree === 0 ? this.#count : this.#firstFree;
    if (this.#firstFree === 0) {
      if (slot >>> PAGE_BITS === this.#pages.length) {
        this.#pages.push(new Int32Array(PAGE_SLOTS));
      }
      this.#count += 1;
    } else {
      this.#firstFree = -this.#get(slot);
    }
    this.move(slot, position);
    return slot;
  }

  free(slot: number): void {
    assert(this.#get(slot) > 0, "a slot is freed once");
    this.move(slot, -this.#firstFree);
    this.#firstFree = slot;
  }

  positionOf(slot: number): number {
    const position = this.#get(slot);
    assert(position > 0, "a slot that is in use leads to an item");
    return position;
  }

  move(slot: number, position: number): void {
    this.#page(slot)[slot & PAGE_MASK] = position;
  }

  *image(): ImageParts {
    yield numbersPart([this.#count, this.#firstFree, this.#pages.length]);
    for (const page of this.#pages) yield { bytes: new Uint8Array(page.buffer) };
  }

  resume(image: ImageReader): void {
    const [count = 1, firstFree = 0, pageCount = 0] = image.numbers();
    this.#count = count;
    this.#firstFree = firstFree;
    while (this.#pages.length < pageCount) this.#pages.push(image.words());
  }

  #get(slot: number): number {
    return this.#page(slot)[slot & PAGE_MASK] ?? 0;
  }

  #page(slot: number): Int32Array {
    const page = this.#pages[slot >>> PAGE_BITS];
    assert(page !== undefined, "a slot was taken before it is used");
    return page;
  }
}
