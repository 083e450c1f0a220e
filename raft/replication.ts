/**
 * The messages of a leader to its peers, and the count of their answers. Appends are created when a
 * Ready is collected, not when something is proposed, so that the proposals of one turn are sent
 * together. This file decides nothing about roles.
 */
import { assert } from "./assert.ts";
import { clusterTime } from "./cluster-time.ts";
import { entryBytes } from "./log.ts";
import type { LogReads } from "./log-reads.ts";
import { hasCommittedInOwnTerm, type LeaderRole, type NodeState, send } from "./node-state.ts";
import { Progress } from "./progress.ts";
import { quorumValue } from "./quorum.ts";
import type { Entry, LogIndex, NodeId } from "./types.ts";

/** New entries can fill an append in each Ready, and a peer with a backlog must gain on them. */
const BACKLOG_APPENDS = 4;

export function peerOf(leader: LeaderRole, id: NodeId): Progress | undefined {
  return leader.peers.find((peer) => peer.id === id);
}

/** Updates the peers to match the configuration, and keeps what is known of existing ones. */
export function followConfiguration(state: NodeState, leader: LeaderRole): void {
  const nextIndex = state.log.lastIndex + 1;
  const born = { nowMs: state.nowMs, awakeMs: state.time.awakeMs };
  leader.peers = state.configurations.current.members
    .filter((member) => member.id !== state.id)
    .map((member) => {
      const isVoter = member.role === "voter";
      const known = peerOf(leader, member.id);
      if (known === undefined) {
        return new Progress(member.id, isVoter, nextIndex, born, state.config);
      }
      known.isVoter = isVoter;
      return known;
    });
}

/**
 * Returns the highest value that a quorum has reached: `own` for this node, and `reachedBy` for
 * each voting peer. A leader that is no longer a member does not count itself (thesis 4.2.2).
 */
export function quorumOf(
  state: NodeState,
  leader: LeaderRole,
  own: number,
  reachedBy: (peer: Progress) => number,
): number {
  const values = leader.scratch;
  values.length = 0;
  if (state.configurations.isVoter(state.id)) values.push(own);
  for (const peer of leader.peers) {
    if (peer.isVoter) values.push(reachedBy(peer));
  }
  return quorumValue(values);
}

/** Whether this node has no quorum without the peers for which `isLeftOut` holds. */
export function lacksQuorumWithout(
  state: NodeState,
  leader: LeaderRole,
  isLeftOut: (peer: Progress) => boolean,
): boolean {
  return quorumOf(state, leader, 1, (peer) => (isLeftOut(peer) ? 0 : 1)) === 0;
}

/**
 * Sends heartbeats, which keep leadership, tell the commit index and confirm waiting reads. While
 * the group is idle, every second one asks for no answer.
 */
export function broadcastHeartbeat(
  state: NodeState,
  leader: LeaderRole,
  wantsAnswers = isAnswerNeeded(state, leader),
): void {
  const { commitIndex } = state.log;
  const readIndex = hasCommittedInOwnTerm(state) ? commitIndex : undefined;
  const readRound = wantsAnswers ? leader.reads.startRound(state.nowMs, readIndex) : 0;
  leader.heartbeatSentMs = state.nowMs;
  const time = clusterTime(state);
  for (const peer of leader.peers) {
    // A heartbeat proves nothing about the log, so it may only contain a commit index that the peer
    // is known to have.
    const known = Math.min(commitIndex, peer.matchIndex);
    send(state, peer.id, { kind: "heartbeat", commitIndex: known, readRound, time });
    peer.roundSent(readRound, state.time.awakeMs);
    peer.commitSent(known);
  }
  confirmReads(state, leader);
}

/** Tells a follower what is committed, as far as it is known to have it, and wants no answer. */
export function tellCommit(state: NodeState, peer: Progress): void {
  const commitIndex = Math.min(state.log.commitIndex, peer.matchIndex);
  if (!peer.awaitsCommit(commitIndex)) return;
  const time = clusterTime(state);
  send(state, peer.id, { kind: "heartbeat", commitIndex, readRound: 0, time });
  peer.commitSent(commitIndex);
}

/**
 * Whether the leader learns anything from answers to its heartbeats: about reads, a lease, entries
 * that are not committed or that a follower lacks, or a follower that it has not heard since the
 * previous round. Rounds are at most half an election timeout apart, so that one that gets lost
 * does not end the leadership.
 */
function isAnswerNeeded({ config, log, nowMs }: NodeState, leader: LeaderRole): boolean {
  if (leader.reads.areWaiting || config.leaseDriftBound !== undefined) return true;
  if (log.commitIndex !== log.lastIndex) return true;
  // Distant followers are still answering older rounds, and would fall silent after the last one.
  if (leader.reads.isRoundOpen) return true;
  const { heartbeatMs, electionTimeoutMs } = config;
  const recentMs = Math.min(1.5 * heartbeatMs, electionTimeoutMs / 2 - heartbeatMs);
  return leader.peers.some(
    (peer) => peer.matchIndex !== log.lastIndex || nowMs - peer.heardMs >= recentMs,
  );
}

/** Settles the reads of rounds that a quorum has acknowledged. */
export function confirmReads(state: NodeState, leader: LeaderRole): void {
  const { reads } = leader;
  const round = quorumOf(state, leader, reads.newestRound, (peer) => peer.ackedRound);
  for (const { from, context, index } of reads.confirm(round)) {
    if (from === 0) state.outbox.readConfirmed(context, index);
    else send(state, from, { kind: "read-index-response", context, index });
  }
}

/** Whether reads wait for a round that may start now. */
export function isReadRoundDue(state: NodeState, leader: LeaderRole): boolean {
  return leader.reads.isRoundDue && hasCommittedInOwnTerm(state);
}

export function hasAppendToSend(state: NodeState, leader: LeaderRole): boolean {
  for (const peer of leader.peers) {
    if (isAppendDue(state, leader, peer)) return true;
    if (dueLogRead(state, leader, peer) !== undefined) return true;
  }
  return false;
}

/**
 * Sends each peer the next part of the log, if its window allows. A Ready has few appends for
 * each peer, because encoding and sealing many large ones at once would block the host.
 */
export function replicate(state: NodeState, leader: LeaderRole): void {
  const batches = new BatchCache();
  for (const peer of leader.peers) {
    const from = dueLogRead(state, leader, peer);
    if (from !== undefined) leader.logReads.ask(peer.id, peer.nextIndex, from);
    const appendsMax = peer.nextIndex < state.log.tailIndex ? BACKLOG_APPENDS : 1;
    for (let sent = 0; sent < appendsMax && isAppendDue(state, leader, peer); sent += 1) {
      sendAppend(state, leader, peer, batches);
    }
  }
}

/**
 * Returns the first entry to read from the disk for this peer now. The read does not wait for room
 * in the window, so that both nodes work at the same time.
 */
function dueLogRead(state: NodeState, leader: LeaderRole, peer: Progress): LogIndex | undefined {
  const { log, config } = state;
  const { id, nextIndex } = peer;
  if (nextIndex >= log.tailIndex || nextIndex < log.firstIndex) return undefined;
  // A probe may show that the peer needs other entries, so nothing is read ahead for it.
  const isReplicating = peer.state === "replicate";
  if (!isReplicating && !peer.canSend) return undefined;
  const aheadBytesMax = isReplicating ? 2 * config.inflightBytesMax : 0;
  const from = leader.logReads.dueFrom(id, nextIndex, aheadBytesMax);
  return from !== undefined && from < log.tailIndex ? from : undefined;
}

function isAppendDue(state: NodeState, { logReads }: LeaderRole, peer: Progress): boolean {
  const { firstIndex, tailIndex, lastIndex, commitIndex } = state.log;
  if (peer.state !== "snapshot" && peer.nextIndex < firstIndex) {
    // A snapshot would be wasted work if the peer is down. A full window whose acknowledgements
    // were lost must not delay it forever.
    const isDue = peer.canSend || peer.isEmptyAppendDue(commitIndex);
    return isDue && peer.maySendSnapshot(state.nowMs) && isActive(state, peer);
  }
  const isAtHand = peer.nextIndex >= tailIndex || logReads.has(peer.id, peer.nextIndex);
  if (peer.nextIndex <= lastIndex && isAtHand && peer.canSend) return true;
  return peer.isEmptyAppendDue(commitIndex);
}

/** Returns the first entry that a reachable follower still needs. Compaction waits for it. */
export function neededFrom(state: NodeState, leader: LeaderRole): LogIndex {
  let needed = state.log.lastIndex + 1;
  for (const peer of leader.peers) {
    const isThere = peer.state === "snapshot" || isActive(state, peer);
    if (isThere) needed = Math.min(needed, peer.neededFrom);
  }
  return needed;
}

export function isActive(state: NodeState, peer: Progress): boolean {
  return state.time.awakeMs - peer.heardAwakeMs < state.timing.followerSilenceMs;
}

function sendAppend(
  state: NodeState,
  { logReads }: LeaderRole,
  peer: Progress,
  batches: BatchCache,
): void {
  const { log } = state;
  const prevLogIndex = peer.nextIndex - 1;
  const prevLogTerm = log.term(prevLogIndex);
  if (prevLogTerm === undefined) {
    const metadata = log.snapshot;
    assert(metadata !== undefined, "what is no longer in the log is in a snapshot");
    send(state, peer.id, { kind: "install-snapshot", metadata });
    peer.snapshotSent(metadata.index);
    return;
  }
  const { commitIndex } = log;
  const batch = peer.canSend ? batches.take(state, logReads, peer) : EMPTY_BATCH;
  const { entries, bytes } = batch;
  send(state, peer.id, {
    kind: "append-entries",
    prevLogIndex,
    prevLogTerm,
    commitIndex,
    entries,
  });
  peer.appendSent(prevLogIndex + entries.length, bytes, commitIndex);
}

interface Batch {
  readonly from: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

function batchOf(from: LogIndex, entries: readonly Entry[]): Batch {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return { from, entries, bytes };
}

const EMPTY_BATCH: Batch = { from: 0, entries: [], bytes: 0 };

/** Peers at the same index share one slice, and so its encoding. */
class BatchCache {
  #batch = EMPTY_BATCH;
  #bytesMax = 0;

  /** Empty if the peer has everything, or must wait for the disk. */
  take({ log, config }: NodeState, logReads: LogReads, peer: Progress): Batch {
    const { id, nextIndex: from } = peer;
    const bytesMax = Math.min(config.appendBytesMax, peer.window.appendBytesMax);
    if (this.#batch.from === from && this.#bytesMax === bytesMax) return this.#batch;
    if (from > log.lastIndex) return EMPTY_BATCH;
    if (from < log.tailIndex) {
      if (!logReads.has(id, from)) return EMPTY_BATCH;
      return batchOf(from, logReads.slice(id, from, bytesMax));
    }
    logReads.end(id);
    this.#batch = batchOf(from, log.slice(from, bytesMax));
    this.#bytesMax = bytesMax;
    return this.#batch;
  }
}
