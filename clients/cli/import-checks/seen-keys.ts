/**
 * Remembers the keys of a file, to find those that are repeated. A `Map` holds at most 16 million
 * keys and would exhaust the heap, so this hash table keeps 96 bits of a digest for each key.
 */
import { createHash } from "node:crypto";

/** A slot has three words of the digest, then the key's place, which is 0 in a free slot. */
const SLOT_WORDS = 4;
const PLACE = 3;
const LOAD_MAX = 0.75;

export class SeenKeys {
  #slots = new Uint32Array(1024 * SLOT_WORDS);
  #count = 0;

  /** Returns the earlier place of the key, if it has one. Places are numbered from 1. */
  add(key: string, place: number): number | undefined {
    const digest = createHash("sha256").update(key).digest();
    const slot = [digest.readUInt32LE(0), digest.readUInt32LE(4), digest.readUInt32LE(8), place];
    const at = this.#find(slot);
    if (this.#slots[at + PLACE] !== 0) return this.#slots[at + PLACE];
    this.#slots.set(slot, at);
    this.#count += 1;
    if (this.#count * SLOT_WORDS > LOAD_MAX * this.#slots.length) this.#grow();
    return undefined;
  }

  /** Returns the position of the slot with this digest, or of the free slot where it belongs. */
  #find(slot: ArrayLike<number>): number {
    const slots = this.#slots;
    let at = ((slot[0] ?? 0) * SLOT_WORDS) % slots.length;
    while (slots[at + PLACE] !== 0) {
      if (slots[at] === slot[0] && slots[at + 1] === slot[1] && slots[at + 2] === slot[2]) break;
      at = (at + SLOT_WORDS) % slots.length;
    }
    return at;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(2 * old.length);
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      const slot = old.subarray(at, at + SLOT_WORDS);
      if (slot[PLACE] !== 0) this.#slots.set(slot, this.#find(slot));
    }
  }
}
