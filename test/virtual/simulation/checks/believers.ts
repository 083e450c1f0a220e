/**
 * The clients that believe that they hold the contended lock. A process that was cut off continues
 * its work until its signal fires, because it cannot learn in another way that another client holds
 * the lock.
 */
import type { Scheduler } from "../environment/scheduler.ts";
import { require } from "./violation.ts";

interface Believer {
  readonly token: number;
  readonly ttlMs: number;
  /** The signal is read only once, as in programs that pass it on. */
  readonly signal: AbortSignal;
}

export class Believers {
  readonly #scheduler: Scheduler;
  readonly #believers = new Set<Believer>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Returns a function to call when the client no longer needs the lock. */
  begin(believer: Believer): () => void {
    this.granted(believer.token);
    this.#believers.add(believer);
    return () => this.#believers.delete(believer);
  }

  /**
   * A client was granted the lock. All earlier holders must learn that within the TTL of their
   * lock, since no clock drifts by that much.
   */
  granted(token: number): void {
    for (const believer of this.#believers) {
      if (believer.token >= token || believer.signal.aborted) continue;
      this.#scheduler.after(believer.ttlMs, () => {
        const isTold = believer.signal.aborted || !this.#believers.has(believer);
        require(isTold, () =>
          `the holder of ${believer.token} was not told that ${token} has the lock`);
      });
    }
  }
}
