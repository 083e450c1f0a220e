/** BCAST: the prefixes of keys whose changes the clients of one node get, in every database. */

import type { ByteString } from "../../../kv/index.ts";
import { ownCopyOf } from "../wire/own-copy.ts";

/** The memory for one prefix of one client, besides its text. */
const ENTRY_BYTES = 128;

export class Prefixes<Listener> {
  readonly #listeners = new Map<ByteString, Set<Listener>>();
  readonly #byListener = new Map<Listener, Set<ByteString>>();
  /** How many prefixes have each length. A key needs one look-up for each length. */
  readonly #lengths = new Map<number, number>();
  #bytes = 0;

  /** The number of different prefixes. */
  get size(): number {
    return this.#listeners.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get listeners(): readonly Listener[] {
    return [...this.#byListener.keys()];
  }

  of(listener: Listener): readonly ByteString[] {
    return [...(this.#byListener.get(listener) ?? [])];
  }

  /** Returns the memory that all prefixes would need with these. */
  bytesWith(prefixes: readonly ByteString[]): number {
    return prefixes.reduce((sum, { length }) => sum + ENTRY_BYTES + length, this.#bytes);
  }

  add(listener: Listener, given: ByteString): void {
    const own = this.#byListener.get(listener) ?? new Set<ByteString>();
    if (own.has(given)) return;
    const prefix = ownCopyOf(given);
    this.#byListener.set(listener, own.add(prefix));
    const listeners = this.#listeners.get(prefix) ?? new Set<Listener>();
    if (listeners.size === 0) this.#countLength(prefix.length, 1);
    this.#listeners.set(prefix, listeners.add(listener));
    this.#bytes += ENTRY_BYTES + prefix.length;
  }

  removeAll(listener: Listener): void {
    for (const prefix of this.of(listener)) {
      const listeners = this.#listeners.get(prefix);
      listeners?.delete(listener);
      this.#bytes -= ENTRY_BYTES + prefix.length;
      if (listeners?.size !== 0) continue;
      this.#listeners.delete(prefix);
      this.#countLength(prefix.length, -1);
    }
    this.#byListener.delete(listener);
  }

  /** Returns the prefixes with which this name begins. */
  matching(name: ByteString): readonly ByteString[] {
    const lengths = [...this.#lengths.keys()].filter((length) => length <= name.length);
    const beginnings = lengths.map((length) => name.slice(0, length));
    return beginnings.filter((prefix) => this.#listeners.has(prefix));
  }

  covers(listener: Listener, name: ByteString): boolean {
    const own = this.#byListener.get(listener);
    return own !== undefined && this.matching(name).some((prefix) => own.has(prefix));
  }

  listenersOf(prefix: ByteString): Iterable<Listener> {
    return this.#listeners.get(prefix) ?? [];
  }

  #countLength(length: number, change: 1 | -1): void {
    const count = (this.#lengths.get(length) ?? 0) + change;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}
