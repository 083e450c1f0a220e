/**
 * Appends the empty entries that remove what has expired during an outage. An entry removes only a
 * few hundred keys, so one entry for each commit would hold the requests for long.
 *
 * The number of due keys is unknown. So the entries in flight begin with one, and double with each
 * commit: at most half of all entries find nothing to remove.
 */
import type { ClusterTime, LogIndex, MonotonicMs } from "../../../raft/index.ts";
import type { LeaderDuties } from "../health/leader-duties.ts";

/** A renewal waits until the entries before it are applied. */
const IN_FLIGHT_MAX = 32;

type Duties = Pick<LeaderDuties<unknown>, "proposeAtOnce">;

export class Removal {
  readonly #duties: Duties;
  #inFlight: LogIndex[] = [];
  #proposedCount = 0;

  constructor(duties: Duties) {
    this.#duties = duties;
  }

  /** Leases and locks end up to `through`, without the grace of a new leader. */
  advance(nowMs: MonotonicMs, appliedIndex: LogIndex, through: ClusterTime): void {
    this.#inFlight = this.#inFlight.filter((index) => index > appliedIndex);
    const appliedCount = this.#proposedCount - this.#inFlight.length;
    while (this.#inFlight.length < Math.min(appliedCount + 1, IN_FLIGHT_MAX)) {
      const proposed = this.#duties.proposeAtOnce([], nowMs, through);
      if (proposed.kind !== "appended") return;
      this.#inFlight.push(proposed.id.index);
      this.#proposedCount += 1;
    }
  }
}
