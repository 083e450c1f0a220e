/**
 * A clock that only advances when it is told to, shared by the store and its clients. Timers
 * without a delay run in the next pass of the event loop.
 */
import { scheduler } from "node:timers/promises";
import type { Clock, Timer } from "../../../../raft/index.ts";

interface Alarm {
  readonly atMs: number;
  readonly run: () => void;
}

/** After this many passes of the event loop without new work, everything has settled. */
const QUIET_PASSES = 3;

/** Fake timers replace `setImmediate`, even before this module loads, but not this equivalent. */
function nextPass(): Promise<void> {
  return scheduler.yield();
}

export class MovedClock implements Clock {
  readonly #alarms = new Set<Alarm>();
  #nowMs = 0;
  /** Counts all calls to this clock. */
  #asked = 0;

  now(): number {
    return this.#nowMs;
  }

  soon(run: () => void): void {
    this.#asked += 1;
    void nextPass().then(run);
  }

  after(delayMs: number, run: () => void): Timer {
    this.#asked += 1;
    const alarm = { atMs: this.#nowMs + delayMs, run: () => this.#ring(alarm) && run() };
    this.#alarms.add(alarm);
    if (delayMs <= 0) void nextPass().then(alarm.run);
    return { cancel: () => this.#alarms.delete(alarm) };
  }

  every(intervalMs: number, run: () => void): Timer {
    let next: Timer;
    const wait = (): void => {
      next = this.after(intervalMs, () => {
        wait();
        run();
      });
    };
    wait();
    return { cancel: () => next.cancel() };
  }

  /** The time of the next timer; Infinity if there is none. */
  get nextMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { atMs } of this.#alarms) nextMs = Math.min(nextMs, atMs);
    return nextMs;
  }

  moveTo(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  /** Runs the due timers, earliest first. */
  ring(): void {
    const due = [...this.#alarms].filter(({ atMs }) => atMs <= this.#nowMs);
    for (const { run } of due.sort((a, b) => a.atMs - b.atMs)) run();
  }

  /** Resolves once nothing more can happen without more time. */
  async settled(): Promise<void> {
    for (let quiet = 0; quiet < QUIET_PASSES; quiet += 1) {
      const asked = this.#asked;
      await nextPass();
      if (asked !== this.#asked) quiet = -1;
    }
  }

  /** Returns false if the timer was cancelled or has run. */
  #ring(alarm: Alarm): boolean {
    return this.#alarms.delete(alarm);
  }
}
