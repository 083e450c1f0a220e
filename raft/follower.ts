/**
 * The behaviour of a node towards the leader of its term. Figure 2, "AppendEntries RPC, receiver
 * implementation", and section 7 for snapshots.
 */
import { assert } from "./assert.ts";
import { campaign, canCampaign, hasElectionTimedOut, isCampaignDue } from "./candidate.ts";
import { hearTime, resumeTime } from "./cluster-time.ts";
import type { AppendEntries, Heartbeat, InstallSnapshot, ReadIndexResponse } from "./message.ts";
import {
  awaitsCandidate,
  isVoteDurable,
  type NodeState,
  send,
  sendAfterSync,
} from "./node-state.ts";
import { contradictsCommitted, isOther } from "./overruled.ts";
import { becomeCandidate, becomeFollower } from "./transitions.ts";
import type { Entry, LogIndex, NodeId } from "./types.ts";

export function tickFollower(state: NodeState): void {
  state.reads.tick(state.config.tickMs, state.config.heartbeatMs);
  if (awaitsCandidate(state) && !isVoteDurable(state)) {
    const { awakeMs } = state.time;
    state.timing.voteTook(awakeMs - state.electionTimerMs, awakeMs);
  }
  if (canCampaign(state)) {
    if (isCampaignDue(state)) campaign(state);
  } else if (hasElectionTimedOut(state)) {
    // A node that may not campaign must still give up a silent leader.
    becomeFollower(state, state.term, 0);
  }
}

/** Handles a message from the leader of the current term. A term has only one (Figure 3). */
export function followLeader(state: NodeState, from: NodeId): void {
  const { role } = state;
  assert(role.kind !== "leader", "at most one leader is elected in a term");
  if (role.kind !== "follower" || role.leaderId !== from) {
    const isFirst = role.kind !== "follower" || role.leaderId === 0;
    assert(isFirst, "at most one leader is elected in a term");
    becomeFollower(state, state.term, from);
    resumeTime(state);
  }
  const awakeMs = state.time.heard();
  if (state.leaderHeardTerm === state.term) {
    state.timing.silenceEnded(awakeMs - state.leaderHeardMs, awakeMs);
  }
  state.leaderHeardMs = awakeMs;
  state.leaderHeardId = from;
  state.leaderHeardTerm = state.term;
  state.isLeaderCutOff = false;
  state.electionTimerMs = awakeMs;
}

export function handleHeartbeat(state: NodeState, from: NodeId, heartbeat: Heartbeat): void {
  state.log.commitTo(heartbeat.commitIndex);
  hearTime(state, heartbeat.time);
  if (heartbeat.readRound === 0) return;
  const response = { kind: "heartbeat-response", readRound: heartbeat.readRound } as const;
  // The node may confirm its term only once the term is on disk. Otherwise it could forget after a
  // crash to which leader it was loyal.
  if (state.durableTerm === state.term) send(state, from, response);
  else sendAfterSync(state, from, response);
}

export function handleAppendEntries(state: NodeState, from: NodeId, append: AppendEntries): void {
  // The log is empty until the snapshot is installed. The leader will probe again.
  if (state.install !== undefined) return;
  const { log } = state;
  const { prevLogIndex, prevLogTerm, entries } = append;
  const behind = log.commitIndex - prevLogIndex;
  if (behind < 0 && !log.matches(prevLogIndex, prevLogTerm)) {
    sendAfterSync(state, from, rejection(state, append));
    return;
  }
  if (behind >= 0 && contradictsCommitted(state, append)) return;
  // The committed entries are equal (leader completeness, Figure 3), and may be compacted here.
  const fresh = behind > 0 ? entries.slice(behind) : entries;
  appendFromLeader(state, Math.max(prevLogIndex, log.commitIndex), fresh);
  // Acknowledges only what this append has proved equal. An older tail after it may still conflict.
  const provedIndex = prevLogIndex + entries.length;
  log.commitTo(Math.min(append.commitIndex, provedIndex));
  sendAfterSync(state, from, {
    kind: "append-entries-response",
    result: "accepted",
    matchIndex: provedIndex,
  });
}

export function handleInstallSnapshot(
  state: NodeState,
  from: NodeId,
  { metadata }: InstallSnapshot,
): void {
  if (state.install !== undefined) return;
  const { log } = state;
  const { index, term } = metadata;
  const isCommitted = index <= log.commitIndex;
  if (isCommitted && isOther(state, index, term, index)) return;
  if (isCommitted || log.matches(index, term)) {
    log.commitTo(index);
    sendAfterSync(state, from, { kind: "install-snapshot-response", matchIndex: index });
    return;
  }
  // The entries of the flushes in progress were replaced, except for committed ones.
  state.flushes.truncated(log.commitIndex + 1);
  log.installSnapshot(metadata);
  state.configurations.restore({
    index: metadata.configurationIndex,
    configuration: metadata.configuration,
  });
  state.install = { metadata, leaderId: from, isHandedOut: false };
}

/**
 * The leader asks this node to campaign at once (thesis 3.10). It needs no pre-vote, because the
 * leader is alive and agrees. A recovering node refuses, since it would only end a working
 * leadership.
 */
export function handleTimeoutNow(state: NodeState): void {
  if (canCampaign(state) && !state.isRecovering) becomeCandidate(state, true);
}

export function handleReadIndexResponse(
  state: NodeState,
  from: NodeId,
  { context, index }: ReadIndexResponse,
): void {
  if (state.role.kind !== "follower" || state.role.leaderId !== from) return;
  for (const settled of state.reads.answered(context)) {
    if (index === 0) state.outbox.readAborted(settled);
    else state.outbox.readConfirmed(settled, index);
  }
}

/** Sends one request to the leader for all waiting reads. */
export function requestReadIndex(state: NodeState): void {
  if (!isReadRequestDue(state) || state.role.kind !== "follower") return;
  const context = state.reads.startRequest();
  send(state, state.role.leaderId, { kind: "read-index", context });
}

export function isReadRequestDue(state: NodeState): boolean {
  const { role, reads } = state;
  return role.kind === "follower" && role.leaderId !== 0 && reads.isRequestDue;
}

function appendFromLeader(state: NodeState, start: LogIndex, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  assert(entries[0]?.index === start + 1, "entries follow prevLogIndex");
  const { fresh, truncatedFrom } = state.log.splice(start, entries);
  if (truncatedFrom !== undefined) {
    state.flushes.truncated(truncatedFrom);
    state.configurations.truncated(truncatedFrom);
  }
  state.configurations.appended(fresh);
}

/**
 * Returns the end of this log, or its last entry whose term is not later than that of the request.
 * So one answer skips a whole conflicting term (section 5.3). It is never below the commit index,
 * up to which the logs are equal.
 */
function rejection(state: NodeState, { prevLogIndex, prevLogTerm }: AppendEntries) {
  const { log } = state;
  const found = log.lastIndexOfTermAtMost(Math.min(prevLogIndex, log.lastIndex), prevLogTerm);
  const hintIndex = Math.max(found, log.commitIndex);
  return {
    kind: "append-entries-response",
    result: "rejected",
    rejectedIndex: prevLogIndex,
    hintIndex,
    hintTerm: log.term(hintIndex) ?? 0,
  } as const;
}
