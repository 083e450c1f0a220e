/**
 * A timeout that adapts. A fixed one is either slow to notice a failure, or stops a cluster that is
 * only slow. So the limit is twice the longest recent wait that ended with an answer, up to a
 * ceiling. An outage ends with a late answer, too, but only once. So one wait raises the limit by
 * one step at most, and only slowness that lasts reaches the ceiling.
 *
 * Invariant: the limit is never shorter than its initial value. For the silence of a leader, that
 * is the election timeout, on which a lease depends (thesis 6.4.1).
 */

/** A measurement is forgotten after one to two of these periods. */
const MEMORY_MS = 10_000;
const TIMES_LONGEST = 2;
/** The first step, as a multiple of the initial timeout. Each further step doubles the limit. */
export const FIRST_STEP_TIMEOUTS = 4;
export const CEILING_TIMEOUTS = 32;

export class Patience {
  readonly #shortestMs: number;
  readonly #ceilingMs: number;
  #recentMs = 0;
  #formerMs = 0;
  #turnsAtMs = MEMORY_MS;

  constructor(shortestMs: number, ceilingMs = CEILING_TIMEOUTS * shortestMs) {
    this.#shortestMs = shortestMs;
    this.#ceilingMs = ceilingMs;
  }

  get ms(): number {
    return Math.max(this.#shortestMs, this.#recentMs, this.#formerMs);
  }

  /**
   * Called when a node was heard again after this time. A silence beyond the next step was a
   * failure and does not count.
   */
  silenceEnded(silenceMs: number, nowMs: number): void {
    if (silenceMs <= this.#nextStepMs) this.waited(silenceMs, nowMs);
  }

  /** Called when an answer arrived after this time. */
  waited(waitedMs: number, nowMs: number): void {
    this.forget(nowMs);
    const wantedMs = TIMES_LONGEST * waitedMs;
    if (wantedMs > this.#recentMs) this.#recentMs = Math.min(wantedMs, this.#nextStepMs);
  }

  /** Begins with a measurement from elsewhere, without the steps. */
  expect(waitMs: number, nowMs: number): void {
    this.forget(nowMs);
    this.#recentMs = Math.min(TIMES_LONGEST * waitMs, this.#ceilingMs);
  }

  /** Called when the limit was too short, and nobody knows by how much. */
  double(): void {
    this.#recentMs = Math.min(2 * this.ms, this.#ceilingMs);
  }

  /** Drops the measurements that are too old. */
  forget(nowMs: number): void {
    if (nowMs < this.#turnsAtMs) return;
    this.#formerMs = nowMs < this.#turnsAtMs + MEMORY_MS ? this.#recentMs : 0;
    this.#recentMs = 0;
    this.#turnsAtMs = nowMs + MEMORY_MS;
  }

  get #nextStepMs(): number {
    const grownMs = Math.max(FIRST_STEP_TIMEOUTS * this.#shortestMs, 2 * this.ms);
    return Math.min(grownMs, this.#ceilingMs);
  }
}
