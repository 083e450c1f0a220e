/**
 * Detects commits or flushes that stand still: work waits, and their count has not moved for a
 * while. The node may look healthy in every other way. The limit grows while the work is slow,
 * because load balancers would otherwise take all nodes of a slow cluster out of service.
 */
import { type MonotonicMs, Patience } from "../../../raft/index.ts";

const STANDSTILL_MS = 2_000;
const STANDSTILL_MS_MAX = 16_000;
/** By default, a write fails after this time. One slow flush or an election ends earlier. */
const LONG_MS = 5_000;

export class StandstillWatch {
  /** Begins below the limit, so that a single outage only doubles the limit. */
  readonly #patience = new Patience(STANDSTILL_MS / 2, STANDSTILL_MS_MAX);
  #count = -1;
  #movedAtMs: MonotonicMs = 0;
  #waitedMs = 0;

  get isStandingStill(): boolean {
    return this.#waitedMs >= Math.max(STANDSTILL_MS, this.#patience.ms);
  }

  /** The length of a standstill that is long enough to tell the operator; otherwise undefined. */
  get longMs(): number | undefined {
    const isLong = this.isStandingStill && this.#waitedMs >= LONG_MS;
    return isLong ? Math.round(this.#waitedMs) : undefined;
  }

  tick(nowMs: MonotonicMs, count: number, isWaiting: boolean): void {
    if (count !== this.#count || !isWaiting) {
      this.#patience.waited(this.#waitedMs, nowMs);
      this.#count = count;
      this.#movedAtMs = nowMs;
    }
    this.#waitedMs = nowMs - this.#movedAtMs;
  }
}
