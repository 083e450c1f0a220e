/** Converts the options of a replica into those of its RaftNode. */
import { DEFAULT_RAFT_CONFIG, type RaftConfig } from "../../raft/index.ts";
import type { ReplicaOptions } from "./options.ts";

export function raftConfig<Result>(options: ReplicaOptions<Result>, canVote: boolean): RaftConfig {
  const { timing, storage, snapshots, initialConfiguration, wallClock } = options;
  return {
    ...DEFAULT_RAFT_CONFIG,
    ...options.flow,
    id: storage.identity.nodeId,
    initialConfiguration,
    initialTime: wallClock(),
    tickMs: timing.tickMs,
    heartbeatMs: timing.heartbeatMs,
    electionTimeoutMs: timing.electionTimeoutMs,
    leaseDriftBound: timing.leaseDriftBound,
    tailBytesMax: snapshots.memoryBytesMax,
    // A new node first asks the other members (replica/members/bootstrap.ts).
    canVote,
    isRecovering: storage.isRecovering,
  };
}
