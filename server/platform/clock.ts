/**
 * The real clock, with the only timers and time readings on the paths of `server/`. A simulator
 * replaces it with its own clock.
 *
 * - `now` is monotonic and unrelated to the wall clock, which enters the process in one place only
 *   (`wallTimeMs`).
 * - After a delay of the event loop, `every` fires once, not once per missed interval: Node.js
 *   starts an interval again after it has run.
 */
import { performance } from "node:perf_hooks";
import type { Clock, MonotonicMs, Timer } from "../../raft/index.ts";

export class SystemClock implements Clock {
  readonly #fired: ((dueMs: MonotonicMs) => void) | undefined;

  /** `fired` is called before each timer of `after` runs, to measure how late it is. */
  constructor(fired?: (dueMs: MonotonicMs) => void) {
    this.#fired = fired;
  }

  now(): number {
    return performance.now();
  }

  every(intervalMs: number, run: () => void): Timer {
    const handle = setInterval(run, intervalMs);
    return { cancel: () => clearInterval(handle) };
  }

  after(delayMs: number, run: () => void): Timer {
    const handle = setTimeout(this.#timed(delayMs, run), delayMs);
    return { cancel: () => clearTimeout(handle) };
  }

  /** The event loop calls `setImmediate`'s functions after it has read all readable sockets. */
  soon(run: () => void): void {
    setImmediate(run);
  }

  #timed(delayMs: number, run: () => void): () => void {
    const fired = this.#fired;
    if (fired === undefined) return run;
    const dueMs = this.now() + delayMs;
    return () => {
      fired(dueMs);
      run();
    };
  }
}

/** Calls `run` once, but does not keep the process running until then. */
export function whileAlive(delayMs: number, run: () => void): void {
  setTimeout(run, delayMs).unref();
}

/** For code that a store in memory runs: Jest's fake timers would hold back `queueMicrotask`. */
export function inMicrotask(run: () => void): void {
  void Promise.resolve().then(run);
}

/** Returns milliseconds since 1970 on the system clock. It may jump, so no timer uses it. */
export function wallTimeMs(): number {
  return Date.now();
}
