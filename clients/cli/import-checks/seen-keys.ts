/**
 * Remembers the keys of a file, to find those that are repeated. A `Map` holds at most 16 million
 * keys and would exhaust the heap, so this hash table keeps 96 bits of a digest for each key.
 */
import { randomInt } from "node:crypto";
import { LIMITS } from "../../contract.ts";
import type { ByteString } from "../../encoding/bytes.ts";

/** A slot has three words of the digest, then the key's place, which is 0 in a free slot. */
const SLOT_WORDS = 4;
const PLACE = 3;
const LOAD_MAX = 0.75;
const WORD_BYTES = 4;

export class SeenKeys {
  #slots = new Int32Array(1024 * SLOT_WORDS);
  #count = 0;
  /** Whoever names the keys cannot foresee their digests, and so cannot make two equal. */
  readonly #seeds = Int32Array.from({ length: PLACE }, () => randomInt(2 ** 32));

  /** Returns the earlier place of the key, if it has one. Places are numbered from 1. */
  add(database: number, key: ByteString, place: number): number | undefined {
    // A call of node:crypto for each key would take a tenth of the import's time.
    const head = key.length * LIMITS.databases + database;
    let first = mixed((this.#seeds[0] ?? 0) ^ head);
    let second = mixed((this.#seeds[1] ?? 0) ^ head);
    let third = mixed((this.#seeds[2] ?? 0) ^ head);
    for (let at = 0; at < key.length; at += WORD_BYTES) {
      const word = wordAt(key, at);
      first = mixed(first ^ word);
      second = mixed(second ^ word);
      third = mixed(third ^ word);
    }
    const earlier = this.#put(first, second, third, place);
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

/** The last word of a key may have fewer bytes. */
function wordAt(key: ByteString, from: number): number {
  const to = Math.min(from + WORD_BYTES, key.length);
  let word = 0;
  for (let at = from; at < to; at += 1) word = (word << 8) | key.charCodeAt(at);
  return word;
}

/** MurmurHash3's finalizer: each bit of the word changes about half the bits of the result. */
function mixed(word: number): number {
  const once = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return twice ^ (twice >>> 16);
}
