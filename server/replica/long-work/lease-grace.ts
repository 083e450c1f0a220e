/**
 * Keeps a leader from ending a lease or a lock whose renewal may wait at a busy node. Cluster time
 * runs during long work, so all other things expire as soon as the work has ended.
 *
 * - From feature level 7 on, an entry names the time up to which leases and locks end.
 * - Below it, every entry ends them by its stamp. So cluster time waits just before the first of
 *   their deadlines, and every other expiry is late by that wait.
 */

import type { Clock, ClusterTime, MonotonicMs, RaftNode, Term } from "../../../raft/index.ts";
import { featuresAt } from "../../platform/features.ts";
import type { ReplicaTiming, ReplicatedMachine } from "../options.ts";

interface Deps {
  readonly node: Pick<RaftNode, "role" | "term" | "limitTime">;
  readonly machine: Pick<ReplicatedMachine<unknown>, "featureLevel" | "nextLeaseDeadline">;
  readonly clock: Pick<Clock, "now">;
  readonly timing: ReplicaTiming;
}

export class LeaseGrace {
  readonly #deps: Deps;
  #behindSince: ClusterTime = Number.POSITIVE_INFINITY;
  #timeLimit: ClusterTime = Number.POSITIVE_INFINITY;
  #leading: { readonly term: Term; readonly sinceMs: MonotonicMs } = { term: 0, sinceMs: 0 };

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The time up to which the next entry ends leases and locks; undefined: up to its stamp. */
  get leasesEndBy(): ClusterTime | undefined {
    const { node, machine, clock, timing } = this.#deps;
    if (
      !featuresAt(machine.featureLevel).hasLeaseGrace ||
      machine.nextLeaseDeadline === undefined
    ) {
      return undefined;
    }
    // Renewals that waited for the previous leader are still on their way.
    const { term, sinceMs } = this.#leading;
    if (term !== node.term || clock.now() - sinceMs < timing.electionTimeoutMs) return 0;
    return Number.isFinite(this.#behindSince) ? this.#behindSince : undefined;
  }

  /** Called between pieces of work, since the state machine must not be read in their middle. */
  look(): void {
    const { node, machine, clock } = this.#deps;
    if (node.role !== "leader") return;
    if (node.term !== this.#leading.term) this.#leading = { term: node.term, sinceMs: clock.now() };
    const deadline = featuresAt(machine.featureLevel).hasLeaseGrace
      ? undefined
      : machine.nextLeaseDeadline;
    this.#timeLimit = (deadline ?? Number.POSITIVE_INFINITY) - 1;
  }

  /** `behindSince`: the time from which some node may have unread requests, or Infinity. */
  update(behindSince: ClusterTime): void {
    const { node, timing } = this.#deps;
    this.#behindSince = behindSince;
    // The heartbeat interval lets time advance even if one hold follows another.
    node.limitTime(Math.max(behindSince + timing.heartbeatMs, this.#timeLimit));
  }
}
