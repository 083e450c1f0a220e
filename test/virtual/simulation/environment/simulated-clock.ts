/**
 * The clock of one process, through which all events reach that process. Its rate may change and
 * differ from that of other clocks. Events that are due while the process is busy or paused wait,
 * and then fire once (event-loop.ts). No event fires after the process has ended.
 *
 * Invariant: production code of a process only runs inside `deliver`. So the creator of the clock
 * sees every error of the process, and decides what happens then.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import { EventLoop } from "./event-loop.ts";
import type { Scheduled, Scheduler } from "./scheduler.ts";

export interface ClockSettings {
  /** The number of milliseconds on this clock per millisecond of virtual time. */
  readonly rate: number;
  /** The time on this clock when virtual time starts. */
  readonly originMs: number;
  /** Runs code of the process and handles its errors. */
  readonly guard: (run: () => void) => void;
}

const PROGRESS_MS = 20;
/** The rate of a clock that all but stands still. */
export const FROZEN_RATE = 0.01;

export class SimulatedClock implements Clock {
  readonly #scheduler: Scheduler;
  readonly #loop: EventLoop;
  #rate: number;
  /**
   * The time on this clock at the last change of its rate. `#sinceMs` is the virtual time of that
   * change.
   */
  #ownMs: number;
  #sinceMs: number;
  readonly #alarms = new Set<Alarm>();
  #onProgress: (() => void) | undefined;
  #stalledUntilMs = 0;
  #stallMs = 0;

  constructor(scheduler: Scheduler, { rate, originMs, guard }: ClockSettings) {
    this.#scheduler = scheduler;
    this.#loop = new EventLoop(scheduler, guard);
    this.#rate = rate;
    this.#ownMs = originMs + scheduler.nowMs * rate;
    this.#sinceMs = scheduler.nowMs;
  }

  get isFrozen(): boolean {
    return this.#rate === FROZEN_RATE;
  }

  get isStalled(): boolean {
    return this.#loop.isBusy;
  }

  /** The virtual time as the process sees it. Messages that it sends now leave at that time. */
  get virtualMs(): number {
    return this.#loop.nowMs;
  }

  /** The duration of the current callback so far, or of the last one, without its long work. */
  get workMs(): number {
    return this.#loop.workMs - this.#loop.longWorkMs;
  }

  /** The virtual time at which the process ended; Infinity while it lives. */
  get endedAtMs(): number {
    return this.#loop.endedAtMs;
  }

  get longWorkEndsMs(): number {
    return this.#loop.longWorkEndsMs;
  }

  /** The number of timers that may still fire. */
  get timers(): number {
    return this.#alarms.size;
  }

  now(): number {
    return this.#ownMs + (this.#loop.nowMs - this.#sinceMs) * this.#rate;
  }

  every(intervalMs: number, run: () => void): Timer {
    return this.#start(new Alarm(this, run, intervalMs, true));
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#start(new Alarm(this, run, delayMs, false));
  }

  soon(run: () => void): void {
    this.#loop.soon(run);
  }

  /** Adds to the duration of the current callback. */
  work(durationMs: number): void {
    this.#loop.work(durationMs);
  }

  /** The same for work that reports its steps, which may take any time. */
  workLong(durationMs: number): void {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= PROGRESS_MS) {
      this.#onProgress?.();
      this.#loop.workLong(Math.min(leftMs, PROGRESS_MS));
    }
  }

  /** See server/platform/progress.ts. */
  readonly onProgress = (listener: () => void): (() => void) => {
    this.#onProgress = listener;
    return () => {
      if (this.#onProgress === listener) this.#onProgress = undefined;
    };
  };

  /** Whether the other threads of the process run now. */
  get isScheduled(): boolean {
    return this.#scheduler.nowMs < this.endedAtMs && this.#scheduler.nowMs >= this.#stalledUntilMs;
  }

  /** The whole length of the present stall; 0 if there is none. */
  get stallMs(): number {
    return this.#scheduler.nowMs < this.#stalledUntilMs ? this.#stallMs : 0;
  }

  /** Whether a stall of at least `stallMs` has ended within the last `recentMs`. */
  hasResumed(stallMs: number, recentMs: number): boolean {
    const sinceMs = this.#scheduler.nowMs - this.#stalledUntilMs;
    return this.#stallMs >= stallMs && sinceMs >= 0 && sinceMs < recentMs;
  }

  /** Changes the rate from now on. Running timers keep their time on this clock. */
  setRate(rate: number): void {
    this.#ownMs = this.now();
    this.#sinceMs = this.#loop.nowMs;
    this.#rate = rate;
    for (const alarm of this.#alarms) alarm.reschedule();
  }

  /** Runs nothing in this process before `untilMs` of virtual time. */
  stall(untilMs: number): void {
    if (untilMs > this.#stalledUntilMs) this.#stallMs = untilMs - this.#scheduler.nowMs;
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, untilMs);
    this.#loop.pause(untilMs);
  }

  end(): void {
    this.#loop.end();
  }

  /**
   * Delivers an event. `run` is called when the process handles it, unless the process has ended.
   */
  deliver(run: () => void): void {
    this.#loop.arrival(run);
  }

  /** Delivers a timer, which the process handles before incoming events. */
  ring(run: () => void): void {
    this.#loop.timer(run);
  }

  /** Schedules a function for a time on this clock. */
  scheduleAt(ownMs: number, run: () => void): Scheduled {
    return this.#scheduler.at(this.#sinceMs + (ownMs - this.#ownMs) / this.#rate, run);
  }

  forget(alarm: Alarm): void {
    this.#alarms.delete(alarm);
  }

  #start(alarm: Alarm): Alarm {
    this.#alarms.add(alarm);
    return alarm;
  }
}

class Alarm implements Timer {
  readonly #clock: SimulatedClock;
  readonly #run: () => void;
  readonly #intervalMs: number;
  readonly #repeats: boolean;
  #dueMs: number;
  #scheduled: Scheduled;
  #isCancelled = false;
  /** Whether the timer is due, although the process may not have run it yet. */
  #isDue = false;

  constructor(clock: SimulatedClock, run: () => void, intervalMs: number, repeats: boolean) {
    this.#clock = clock;
    this.#run = run;
    this.#intervalMs = intervalMs;
    this.#repeats = repeats;
    this.#dueMs = clock.now() + intervalMs;
    this.#scheduled = clock.scheduleAt(this.#dueMs, this.#due);
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#scheduled.cancel();
    this.#clock.forget(this);
  }

  reschedule(): void {
    if (this.#isDue) return;
    this.#scheduled.cancel();
    this.#scheduled = this.#clock.scheduleAt(this.#dueMs, this.#due);
  }

  readonly #due = (): void => {
    this.#isDue = true;
    this.#clock.ring(this.#fire);
  };

  readonly #fire = (): void => {
    this.#isDue = false;
    if (this.#isCancelled) return;
    if (!this.#repeats) {
      this.#clock.forget(this);
      this.#run();
      return;
    }
    this.#run();
    if (this.#isCancelled) return;
    this.#dueMs = this.#clock.now() + this.#intervalMs;
    this.#scheduled = this.#clock.scheduleAt(this.#dueMs, this.#due);
  };
}
