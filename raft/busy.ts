/**
 * A member that has announced long work is silent, but not dead. While its host says so, its
 * silence starts no election and ends no leadership.
 *
 * Invariant: only timers are affected. An excuse confirms no read, extends no lease, commits
 * nothing, and does not count a member as reachable for a change of the membership.
 */
import { resumeTime } from "./cluster-time.ts";
import { leaderIdOf, type NodeState } from "./node-state.ts";
import { peerOf } from "./replication.ts";
import type { NodeId, Term } from "./types.ts";

/** `leadsIn` is the term in which the member said that it leads; 0 if it did not. */
export function excuse(state: NodeState, id: NodeId, leadsIn: Term): void {
  const { role, time, nowMs } = state;
  if (role.kind === "leader") peerOf(role, id)?.excuse({ nowMs, awakeMs: time.awakeMs });
  else if (leaderIdOf(state) === id && leadsIn === state.term) {
    state.leaderHeardMs = time.awakeMs;
    state.electionTimerMs = time.awakeMs;
    // The leader's time stands still during its work.
    resumeTime(state);
  }
}
