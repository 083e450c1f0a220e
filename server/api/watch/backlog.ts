/** The watchers that cannot take more data now, and their unsent data in the account of memory. */
import type { Holding, MemoryAccount } from "../../platform/memory-account.ts";
import { lengthOf } from "./format.ts";
import type { Watcher } from "./watcher.ts";

interface Unsent {
  readonly holding: Holding;
  readonly held: readonly Buffer[];
}

export class Backlog {
  readonly #memory: MemoryAccount;
  readonly #shed: (watcher: Watcher) => void;
  readonly #unsent = new Map<Watcher, Unsent>();
  /** The number of watchers that hold each buffer, whose size counts once. */
  readonly #holders = new Map<Buffer, number>();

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
    holding.add(unsentBytes);
  }

  delete(watcher: Watcher): void {
    const unsent = this.#unsent.get(watcher);
    if (unsent === undefined) return;
    this.#unsent.delete(watcher);
    unsent.holding.close();
    this.#countHolders(unsent.held, -1);
  }

  /** The account is told last, because it may shed a watcher, which changes the holders again. */
  #countHolders(held: readonly Buffer[], more: 1 | -1): void {
    let bytes = 0;
    for (const buffer of held) {
      const before = this.#holders.get(buffer) ?? 0;
      if (before + more === 0) this.#holders.delete(buffer);
      else this.#holders.set(buffer, before + more);
      if (before === 0 || before + more === 0) bytes += more * buffer.length;
    }
    this.#memory.count("http-watches", bytes);
  }
}
