/**
 * The single thread of a simulated process, in the order of Node's event loop: timers that are due,
 * then incoming events, then deferred functions, and again from the start. Each step takes as much
 * virtual time as its work, and everything else in the process waits for it. A process that the
 * machine does not schedule waits in the same way, and runs its late timers before its incoming
 * events.
 *
 * Invariant: steps never overlap, and none begins before the previous one is finished.
 */
import type { Scheduler } from "./scheduler.ts";

type Step = () => void;

/** The phases of a round, in order. */
const TIMERS = 0;
const ARRIVALS = 1;
const SOON = 2;
type Phase = typeof TIMERS | typeof ARRIVALS | typeof SOON;

/** The minimum duration of a step: a system call and some callbacks. */
const STEP_MS = 0.01;

export class EventLoop {
  readonly #scheduler: Scheduler;
  /** Runs a step and handles its errors. */
  readonly #guard: (step: Step) => void;
  readonly #queues: Record<Phase, Step[]> = { [TIMERS]: [], [ARRIVALS]: [], [SOON]: [] };
  /**
   * The steps that were in the queue when the current phase began. `#done` counts the finished
   * ones.
   */
  #batch: readonly Step[] = [];
  #done = 0;
  #phase: Phase = TIMERS;
  /** The number of steps in the queues and in the batch. */
  #waiting = 0;
  #isFreeAtMs = 0;
  #workMs = 0;
  #isRunning = false;
  #isAsked = false;
  #hasEnded = false;
  /** When the last long work ends, which may be after the process was killed. */
  longWorkEndsMs = 0;
  #endedAtMs = Number.POSITIVE_INFINITY;
  #longWorkMs = 0;

  constructor(scheduler: Scheduler, guard: (step: Step) => void) {
    this.#scheduler = scheduler;
    this.#guard = guard;
  }

  /**
   * The virtual time as the process sees it, including the time that the current step has taken.
   */
  get nowMs(): number {
    return this.#isRunning ? this.#scheduler.nowMs + this.#workMs : this.#scheduler.nowMs;
  }

  /** Whether the process is not scheduled, or still busy with a step. */
  get isBusy(): boolean {
    return this.#scheduler.nowMs < this.#isFreeAtMs;
  }

  /** The time that the current step has taken so far. */
  get workMs(): number {
    return this.#workMs;
  }

  /** The part of it that is long work. */
  get longWorkMs(): number {
    return this.#longWorkMs;
  }

  /** Infinity while the process lives. */
  get endedAtMs(): number {
    return this.#endedAtMs;
  }

  timer(step: Step): void {
    this.#enter(TIMERS, step);
  }

  arrival(step: Step): void {
    this.#enter(ARRIVALS, step);
  }

  /** Never runs the step immediately, even if the process is idle. */
  soon(step: Step): void {
    this.#wait(SOON, step);
  }

  /** Adds to the duration of the current step. */
  work(durationMs: number): void {
    this.#workMs += durationMs;
  }

  workLong(durationMs: number): void {
    this.#workMs += durationMs;
    this.#longWorkMs += durationMs;
    this.longWorkEndsMs = this.nowMs;
  }

  /** Starts no step before `untilMs`. A new round begins then, as after SIGSTOP and SIGCONT. */
  pause(untilMs: number): void {
    this.#phase = SOON;
    this.#waitUntil(untilMs);
  }

  /** Starts no further steps. */
  end(): void {
    this.#hasEnded = true;
    this.#endedAtMs = this.nowMs;
  }

  #enter(phase: Phase, step: Step): void {
    if (this.#hasEnded) return;
    if (this.#waiting === 0 && !this.#isRunning && !this.isBusy) {
      this.#run(step);
    } else {
      this.#wait(phase, step);
    }
  }

  #wait(phase: Phase, step: Step): void {
    if (this.#hasEnded) return;
    this.#queues[phase].push(step);
    this.#waiting += 1;
    if (!this.#isRunning) this.#askForTime();
  }

  #run(step: Step): void {
    this.#isRunning = true;
    this.#workMs = STEP_MS;
    this.#longWorkMs = 0;
    this.#guard(step);
    this.#isRunning = false;
    this.#waitUntil(this.#scheduler.nowMs + this.#workMs);
    if (this.#waiting > 0) this.#askForTime();
  }

  #waitUntil(atMs: number): void {
    this.#isFreeAtMs = Math.max(this.#isFreeAtMs, atMs);
  }

  #askForTime(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.#scheduler.at(this.#isFreeAtMs, this.#goOn);
  }

  readonly #goOn = (): void => {
    this.#isAsked = false;
    if (this.#hasEnded) return;
    if (this.isBusy) {
      // The process was paused after this call was scheduled.
      this.#askForTime();
      return;
    }
    this.#waiting -= 1;
    this.#run(this.#next());
  };

  /** Returns the next step. There must be one. */
  #next(): Step {
    for (;;) {
      const step = this.#batch[this.#done];
      if (step !== undefined) {
        this.#done += 1;
        return step;
      }
      this.#phase = this.#phase === SOON ? TIMERS : this.#phase === TIMERS ? ARRIVALS : SOON;
      this.#batch = this.#queues[this.#phase];
      this.#queues[this.#phase] = [];
      this.#done = 0;
    }
  }
}
