/** The watchers that cannot take more data now, and the size of their unsent data. */
import type { Subscriber } from "./subscriber.ts";
import type { Watcher } from "./watcher.ts";

interface Unsent extends Pick<Subscriber, "unsentBytes" | "held"> {
  readonly watcher: Watcher;
  readonly sinceMs: number;
}

export class Backlog {
  readonly #unsent = new Map<Watcher, Unsent>();
  /** The number of watchers that hold each buffer, whose size counts once. */
  readonly #holders = new Map<Buffer, number>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get slowestFirst(): Iterable<Unsent> {
    return this.#unsent.values();
  }

  add(watcher: Watcher, sinceMs: number): void {
    const { unsentBytes, held } = watcher.subscriber;
    this.delete(watcher);
    this.#unsent.set(watcher, { watcher, sinceMs, unsentBytes, held });
    this.#bytes += unsentBytes;
    if (held !== undefined) this.#countHolders(held, 1);
  }

  delete(watcher: Watcher): void {
    const unsent = this.#unsent.get(watcher);
    if (unsent === undefined) return;
    this.#unsent.delete(watcher);
    this.#bytes -= unsent.unsentBytes;
    if (unsent.held !== undefined) this.#countHolders(unsent.held, -1);
  }

  #countHolders(held: Buffer, more: 1 | -1): void {
    const before = this.#holders.get(held) ?? 0;
    if (before + more === 0) this.#holders.delete(held);
    else this.#holders.set(held, before + more);
    if (before === 0 || before + more === 0) this.#bytes += more * held.length;
  }
}
