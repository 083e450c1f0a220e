/** The data that watchers have not sent yet, in the account of memory. */
import type { Holding, MemoryAccount } from "../../platform/memory-account.ts";
import { type Chunk, lengthOf } from "./format.ts";
import type { Watcher } from "./watcher.ts";

interface Unsent {
  readonly holding: Holding;
  readonly held: readonly Chunk[];
}

export class Backlog {
  readonly #memory: MemoryAccount;
  readonly #shed: (watcher: Watcher) => void;
  readonly #unsent = new Map<Watcher, Unsent>();
  /** The number of watchers that hold each chunk, whose size counts once. */
  readonly #holders = new Map<Chunk, number>();

  /** `shed` must delete the watcher. */
  constructor(memory: MemoryAccount, shed: (watcher: Watcher) => void) {
    this.#memory = memory;
    this.#shed = shed;
  }

  /** The watcher may be shed at once. */
  add(watcher: Watcher): void {
    const { unsentBytes, held = [] } = watcher.subscriber;
    this.delete(watcher);
    const holding = this.#memory.open("http-watches").waitsForClient(() => this.#shed(watcher));
    this.#unsent.set(watcher, { holding, held });
    holding.addShared(lengthOf(held));
    this.#countHolders(held, 1);
    holding.add(unsentBytes + watcher.collectedBytes);
  }

  progressed(watcher: Watcher, bytes: number): void {
    this.#unsent.get(watcher)?.holding.progressed(bytes);
  }

  /** Returns whether the watcher had unsent data. */
  delete(watcher: Watcher): boolean {
    const unsent = this.#unsent.get(watcher);
    if (unsent === undefined) return false;
    this.#unsent.delete(watcher);
    unsent.holding.close();
    this.#countHolders(unsent.held, -1);
    return true;
  }

  /** The account is told last, because it may shed a watcher, which changes the holders again. */
  #countHolders(held: readonly Chunk[], more: 1 | -1): void {
    let bytes = 0;
    for (const chunk of held) {
      const before = this.#holders.get(chunk) ?? 0;
      if (before + more === 0) this.#holders.delete(chunk);
      else this.#holders.set(chunk, before + more);
      if (before === 0 || before + more === 0) bytes += more * chunk.length;
    }
    this.#memory.count("http-watches", bytes);
  }
}
