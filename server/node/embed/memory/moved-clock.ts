/**
 * A clock that only advances when it is told to, shared by the store and its clients. Timers
 * without a delay run in the next pass of the event loop.
 */
import { scheduler } from "node:timers/promises";
import type { Clock, Timer } from "../../../../raft/index.ts";

interface Alarm {
  readonly atMs: number;
  /** The real time before which the clock must not reach the alarm. */
  readonly notBeforeMs: number;
  readonly run: () => void;
}

/** The real time that `afterWork` leaves to a program. */
const WORK_MS = 3_000;

/** After this many passes of the event loop without new work, everything has settled. */
const QUIET_PASSES = 3;

/** Fake timers replace `setImmediate`, even before this module loads, but not this equivalent. */
function nextPass(): Promise<void> {
  return scheduler.yield();
}

/** Fake timers replace the usual clocks, but not this one. */
function realMs(): number {
  return process.uptime() * 1_000;
}

/** Fake timers may replace every timer, so this blocks the thread for a millisecond instead. */
export function restBriefly(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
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
    return this.#set(delayMs, run, 0);
  }

  /** See `ClientClock.afterWork`. */
  afterWork(delayMs: number, run: () => void): Timer {
    return this.#set(delayMs, run, realMs() + WORK_MS);
  }

  /** Returns whether a timer of `afterWork` still keeps the clock from moving to that time. */
  awaitsWork(untilMs: number): boolean {
    const nowMs = realMs();
    for (const { atMs, notBeforeMs } of this.#alarms)
      if (atMs <= untilMs && notBeforeMs > nowMs) return true;
    return false;
  }

  #set(delayMs: number, run: () => void, notBeforeMs: number): Timer {
    this.#asked += 1;
    const atMs = this.#nowMs + delayMs;
    const alarm = { atMs, notBeforeMs, run: () => this.#ring(alarm) && run() };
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
