/**
 * A recovering node lost the durable end of its log, because its disk was damaged, and started with
 * the rest. It may have forgotten entries that it acknowledged, so an entry that counts as
 * committed may be on fewer disks than a majority. Every message of the node says so
 * (`Envelope.isRecovering`), and none counts in a quorum: no vote (with the exception below), no
 * acknowledgement, no answer to a heartbeat. Its acknowledgements only drive replication to it,
 * like those of a learner (thesis 4.2.1). Its answers only keep a leader from stepping down
 * (`isQuorumActive` in step-down.ts explains why they may).
 *
 * **The host guarantees** that two facts are durable before the shortened log is installed: the
 * mark that makes the node start as recovering, and a term above every term in which the node took
 * part, without a vote. So every acknowledgement from before the damage belongs to an earlier term.
 * Leaders of those terms may still count it, but leaders of later terms never do (the check of
 * terms in dispatch.ts).
 *
 * **The node is whole again** once an entry of its current term is durable here. Suppose that X
 * lost entries, and that the leader M of this term was elected without counting X. Consider an
 * entry that was or will ever be committed with the help of an acknowledgement that X has
 * forgotten. A majority acknowledged it, and this majority shares a voter other than X with the one
 * that elected M. So the entry is in M's log (section 5.4.3, with X removed from every quorum of
 * votes). X accepts an entry of M's term only if all entries before it are equal (section 5.3).
 * From then on, X's log is entry for entry what it would be without the loss: no leader can have
 * committed an entry that X still lacks. M need not have committed this entry. If that were
 * required, a group in which most voters recover could never continue.
 *
 * **If so many voters recover** that the others are no majority, a candidate wins with the votes of
 * ALL voters in its configuration, recovering or not (`countVotes`). Each voter decides by what is
 * left of its log (section 5.4.1). As long as one voter still has a committed entry, it refuses all
 * candidates whose logs lack it: what is left of a log is a prefix of it, so comparing the last
 * terms still works (section 5.4.3). So the winner has the best copy that is left. A single voter
 * that refuses or does not answer prevents this election, because it may have the only copy. The
 * winner becomes whole by the same rule as every other node: when its first entry is durable.
 *
 * The list of voters may be lost, too: see lost-voters.ts.
 *
 * A recovering node keeps its flag until the host has removed its mark (`RaftNode.whole`).
 */
import { isSoleVoter, type NodeState } from "./node-state.ts";
import type { Ballot } from "./quorum.ts";

/** Returns how the answer of a voter counts. */
export function ballotOf(granted: boolean, isRecovering: boolean): Ballot {
  if (!granted) return "refused";
  return isRecovering ? "granted-recovering" : "granted";
}

/**
 * A sole voter that lost entries does not campaign, because no other log can show what is missing.
 */
export function mayStandWhileRecovering(state: NodeState): boolean {
  return !state.isRecovering || !isSoleVoter(state);
}

/** Returns up to which index the node's own log counts for its commits as the leader. */
export function ownCountedIndex(state: NodeState): number {
  return state.isRecovering ? 0 : state.log.stableIndex;
}

/** Whether to tell the host that nothing relevant is missing any more. */
export function isWholeToTell(state: NodeState): boolean {
  if (!state.isRecovering || state.isWholeTold) return false;
  return state.log.term(state.log.stableIndex) === state.term;
}

export function takeBecameWhole(state: NodeState): boolean {
  const isNews = isWholeToTell(state);
  if (isNews) state.isWholeTold = true;
  return isNews;
}
