/**
 * Creates a Ready from the output of a node, and knows whether there is any. The order of the
 * fields is a contract: see `ready.ts`.
 */
import { isReadRequestDue, requestReadIndex } from "./follower.ts";
import type { LogRead } from "./log-reads.ts";
import { leaderIdOf, type NodeState, publicRole, softStateOf } from "./node-state.ts";
import type { Ready } from "./ready.ts";
import { isWholeToTell, takeBecameWhole } from "./recovering.ts";
import { broadcastHeartbeat, hasAppendToSend, isReadRoundDue, replicate } from "./replication.ts";
import type { Entry, HardState, SnapshotMetadata, SoftState } from "./types.ts";

/**
 * Entries are applied in portions, one in each turn of the host. About a thousand small commands,
 * or one large value, take a few milliseconds.
 */
const COMMITTED_BYTES_MAX = 64 * 1024;

const NO_ENTRIES: readonly Entry[] = [];
const NO_READS: readonly LogRead[] = [];

export function hasReady(state: NodeState): boolean {
  return (
    !state.outbox.isEmpty ||
    state.log.hasUnpersisted ||
    hasCommittedToEmit(state) ||
    isVoteOrTermNew(state) ||
    isSoftStateNew(state) ||
    state.install?.isHandedOut === false ||
    isWholeToTell(state) ||
    hasSomethingToSend(state)
  );
}

export function collectReady(state: NodeState): Ready {
  gatherMessages(state);
  const { log, outbox, flushes } = state;
  const softState = takeSoftState(state);
  const snapshot = takeSnapshot(state);
  const entries = log.hasUnpersisted ? log.takeUnpersisted() : NO_ENTRIES;
  const mustSyncHardState = isVoteOrTermNew(state);
  const hasPersist = mustSyncHardState || entries.length > 0 || snapshot !== undefined;
  const hardState = hasPersist ? takeHardState(state) : undefined;
  const isSequenced = hasPersist || outbox.hasMessagesAfterSync;
  if (isSequenced) state.flushSinceMs ??= state.nowMs;
  return {
    softState,
    messages: outbox.takeMessages(),
    persistSequence: isSequenced
      ? flushes.issue(log.lastIndex, state.term, state.vote)
      : flushes.newest,
    hasPersist,
    hardState,
    mustSyncHardState,
    snapshot,
    entries,
    messagesAfterSync: outbox.takeMessagesAfterSync(),
    committedEntries: hasCommittedToEmit(state)
      ? log.takeCommitted(COMMITTED_BYTES_MAX)
      : NO_ENTRIES,
    logReads: state.role.kind === "leader" ? state.role.logReads.takeAsked() : NO_READS,
    readStates: outbox.takeReadStates(),
    abortedReads: outbox.takeAbortedReads(),
    becameWhole: takeBecameWhole(state),
    overruledAt: outbox.takeOverruled(),
  };
}

function hasSomethingToSend(state: NodeState): boolean {
  const { role } = state;
  if (role.kind === "leader") return isReadRoundDue(state, role) || hasAppendToSend(state, role);
  return isReadRequestDue(state);
}

function gatherMessages(state: NodeState): void {
  const { role } = state;
  if (role.kind === "leader") {
    if (isReadRoundDue(state, role)) broadcastHeartbeat(state, role);
    replicate(state, role);
  } else {
    requestReadIndex(state);
  }
}

/** No entries are applied while a snapshot is being installed into the state machine. */
function hasCommittedToEmit(state: NodeState): boolean {
  return state.install === undefined && state.log.hasCommittedToEmit;
}

function isVoteOrTermNew(state: NodeState): boolean {
  const { emittedHardState: emitted } = state;
  return emitted.term !== state.term || emitted.vote !== state.vote;
}

function isSoftStateNew(state: NodeState): boolean {
  const { emittedSoftState: emitted } = state;
  return emitted.role !== publicRole(state) || emitted.leaderId !== leaderIdOf(state);
}

function takeSoftState(state: NodeState): SoftState | undefined {
  if (!isSoftStateNew(state)) return undefined;
  const { emittedSoftState: before, stepDownReason } = state;
  const softState = softStateOf(state);
  state.emittedSoftState = softState;
  return before.role === "leader" ? { ...softState, stepDownReason } : softState;
}

function takeSnapshot(state: NodeState): SnapshotMetadata | undefined {
  const { install } = state;
  if (install === undefined || install.isHandedOut) return undefined;
  install.isHandedOut = true;
  return install.metadata;
}

/**
 * The commit index is written to disk as a hint, together with other data. It covers only what is
 * already durable: a crash may tear apart the entries and the hard state of one batch, and a commit
 * index over entries that were lost would declare the entries that they replaced committed.
 */
function takeHardState(state: NodeState): HardState | undefined {
  const { emittedHardState: emitted, log, term, vote } = state;
  const commitIndex = Math.min(log.commitIndex, log.stableIndex);
  if (!isVoteOrTermNew(state) && commitIndex === emitted.commitIndex) return undefined;
  state.emittedHardState = { term, vote, commitIndex };
  return state.emittedHardState;
}
