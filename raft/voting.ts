/** Decides about votes and pre-votes, for every role (sections 5.2, 5.4.1; thesis 4.2.3, 9.6). */
import { knowsVoters } from "./lost-voters.ts";
import type { Envelope, RequestVote } from "./message.ts";
import { leaderIdOf, leaderSilenceMs, type NodeState, sendAfterSync } from "./node-state.ts";
import { isQuorumActive } from "./step-down.ts";
import { becomeFollower, castVote } from "./transitions.ts";
import type { NodeId } from "./types.ts";

export function handleRequestVote(
  state: NodeState,
  envelope: Envelope,
  request: RequestVote,
): void {
  const { from, term } = envelope;
  const { phase } = request;
  if (term > state.term) {
    // The node does not even adopt the term: a node that was removed or cut off must not end a
    // working leadership (thesis 4.2.3), and a lease depends on this silence (thesis 6.4.1).
    if (isLoyalToLeader(state, from) && !request.transfer) return;
    // No node has entered the term of a pre-vote yet.
    if (phase === "vote") becomeFollower(state, term, 0);
  }
  const granted = isGrantable(state, envelope, request);
  // A repeated request restarts no timer, or a candidate that hears nothing would hold its voters.
  if (granted && phase === "vote" && state.vote !== from) {
    // Late pre-votes would make this node end the election in which it has just voted.
    if (state.role.kind === "pre-candidate") becomeFollower(state, term, 0);
    castVote(state, from);
    state.timing.forgetElection();
  }
  // A grant has the term of the request. A refusal has the node's own term, so that a candidate
  // with an older one can adopt it.
  const answerTerm = granted ? term : state.term;
  const response = { kind: "request-vote-response", phase, granted } as const;
  sendAfterSync(state, from, response, answerTerm);
}

/** For an election timeout after it heard a leader (or its quorum), a node elects no other. */
function isLoyalToLeader(state: NodeState, candidate: NodeId): boolean {
  if (state.role.kind === "leader") return isQuorumActive(state, state.role);
  // A leader that asks for votes has given up the leadership to which this node was loyal.
  if (candidate === state.leaderHeardId) return false;
  return state.time.awakeMs - state.leaderHeardMs < leaderSilenceMs(state);
}

function isGrantable(state: NodeState, envelope: Envelope, request: RequestVote): boolean {
  if (!state.canVote) return false;
  if (!state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm)) return false;
  if (!knowsVoters(state, envelope, request)) return false;
  if (request.phase === "pre-vote") return envelope.term > state.term;
  if (envelope.term !== state.term) return false;
  if (state.vote === envelope.from) return true;
  return state.vote === 0 && leaderIdOf(state) === 0;
}
