/**
 * A set of keys that creates no strings. The keys are not copied, so their bytes must stay in
 * place.
 */

import { hashOf } from "../memory/hash-index.ts";
import { type ByteRange, isEqual } from "./byte-range.ts";

export class KeySet {
  readonly #keys: ByteRange[] = [];
  /** A hash table of indexes into `#keys`, plus 1; 0 means free. At least half of it stays free. */
  readonly #places: Uint16Array;

  /** `countMax` must be below 32,768. */
  constructor(countMax: number) {
    this.#places = new Uint16Array(2 ** Math.ceil(Math.log2(2 * countMax + 1)));
  }

  /** Returns false if the key was already in the set. */
  add(key: ByteRange): boolean {
    const mask = this.#places.length - 1;
    let at = hashOf(key) & mask;
    for (let place = this.#places[at] ?? 0; place !== 0; place = this.#places[at] ?? 0) {
      const other = this.#keys[place - 1];
      if (other !== undefined && isEqual(other, key)) return false;
      at = (at + 1) & mask;
    }
    this.#places[at] = this.#keys.push(key);
    return true;
  }
}
