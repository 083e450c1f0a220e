/** Converts the options of a replica into those of its RaftNode. */
import { DEFAULT_RAFT_CONFIG, type RaftConfig } from "../../raft/index.ts";
import type { ReplicaOptions } from "./options.ts";

/** No two large values share a message, so a follower's store can keep each in its frame. */
const APPEND_BYTES_MAX = 128 * 1024;

export function raftConfig<Result>(options: ReplicaOptions<Result>, canVote: boolean): RaftConfig {
  const { timing, storage, snapshots, initialConfiguration, wallClock } = options;
  return {
    ...DEFAULT_RAFT_CONFIG,
    appendBytesMax: APPEND_BYTES_MAX,
    ...options.flow,
    id: storage.identity.nodeId,
    initialConfiguration,
    initialTime: wallClock(),
    tickMs: timing.tickMs,
    heartbeatMs: timing.heartbeatMs,
    electionTimeoutMs: timing.electionTimeoutMs,
    requestTimeoutMs: timing.requestTimeoutMs,
    leaseDriftBound: timing.leaseDriftBound,
    tailBytesMax: snapshots.memoryBytesMax,
    // A new node first asks the other members (replica/members/bootstrap.ts).
    canVote,
    isRecovering: storage.isRecovering,
  };
}
