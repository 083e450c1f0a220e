/**
 * Remembers the keys of a file, to find those that are repeated. A `Map` holds at most 16 million
 * keys and would exhaust the heap, so this hash table keeps 96 bits of a digest for each key.
 */
import { hash } from "node:crypto";

/** A slot has three words of the digest, then the key's place, which is 0 in a free slot. */
const SLOT_WORDS = 4;
const PLACE = 3;
const LOAD_MAX = 0.75;

export class SeenKeys {
  #slots = new Int32Array(1024 * SLOT_WORDS);
  #count = 0;

  /** Returns the earlier place of the key, if it has one. Places are numbered from 1. */
  add(key: string, place: number): number | undefined {
    // A buffer for each key would cost several times as much as this string.
    const digest = hash("sha256", key, "binary");
    const earlier = this.#put(wordAt(digest, 0), wordAt(digest, 4), wordAt(digest, 8), place);
    if (earlier !== 0) return earlier;
    this.#count += 1;
    if (this.#count * SLOT_WORDS > LOAD_MAX * this.#slots.length) this.#grow();
    return undefined;
  }

  /** Returns the place in the slot with this digest, or fills a free slot and returns 0. */
  #put(first: number, second: number, third: number, place: number): number {
    const slots = this.#slots;
    const mask = slots.length / SLOT_WORDS - 1;
    for (let slot = first & mask; ; slot = (slot + 1) & mask) {
      const at = slot * SLOT_WORDS;
      const earlier = slots[at + PLACE] ?? 0;
      if (earlier === 0) {
        slots[at] = first;
        slots[at + 1] = second;
        slots[at + 2] = third;
        slots[at + PLACE] = place;
        return 0;
      }
      if (slots[at] === first && slots[at + 1] === second && slots[at + 2] === third)
        return earlier;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      const place = old[at + PLACE] ?? 0;
      if (place !== 0) this.#put(old[at] ?? 0, old[at + 1] ?? 0, old[at + 2] ?? 0, place);
    }
  }
}

function wordAt(bytes: string, at: number): number {
  let word = 0;
  for (let next = at; next < at + 4; next += 1) word = (word << 8) | bytes.charCodeAt(next);
  return word;
}
