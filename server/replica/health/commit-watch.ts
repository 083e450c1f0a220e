/**
 * Detects a log that does not commit: there are entries after the commit index, and it has not
 * moved for a while. The leader may look healthy in every other way.
 */
import type { LogIndex, MonotonicMs } from "../../../raft/index.ts";

const STANDSTILL_MS = 2_000;

export class CommitWatch {
  #commitIndex: LogIndex = -1;
  #movedAtMs: MonotonicMs = 0;
  #isStandingStill = false;

  get isStandingStill(): boolean {
    return this.#isStandingStill;
  }

  tick(nowMs: MonotonicMs, commitIndex: LogIndex, lastIndex: LogIndex): void {
    if (commitIndex !== this.#commitIndex || commitIndex === lastIndex) {
      this.#commitIndex = commitIndex;
      this.#movedAtMs = nowMs;
    }
    this.#isStandingStill = nowMs - this.#movedAtMs >= STANDSTILL_MS;
  }
}
