/**
 * A member in long work is silent, but not dead. While its host says so, its silence starts no
 * election and ends no leadership, and the wait for a commit is no outage.
 *
 * Invariant: only timers are affected. An excuse confirms no read, extends no lease, commits
 * nothing, and does not count a member as reachable for a change of the membership.
 */
import { clusterTime } from "./cluster-time.ts";
import { leaderIdOf, type NodeState } from "./node-state.ts";
import { peerOf } from "./replication.ts";
import type { NodeId, Term } from "./types.ts";

/** `leadsIn` is the term in which the member said that it leads; 0 if it did not. */
export function excuse(state: NodeState, id: NodeId, leadsIn: Term): void {
  const { role, time } = state;
  if (role.kind === "leader") {
    peerOf(role, id)?.excuse(time.awakeMs);
    role.workedUntil = clusterTime(state);
  } else if (leaderIdOf(state) === id && leadsIn === state.term) {
    state.leaderHeardMs = time.awakeMs;
    state.electionTimerMs = time.awakeMs;
  }
}

/** This node has worked until now, and could see neither acknowledgements nor its flushes. */
export function worked(state: NodeState, durationMs: number): void {
  const { role, flushSinceMs, nowMs } = state;
  if (flushSinceMs !== undefined) state.flushSinceMs = Math.min(nowMs, flushSinceMs + durationMs);
  if (role.kind === "leader") role.workedUntil = clusterTime(state);
}
