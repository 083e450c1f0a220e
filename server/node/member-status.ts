/** What a member says of itself: how its log, its replica and its store are doing. */
import { errnoOf, type Storage } from "../../storage/index.ts";
import type { Holdings, ReplicaStatus, ServiceState } from "../api/gateway.ts";
import type { KvResult, KvStateMachine } from "../kv/index.ts";
import { type Replica, type Trust, withProgress } from "../replica/index.ts";
import type { NodeContext } from "./mode.ts";

interface Member {
  readonly replica: Replica<KvResult>;
  readonly machine: KvStateMachine;
  readonly storage: Storage;
  /** Undefined: the state may grow without limit. */
  readonly stateBytesMax?: number | undefined;
  readonly peakBytes?: number;
  readonly quota?: { readonly isFull?: boolean } | undefined;
  readonly discovery?: NodeContext["discovery"];
}

/** Returns a function for the status, which also knows the peak of the state's size. */
export function statusSource(member: Member): () => ReplicaStatus {
  let peakBytes = member.machine.stateBytes;
  member.replica.onAdvance(() => {
    peakBytes = Math.max(peakBytes, member.machine.stateBytes);
  });
  return () => memberStatus({ ...member, peakBytes });
}

export function memberStatus(member: Member): ReplicaStatus {
  const { replica, machine, storage } = member;
  const { raft } = replica;
  const { logLimitHits, ...condition } = replica.condition;
  const waiting = member.discovery?.doubt();
  const doubt = waiting ?? condition.startDoubt;
  const { identity, statistics, snapshot } = storage;
  return {
    nodeId: identity.nodeId,
    incarnation: identity.incarnation,
    clusterId: identity.clusterId,
    state: stateOf(raft.isRecovering, replica.trust),
    repair: undefined,
    role: raft.role,
    term: raft.term,
    leaderId: raft.leaderId,
    commitIndex: raft.commitIndex,
    lastApplied: raft.appliedIndex,
    lastLogIndex: raft.lastIndex,
    snapshotIndex: snapshot?.metadata.index ?? 0,
    hash: machine.hash,
    revision: machine.revision,
    clusterTime: replica.clusterTime,
    members: replica.members,
    ...condition,
    startDoubt: doubt && withProgress(doubt, condition.snapshotProgress),
    // The numbers of rounds mean nothing outside the leader.
    progress: raft.progress.map(({ ackedRound: _, ...shown }) => shown),
    holdings: holdingsOf(member),
    storage: { ...statistics, logLimitHits },
    hasDamagedFiles: storage.integrity === "damaged",
    diskErrno: storage.hasRoom(0) ? undefined : errnoOf(storage.shortage),
    // While a disk is assigned, its replica has ended, but the node goes on.
    stopping: replica.isStopping && waiting === undefined,
  };
}

function holdingsOf({ machine, storage, stateBytesMax, quota, peakBytes = 0 }: Member): Holdings {
  return {
    keys: machine.reader.withCollections.keyCount,
    leases: machine.leaseCount,
    locks: machine.lockCount,
    sessions: machine.sessionCount,
    stateBytes: machine.stateBytes,
    stateBytesMax,
    stateBytesPeak: Math.max(peakBytes, machine.stateBytes),
    isFull: quota?.isFull === true || !storage.hasRoom(0),
    memoryBytes: machine.memoryBytes,
  };
}

function stateOf(isRecovering: boolean, trust: Trust): ServiceState {
  if (trust === "disputed") return "disputed";
  if (trust !== "trusted") return "fenced";
  return isRecovering ? "recovering" : "running";
}
