/**
 * What candidates and pre-candidates do: they count answers, repeat requests and give up (section
 * 5.2).
 *
 * An election takes two flushes and a round trip, which may be far longer than the election
 * timeout. A new election would be no faster. So a candidate that nobody has refused keeps asking,
 * up to a ceiling. Its voters wait only as long as their own votes suggest (election-timing.ts).
 */
import { unreachable } from "./assert.ts";
import { type Search, searchOf } from "./lost-voters.ts";
import type { Envelope, RequestVoteResponse } from "./message.ts";
import {
  awaitsCandidate,
  type CandidateRole,
  isVoteDurable,
  leaderIdOf,
  leaderSilenceMs,
  type NodeState,
  type PreCandidateRole,
} from "./node-state.ts";
import { countVotes } from "./quorum.ts";
import { ballotOf, mayStandWhileRecovering } from "./recovering.ts";
import { isYielding, noteBacklog } from "./step-down.ts";
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  requestPreVotes,
  requestVotes,
} from "./transitions.ts";

/**
 * New members with doubts, learners and nodes without their state do not campaign. A voter that is
 * being removed does until the removal is committed: if only this voter has that entry, nobody else
 * can be elected (thesis 4.2.2, Figure 4.6).
 */
export function canCampaign(state: NodeState): boolean {
  if (!state.canVote || state.install !== undefined) return false;
  if (!mayStandWhileRecovering(state)) return false;
  const { configurations, log, id } = state;
  return configurations.isVoter(id) || configurations.wasVoter(id, log.commitIndex);
}

export function campaign(state: NodeState): void {
  becomePreCandidate(state, searchOf(state));
  settleElection(state);
}

export function tickCandidate(state: NodeState): void {
  const { role, config, nowMs } = state;
  if (hasElectionTimedOut(state)) {
    if (canCampaign(state)) campaign(state);
    else becomeFollower(state, state.term, 0);
    return;
  }
  if (role.kind === "candidate") {
    // A request may be lost, and the voters should hear the next one before their timers expire.
    const isDue = nowMs - role.askedMs >= config.electionTimeoutMs / 2;
    if (isDue && role.votes.has(state.id)) requestVotes(state, false);
    return;
  }
  if (role.kind !== "pre-candidate") return;
  // Voters refuse while they are loyal to the last leader. Each of them heard that leader at a
  // different moment, so asking again soon saves a whole election timeout.
  if (nowMs - role.askedMs >= config.heartbeatMs) requestPreVotes(state);
}

export function handleVoteResponse(
  state: NodeState,
  envelope: Envelope,
  response: RequestVoteResponse,
): void {
  const { role } = state;
  // The last leader refuses if it has entries that it failed to send. This node may lead by now.
  if (!response.granted && envelope.from === state.leaderHeardId) noteBacklog(state);
  if (role.kind !== "candidate" && role.kind !== "pre-candidate") return;
  const phase = role.kind === "candidate" ? "vote" : "pre-vote";
  if (role.kind === "candidate" && envelope.term === state.term) {
    if (!role.expectedVoters.includes(envelope.from)) role.expectedVoters.push(envelope.from);
  }
  if (response.phase !== phase) return;
  const isPreGrant = phase === "pre-vote" && response.granted;
  if (envelope.term !== (isPreGrant ? state.term + 1 : state.term)) return;
  const ballot = ballotOf(response.granted, envelope.isRecovering);
  if (!role.votes.has(envelope.from)) role.votes.set(envelope.from, ballot);
  if (role.kind === "candidate" && !response.granted) noteRefusal(state, role);
  settleElection(state);
}

/**
 * The votes may be split, so the election timer begins. The first refusal shows how long a vote
 * takes.
 */
function noteRefusal(state: NodeState, role: CandidateRole): void {
  if (role.isRefused) return;
  role.isRefused = true;
  const awakeMs = state.time.heard();
  state.electionTimerMs = awakeMs;
  state.timing.voteTook(awakeMs - role.startedMs, awakeMs);
}

/** The node's own vote counts once it is durable, not before (thesis 3.8). */
export function countOwnVote(state: NodeState): void {
  const { role } = state;
  if (role.kind !== "candidate" || role.votes.has(state.id)) return;
  if (!isVoteDurable(state)) return;
  role.votes.set(state.id, ballotOf(true, state.isRecovering));
  settleElection(state);
}

function settleElection(state: NodeState): void {
  const { role } = state;
  if (role.kind !== "candidate" && role.kind !== "pre-candidate") return;
  if (role.kind === "pre-candidate" && role.search !== undefined) {
    settleSearch(state, role, role.search);
    return;
  }
  const result = countVotes(state.configurations.voters, role.votes);
  switch (result) {
    case "pending":
      return;
    case "lost":
      becomeFollower(state, state.term, 0);
      return;
    case "majority":
    case "all-voters":
      if (role.kind === "candidate") becomeLeader(state, result);
      else becomeCandidate(state, false);
      return;
    default:
      unreachable(result);
  }
}

/** lost-voters.ts explains why all voters are asked twice, and in another term. */
function settleSearch(state: NodeState, { votes }: PreCandidateRole, search: Search): void {
  if (search.voters.some((voter) => votes.get(voter) === "refused")) {
    becomeFollower(state, state.term, 0);
    return;
  }
  if (!search.voters.every((voter) => votes.has(voter))) return;
  if (search.isSecond) {
    state.lostVoters = undefined;
    campaign(state);
    return;
  }
  becomeFollower(state, state.term + 1, 0);
  becomePreCandidate(state, { ...search, isSecond: true });
}

/**
 * Whether to campaign now. A group of one need not wait for anybody, if it has been one since the
 * last committed entry. Otherwise a leader that removes itself may still lead, perhaps with a lease
 * that depends on this node's silence (thesis 4.2.2, 6.4.1).
 */
export function isCampaignDue(state: NodeState): boolean {
  const { id, configurations, log } = state;
  if (configurations.isSoleVoterSince(id, log.commitIndex)) return true;
  return hasElectionTimedOut(state) && !isYielding(state);
}

export function hasElectionTimedOut(state: NodeState): boolean {
  const overdueMs = state.time.awakeMs - state.electionTimerMs - state.electionTimeoutMs;
  if (overdueMs < 0) return false;
  const { role, timing, config } = state;
  if (leaderIdOf(state) !== 0)
    return overdueMs >= leaderSilenceMs(state) - config.electionTimeoutMs;
  if (role.kind === "candidate" && !role.isRefused) return overdueMs >= timing.unrefusedMs;
  return overdueMs >= votesToWait(state) * timing.slowVoteMs;
}

/**
 * Returns for the time of how many votes a node without a leader waits. Random timeouts are too
 * close to separate slow rivals, so these campaign again in the order of their ids. An election
 * that may still succeed gets the time of two votes.
 */
function votesToWait(state: NodeState): number {
  const { role, id } = state;
  const earlier = state.configurations.voters.filter((voter) => voter < id);
  if (role.kind !== "candidate") return earlier.length + (awaitsCandidate(state) ? 2 : 0);
  const rivals = earlier.filter((voter) => role.votes.get(voter) === "refused");
  const awaitsVotes = role.expectedVoters.some((voter) => !role.votes.has(voter));
  return rivals.length + (awaitsVotes ? 2 : 0);
}
