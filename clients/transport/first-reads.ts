/**
 * Lets calls wait for the reads that must come before them. Concurrent calls may take any order, so
 * a write just after `kv.watch()` could otherwise precede the revision at which the watch begins.
 */
import type { Heartbeats } from "./heartbeats.ts";
import type { Operation } from "./operation.ts";

export class FirstReads {
  readonly #heartbeats: Heartbeats;
  /** The waiters of each read. As in `SharedWork`, each call waits for a promise of its own. */
  readonly #reads = new Map<Set<() => void>, Operation | undefined>();

  constructor(heartbeats: Heartbeats) {
    this.#heartbeats = heartbeats;
  }

  get isEmpty(): boolean {
    return this.#reads.size === 0;
  }

  /**
   * The last failure of `own`, the read's operation, explains the timeout of a waiting call. `free`
   * is called when the read has ended or was dropped.
   */
  run<Result>(read: () => Promise<Result>, own?: Operation, free?: () => void): Promise<Result> {
    const waiters = new Set<() => void>();
    this.#reads.set(waiters, own);
    return this.#heartbeats.own(read, () => {
      this.#reads.delete(waiters);
      free?.();
      for (const wake of waiters) wake();
    });
  }

  /** Waits for the reads that are under way now, within the time limit of the operation. */
  async passed(operation: Operation): Promise<void> {
    for (const [waiters, own] of [...this.#reads]) {
      if (!this.#reads.has(waiters)) continue;
      operation.check();
      let wake = (): void => {};
      const ended = new Promise<void>((resolve) => {
        wake = resolve;
      });
      waiters.add(wake);
      await this.#heartbeats.own(
        () => operation.wait(ended, own),
        () => waiters.delete(wake),
      );
    }
  }
}
