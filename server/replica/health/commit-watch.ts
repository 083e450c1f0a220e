/**
 * Detects a log that does not commit: there are entries after the commit index, and it has not
 * moved for a while. The leader may look healthy in every other way. The limit grows while commits
 * are slow, because load balancers would otherwise take all nodes of a slow cluster out of service.
 */
import { type LogIndex, type MonotonicMs, Patience } from "../../../raft/index.ts";

const STANDSTILL_MS = 2_000;
const STANDSTILL_MS_MAX = 16_000;

export class CommitWatch {
  /** Begins below the limit, so that a single outage only doubles the limit. */
  readonly #patience = new Patience(STANDSTILL_MS / 2, STANDSTILL_MS_MAX);
  #commitIndex: LogIndex = -1;
  #movedAtMs: MonotonicMs = 0;
  #waitedMs = 0;

  get isStandingStill(): boolean {
    return this.#waitedMs >= Math.max(STANDSTILL_MS, this.#patience.ms);
  }

  tick(nowMs: MonotonicMs, commitIndex: LogIndex, lastIndex: LogIndex): void {
    if (commitIndex !== this.#commitIndex || commitIndex === lastIndex) {
      this.#patience.waited(this.#waitedMs, nowMs);
      this.#commitIndex = commitIndex;
      this.#movedAtMs = nowMs;
    }
    this.#waitedMs = nowMs - this.#movedAtMs;
  }
}
