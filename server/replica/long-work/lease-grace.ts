/**
 * Keeps a leader from ending a lease or a lock whose renewal may wait at a busy node. Cluster time
 * runs during long work, so all other things expire as soon as the work has ended. An entry
 * therefore names the time up to which leases and locks end.
 */

import type { Clock, ClusterTime, MonotonicMs, RaftNode, Term } from "../../../raft/index.ts";
import type { ReplicaTiming } from "../options.ts";

interface Deps {
  readonly node: Pick<RaftNode, "role" | "term">;
  readonly clock: Pick<Clock, "now">;
  readonly timing: ReplicaTiming;
}

export class LeaseGrace {
  readonly #deps: Deps;
  #behindSince: ClusterTime = Number.POSITIVE_INFINITY;
  #leading: { readonly term: Term; readonly sinceMs: MonotonicMs } = { term: 0, sinceMs: 0 };

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The time up to which the next entry ends leases and locks; undefined: up to its stamp. */
  get leasesEndBy(): ClusterTime | undefined {
    const { node, clock, timing } = this.#deps;
    // Renewals that waited for the previous leader are still on their way.
    const { term, sinceMs } = this.#leading;
    if (term !== node.term || clock.now() - sinceMs < timing.electionTimeoutMs) return 0;
    return Number.isFinite(this.#behindSince) ? this.#behindSince : undefined;
  }

  /** Notes when this node has become the leader. */
  look(): void {
    const { node, clock } = this.#deps;
    if (node.role !== "leader") return;
    if (node.term !== this.#leading.term) this.#leading = { term: node.term, sinceMs: clock.now() };
  }

  /** `behindSince`: the time from which some node may have unread requests, or Infinity. */
  update(behindSince: ClusterTime): void {
    this.#behindSince = behindSince;
  }
}
