/** Converts between the wall clock and the cluster time. */

import type { Clocks } from "../../../kv/index.ts";

/** An offset that is too low makes keys expire late, which does less harm than the opposite. */
const LOWER_MS_MAX = 20;
const HIGHER_MS_MAX = 200;
/** After a longer jump, the log ignores a deadline in favour of its time to live. */
const JUMP_MS_MAX = 1_000;

/**
 * How far the wall clock is ahead of the cluster time. Each reading differs a little, so one is
 * kept until a clock has jumped or paused, and PEXPIRETIME returns what PEXPIREAT has set.
 */
export class ClockOffset {
  #ms = Number.NaN;
  readonly #storedMs: () => number | undefined;

  /** `storedMs` is the offset in the state, to which the cluster time returns by a jump. */
  constructor(storedMs: () => number | undefined = () => undefined) {
    this.#storedMs = storedMs;
  }

  /**
   * A node whose cluster time lags sees an offset that is too high. The stored one gives a deadline
   * that the leader can trust after a wait (replica/requests/dates.ts).
   */
  forDeadline(clocks: Clocks): number {
    return Math.min(this.between(clocks), this.#storedMs() ?? Number.POSITIVE_INFINITY);
  }

  between({ wallTimeMs, clusterTime }: Clocks): number {
    const ms = Math.round(wallTimeMs - clusterTime);
    const isNear = ms >= this.#ms - LOWER_MS_MAX && ms <= this.#ms + HIGHER_MS_MAX;
    if (!isNear) this.#ms = ms;
    const storedMs = this.#storedMs() ?? this.#ms;
    return this.#ms - storedMs <= JUMP_MS_MAX ? Math.min(this.#ms, storedMs) : this.#ms;
  }
}
