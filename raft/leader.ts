/**
 * What a leader does: it sends heartbeats, counts acknowledgements, commits entries, confirms reads
 * and transfers leadership.
 *
 * Invariants: it commits only by counting an entry of its own term (section 5.4.2). It counts
 * itself only up to its last durable entry. step-down.ts says when it gives up its leadership.
 */
import { assert } from "./assert.ts";
import { tickTime } from "./cluster-time.ts";
import { entryBytes } from "./log.ts";
import type {
  AppendEntriesResponse,
  HeartbeatResponse,
  InstallSnapshotResponse,
  ReadIndexRequest,
} from "./message.ts";
import {
  hasCommittedInOwnTerm,
  isSoleVoter,
  type LeaderRole,
  type NodeState,
  send,
} from "./node-state.ts";
import type { Progress } from "./progress.ts";
import { ownCountedIndex } from "./recovering.ts";
import {
  broadcastHeartbeat,
  confirmReads,
  isActive,
  lacksQuorumWithout,
  peerOf,
  quorumOf,
  tellCommit,
} from "./replication.ts";
import { letOthersWin, reasonToStepDown } from "./step-down.ts";
import { stepDown } from "./transitions.ts";
import type { LogIndex, NodeId } from "./types.ts";

export type TransferStarted =
  | "started"
  | "not-leader"
  | "unknown-member"
  | "already-leader"
  | "in-progress";

export function tickLeader(state: NodeState, leader: LeaderRole): void {
  const { config, nowMs, timing } = state;
  leader.flushWatch.tick(nowMs, state.log, followerIndex(leader), timing.voteTimeoutMs / 2);
  const reason = reasonToStepDown(state, leader);
  if (reason !== undefined) {
    stepDown(state, reason);
    if (reason === "backlog") letOthersWin(state);
    return;
  }
  tickTime(
    state,
    leader,
    quorumOf(state, leader, nowMs, (peer) => peer.heardMs),
  );
  const { transfer } = leader;
  leader.hasGivenUpTransfer =
    transfer !== undefined && nowMs - transfer.startedMs >= transferMsMax(state, leader);
  if (leader.hasGivenUpTransfer) leader.transfer = undefined;
  for (const peer of leader.peers) peer.tick();
  // Ticks are not exact, so heartbeats are sent at the tick that is nearest to the right time.
  if (nowMs - leader.heartbeatSentMs < config.heartbeatMs - config.tickMs / 2) return;
  broadcastHeartbeat(state, leader);
  sendTimeoutNow(state, leader);
}

export function handleAppendResponse(
  state: NodeState,
  leader: LeaderRole,
  peer: Progress,
  response: AppendEntriesResponse,
): void {
  const { log } = state;
  if (response.result === "accepted") {
    acknowledged(state, leader, peer, response.matchIndex);
    return;
  }
  // The follower skipped its entries with later terms than the leader's. Likewise, the leader skips
  // its own entries with later terms than the hint.
  const agreeIndex = log.lastIndexOfTermAtMost(response.hintIndex, response.hintTerm);
  peer.rejected(response.rejectedIndex, agreeIndex);
}

export function handleSnapshotResponse(
  state: NodeState,
  leader: LeaderRole,
  peer: Progress,
  { matchIndex }: InstallSnapshotResponse,
): void {
  acknowledged(state, leader, peer, matchIndex);
}

export function handleHeartbeatResponse(
  state: NodeState,
  leader: LeaderRole,
  peer: Progress,
  { readRound }: HeartbeatResponse,
): void {
  peer.heartbeatAnswered();
  peer.roundAnswered(readRound, state.time.awakeMs);
  state.timing.followerAnswered(peer.roundTripMs, state.time.awakeMs);
  if (peer.roundTripMs > state.timing.roundTripMsMax && isQuorumLate(state, leader)) {
    for (const { window } of leader.peers) window.shrink();
  }
  // After a restart, a voter without any entry does not know that it heard a leader, so it cannot
  // support a lease (see `leaderHeardMs`). A majority has an entry as soon as the leader has
  // committed one of its own term, and no read is confirmed before that.
  if (readRound <= peer.ackedRound || peer.countedIndex === 0) return;
  assert(readRound <= leader.reads.newestRound, "only rounds that were sent are acknowledged");
  peer.ackedRound = readRound;
  confirmReads(state, leader);
}

/** Figure 2, "Rules for Servers, Leaders"; section 5.4.2. */
export function advanceCommit(state: NodeState, leader: LeaderRole): void {
  const { log, configurations } = state;
  const before = log.commitIndex;
  const reached = quorumOf(state, leader, ownCountedIndex(state), (peer) => peer.countedIndex);
  // Only entries of the leader's own term are committed by counting. Older entries are committed
  // with them (Figure 8).
  if (reached <= before || log.term(reached) !== state.term) return;
  log.commitTo(reached);
  for (let index = before + 1; index <= reached; index++) {
    const entry = log.entry(index);
    if (entry === undefined) continue;
    leader.uncommittedBytes -= entryBytes(entry);
    leader.pauses?.committed(entry);
  }
  if (!configurations.isVoter(state.id) && configurations.currentIndex <= reached) {
    stepDownAfterRemoval(state, leader);
  }
}

export function startTransfer(state: NodeState, target: NodeId): TransferStarted {
  const { role } = state;
  if (role.kind !== "leader") return "not-leader";
  if (target === state.id) return "already-leader";
  const peer = peerOf(role, target);
  if (peer === undefined || !peer.isVoter) return "unknown-member";
  if (role.transfer !== undefined) return "in-progress";
  role.transfer = { target, startedMs: state.nowMs };
  role.reads.giveUpLease();
  sendTimeoutNow(state, role);
  return "started";
}

/** A follower asks for a read index on behalf of its clients (thesis 6.4). */
export function handleReadIndex(
  state: NodeState,
  leader: LeaderRole,
  peer: Progress,
  { context }: ReadIndexRequest,
): void {
  if (canReadNow(state, leader) || isMajorityWith(state, leader, peer)) {
    const index = state.log.commitIndex;
    // The follower answers its clients once it has applied this index.
    tellCommit(state, peer);
    send(state, peer.id, { kind: "read-index-response", context, index });
  } else {
    leader.reads.register({ from: peer.id, context });
  }
}

/**
 * Whether this node and the follower that asks are a majority, as in a group of three. Its request
 * then proves what its answer to a heartbeat would. It was sent after the reads had begun, and in
 * this term. So up to then, neither of the two had voted for a later leader, and nobody else could
 * have committed anything that the reads must see.
 */
function isMajorityWith(state: NodeState, leader: LeaderRole, peer: Progress): boolean {
  if (peer.countedIndex === 0 || !hasCommittedInOwnTerm(state)) return false;
  return quorumOf(state, leader, 1, (other) => (other === peer ? 1 : 0)) === 1;
}

/** Whether reads need no round of heartbeats, because this node certainly leads. */
export function canReadNow(state: NodeState, leader: LeaderRole): boolean {
  if (!hasCommittedInOwnTerm(state)) return false;
  return isSoleVoter(state) || isLeaseHeld(state, leader);
}

/**
 * No other leader is elected within an election timeout after a quorum heard this one (thesis
 * 6.4.1). The lease ends one heartbeat interval earlier, because a follower may measure that much
 * too much silence (timekeeping.ts).
 */
function isLeaseHeld(state: NodeState, leader: LeaderRole): boolean {
  const { leaseDriftBound, electionTimeoutMs, heartbeatMs } = state.config;
  const fromMs = leader.reads.leaseFromMs;
  if (leaseDriftBound === undefined || fromMs === undefined) return false;
  return state.nowMs < fromMs + electionTimeoutMs * (1 - leaseDriftBound) - heartbeatMs;
}

function acknowledged(
  state: NodeState,
  leader: LeaderRole,
  peer: Progress,
  matchIndex: number,
): void {
  // An observer of an earlier release may acknowledge entries that all voters have lost. Newer
  // releases detect this themselves (overruled.ts).
  if (matchIndex > state.log.lastIndex) return;
  if (!peer.accepted(matchIndex, state.log.firstIndex)) return;
  sendTimeoutNow(state, leader, peer.id);
  advanceCommit(state, leader);
}

/**
 * Tells the target of a transfer to campaign, as soon as it has the whole log. This is repeated
 * with the heartbeats, since the message may get lost.
 */
function sendTimeoutNow(state: NodeState, leader: LeaderRole, only?: NodeId): void {
  const { transfer } = leader;
  if (transfer === undefined) return;
  if (only !== undefined && only !== transfer.target) return;
  const peer = peerOf(leader, transfer.target);
  // A recovering node cannot take over: its acknowledgements do not count.
  if (peer?.countedIndex === state.log.lastIndex) send(state, peer.id, { kind: "timeout-now" });
}

/**
 * Steps down, because the removal of this leader is committed (thesis 4.2.2), and tells the most
 * up-to-date voter to campaign.
 */
function stepDownAfterRemoval(state: NodeState, leader: LeaderRole): void {
  let best: Progress | undefined;
  for (const peer of leader.peers) {
    if (!peer.isVoter) continue;
    if (best === undefined || peer.countedIndex > best.countedIndex) best = peer;
  }
  if (best !== undefined) send(state, best.id, { kind: "timeout-now" });
  stepDown(state, "removed");
}

/**
 * The target must acknowledge the rest of the log, and then announce its new term. An entry that
 * the leader appended before the end of both would cost the target the election.
 */
function transferMsMax({ config }: NodeState, { flushWatch }: LeaderRole): number {
  return 2 * flushWatch.acknowledgementMs - config.electionTimeoutMs;
}

/** A voter that is gone keeps its last round trip, which says nothing about the link now. */
function isQuorumLate(state: NodeState, leader: LeaderRole): boolean {
  const { roundTripMsMax } = state.timing;
  const isLate = (peer: Progress): boolean =>
    peer.roundTripMs > roundTripMsMax || !isActive(state, peer);
  return lacksQuorumWithout(state, leader, isLate);
}

/** Returns the last entry that is durable on any other voter. */
function followerIndex({ peers }: LeaderRole): LogIndex {
  let index = 0;
  for (const peer of peers) if (peer.isVoter) index = Math.max(index, peer.matchIndex);
  return index;
}
