/**
 * The configuration of a `RaftNode`, which does not change during its life. All durations are in
 * milliseconds.
 */
import { assert } from "./assert.ts";
import type { ClusterTime, Configuration, GroupId, NodeId } from "./types.ts";

export interface RaftConfig {
  readonly id: NodeId;
  readonly group: GroupId;
  /** The same for all first members. It is in force until the log or a snapshot has another one. */
  readonly initialConfiguration: Configuration;
  /** The first stamp of an empty log, the only place where a wall clock enters cluster time. */
  readonly initialTime: ClusterTime;
  /** The interval at which the host calls `tick`. */
  readonly tickMs: number;
  readonly heartbeatMs: number;
  /** Timeouts are random numbers from [electionTimeoutMs, 2 * electionTimeoutMs) (section 5.2). */
  readonly electionTimeoutMs: number;
  /** How long the host's writes wait. Without it, no backlog ends a leadership (step-down.ts). */
  readonly requestTimeoutMs?: number;
  /**
   * Enables the leader lease (thesis 6.4.1): no two clocks of the group drift apart by more than
   * this fraction. If undefined, every linearizable read costs a ReadIndex round.
   */
  readonly leaseDriftBound: number | undefined;
  /**
   * The most bytes of entries in one AppendEntries message, which always has at least one entry.
   */
  readonly appendBytesMax: number;
  /** The replication window per follower. */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** The node refuses proposals as overloaded above this many uncommitted bytes. */
  readonly uncommittedBytesMax: number;
  /** Applied entries stay in memory up to this many bytes. Older ones are read from the disk. */
  readonly tailBytesMax: number;
  /**
   * False for a node with an empty disk. It gives no vote and counts in no quorum until the host
   * knows that it has forgotten nothing, and calls `allowVoting`.
   */
  readonly canVote: boolean;
  /**
   * True while a mark on the disk says that durable entries were lost. The term was raised after
   * the loss (recovering.ts). A group of one voter cannot recover.
   */
  readonly isRecovering: boolean;
}

export const DEFAULT_RAFT_CONFIG = {
  group: 0,
  tickMs: 10,
  heartbeatMs: 50,
  electionTimeoutMs: 250,
  leaseDriftBound: undefined,
  appendBytesMax: 256 * 1024,
  inflightMessagesMax: 64,
  inflightBytesMax: 4 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  tailBytesMax: 16 * 1024 * 1024,
  canVote: true,
  isRecovering: false,
} as const;

export function validateRaftConfig(config: RaftConfig): void {
  assert(config.id > 0 && Number.isSafeInteger(config.id), "a node id is a positive safe integer");
  assert(config.tickMs > 0, "tickMs is positive");
  assert(config.heartbeatMs >= config.tickMs, "a heartbeat interval is at least one tick");
  assert(
    config.electionTimeoutMs >= 2 * config.heartbeatMs,
    "an election timeout is at least two heartbeats",
  );
  if (config.leaseDriftBound !== undefined) {
    assert(
      config.leaseDriftBound >= 0 && config.leaseDriftBound < 1,
      "a lease drift bound is a fraction from 0 to below 1",
    );
  }
  assert(config.appendBytesMax > 0, "appendBytesMax is positive");
  assert(config.inflightMessagesMax > 0, "inflightMessagesMax is positive");
  assert(config.inflightBytesMax > 0, "inflightBytesMax is positive");
  assert(config.uncommittedBytesMax > 0, "uncommittedBytesMax is positive");
  assert(config.tailBytesMax >= 0, "tailBytesMax is not negative");
}
