/**
 * An engine of one's own: a sorted array. Whatever keeps bytes in order can hold the data of a
 * node: `raft-kv server --engine ./my-engine.cjs`. The check finds out whether it does so.
 */
import { checkEngine } from "raft-kv/engine";

class SortedArray {
  /** As text of one character for each byte, which has the order of the bytes. */
  #keys = [];
  #values = [];

  get(key) {
    const at = this.#placeOf(key);
    return this.#isAt(at, key) ? this.#values[at] : undefined;
  }

  put(key, value) {
    const at = this.#placeOf(key);
    const replaced = this.#isAt(at, key) ? 1 : 0;
    this.#keys.splice(at, replaced, text(key));
    this.#values.splice(at, replaced, Uint8Array.from(value));
  }

  delete(key) {
    const at = this.#placeOf(key);
    if (!this.#isAt(at, key)) return;
    this.#keys.splice(at, 1);
    this.#values.splice(at, 1);
  }

  scan({ start, end, reverse }, visit) {
    const from = this.#placeOf(start);
    const to = this.#placeOf(end);
    for (let count = 0; count < to - from; count += 1) {
      const at = reverse ? to - 1 - count : from + count;
      if (!visit(Buffer.from(this.#keys[at], "latin1"), this.#values[at])) return;
    }
  }

  close() {}

  /** Where the key is, or would be. */
  #placeOf(key) {
    const wanted = text(key);
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#keys[middle] < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #isAt(at, key) {
    return this.#keys[at] === text(key);
  }
}

function text(bytes) {
  return Buffer.from(bytes).toString("latin1");
}

checkEngine(() => new SortedArray());
console.log("a sorted array is an engine");

/* Prints:
a sorted array is an engine
*/
