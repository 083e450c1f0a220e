/**
 * Virtual time. It does not advance while anything can continue without it, and then jumps to the
 * next timer.
 */
import type { ClientClock } from "../clock.ts";

interface Timer {
  readonly at: number;
  readonly run: () => void;
}

/** A client that retries or renews for ever would otherwise keep its test running. */
const SETTLE_MS_MAX = 3_600_000;

export class FakeClock implements ClientClock {
  #now = 0;
  /**
   * The timers in order of their creation, which decides between those that are due at the same
   * time.
   */
  readonly #timers = new Set<Timer>();

  now(): number {
    return this.#now;
  }

  after(delayMs: number, run: () => void): () => void {
    if (delayMs === Number.POSITIVE_INFINITY) return () => {};
    const timer: Timer = { at: this.#now + Math.max(0, delayMs), run };
    this.#timers.add(timer);
    return () => {
      this.#timers.delete(timer);
    };
  }

  get timerCount(): number {
    return this.#timers.size;
  }

  /** Runs everything that needs no time. */
  async idle(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Lets time pass until the promise is settled. */
  async settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const done = () => {
      isSettled = true;
    };
    promise.then(done, done);
    const limitMs = this.#now + SETTLE_MS_MAX;
    for (;;) {
      await this.idle();
      if (isSettled) return promise;
      if (this.#now > limitMs) throw new Error("the promise is not settled within an hour");
      if (!this.#fireNext()) throw new Error("nothing is left that could settle the promise");
    }
  }

  #fireNext(): boolean {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (next === undefined || timer.at < next.at) next = timer;
    }
    if (next === undefined) return false;
    this.#timers.delete(next);
    this.#now = Math.max(this.#now, next.at);
    next.run();
    return true;
  }
}
