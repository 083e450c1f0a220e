/**
 * The nouns of the Raft paper (Figure 2) and thesis: ids, terms, entries, configurations,
 * hard state, snapshot metadata. Types only; everything is immutable once built.
 *
 * All integers are safe integers (below 2^53), checked once where bytes enter the process.
 */

/** Identifies one member of a group. 1 to 2^53 - 1; 0 means "none". */
export type NodeId = number;
/** A leadership period, counted from 1 (paper section 5.1); 0 is "before the first election". */
export type Term = number;
/** A log position, counted from 1; 0 is "before the first entry". */
export type LogIndex = number;
/** The Raft group of a message or an entry. There is only one group, 0. */
export type GroupId = number;
/** Milliseconds of cluster time: it never runs backwards and follows no wall clock. */
export type ClusterTime = number;
/** A monotonic clock reading in milliseconds from the host, possibly with a fraction. */
export type MonotonicMs = number;

export const NO_NODE: NodeId = 0;

/** Identifies an entry: two logs that both contain it are equal up to it (section 5.3). */
export interface EntryId {
  readonly term: Term;
  readonly index: LogIndex;
}

/**
 * A voter counts in every quorum; a learner receives the log and never votes (thesis 4.2.1). An
 * observer is a learner that the host does not promote by itself.
 */
export type MemberRole = "voter" | "learner" | "observer";

/**
 * One member of a group. `incarnation` is a random number in the data directory, which
 * distinguishes a member from the same one with a wiped disk. It is 0 until the leader knows it,
 * which happens only in the first configuration. Addresses are `host:port`; `raft/` does not read
 * them.
 */
export interface Member {
  readonly id: NodeId;
  readonly incarnation: number;
  readonly role: MemberRole;
  readonly peerAddress: string;
  readonly clientAddress: string;
  /**
   * A membership change has set the addresses, so they take precedence over any node's settings.
   */
  readonly isMoved?: true;
}

/**
 * The members of a group, sorted by id. A configuration is in force as soon as it is in the log.
 */
export interface Configuration {
  readonly members: readonly Member[];
}

interface EntryFields extends EntryId {
  readonly group: GroupId;
  /** Stamped by the proposing leader; never smaller than the stamp of the entry before. */
  readonly time: ClusterTime;
  /**
   * The encoded entry as in the log file and in peer frames. The first encoder fills it in, and all
   * others share it. `raft/` does not read it.
   */
  encoded?: Uint8Array | undefined;
}

/**
 * An empty entry of a new leader, with which entries of older terms can commit (section 5.4.2, 8).
 */
export interface NoopEntry extends EntryFields {
  readonly type: "noop";
}

/** A state-machine command; `data` is opaque to `raft/` and `storage/`. */
export interface CommandEntry extends EntryFields {
  readonly type: "command";
  readonly data: Uint8Array;
}

/** A complete new configuration, never a difference (thesis 4.1). */
export interface ConfigurationEntry extends EntryFields {
  readonly type: "conf-change";
  readonly configuration: Configuration;
}

/** Advances cluster time when a deadline is due and there is no other traffic. */
export interface TimeEntry extends EntryFields {
  readonly type: "time";
}

/** Raises the feature level of the group: the newest formats that all members support. */
export interface FeatureLevelEntry extends EntryFields {
  readonly type: "feature-level";
  readonly level: number;
}

export type Entry = NoopEntry | CommandEntry | ConfigurationEntry | TimeEntry | FeatureLevelEntry;

/** How many bytes an entry counts for in windows and limits, in addition to its payload. */
export const ENTRY_OVERHEAD_BYTES = 96;

/**
 * What a node must not forget (Figure 2, "persistent state"). `term` and `vote` are durable before
 * any promise that depends on them leaves. `commitIndex` is a hint, for which the disk is never
 * flushed.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: NodeId;
  readonly commitIndex: LogIndex;
}

/** State that is lost at a restart. */
export interface SoftState {
  readonly role: Role;
  readonly leaderId: NodeId;
  /** Set if the node led until this change. */
  readonly stepDownReason?: StepDownReason | undefined;
}

/** The conditions on which a leader steps down by itself (step-down.ts). */
export type LeaderTrouble = "backlog" | "no-quorum" | "slow-links" | "slow-disk";

/**
 * Why a leadership has ended. `removed`: the leader's own removal is committed. `transfer` and
 * `later-term`: another node has begun a later term, during a transfer or without one. A later
 * release may add reasons.
 */
export type StepDownReason = LeaderTrouble | "removed" | "transfer" | "later-term";

export type Role = "follower" | "pre-candidate" | "candidate" | "leader" | "learner";

/** Describes a snapshot: the state after applying `index`, and the configuration in force there. */
export interface SnapshotMetadata extends EntryId {
  readonly group: GroupId;
  readonly time: ClusterTime;
  readonly configuration: Configuration;
  /**
   * The index of the newest configuration entry that the snapshot covers; 0 for the first
   * configuration.
   */
  readonly configurationIndex: LogIndex;
  /**
   * The checksum of the encoded entry at `index`, with which the log's chain continues; 0 if
   * unknown.
   */
  readonly entryChecksum: number;
}

/** An entry that changed who votes, and the voters after it. */
export interface VoterChange extends EntryId {
  readonly voters: readonly NodeId[];
}

/** What the storage returns after a restart. */
export interface RestoredState {
  readonly hardState: HardState;
  /** The newest complete snapshot, or undefined for a log that starts at 1. */
  readonly snapshot: SnapshotMetadata | undefined;
  /**
   * The entries without a gap. They may begin at or before the snapshot's index, because compaction
   * keeps a tail for slow followers. They never begin after snapshot.index + 1.
   */
  readonly entries: readonly Entry[];
  /**
   * Set if `entries` begin right after the snapshot's index and the disk has more before them: the
   * entry before the first of those, then the first one of each later term.
   */
  readonly older?: readonly EntryId[] | undefined;
  /** The newest change of the voters that the disk ever had, if the log does not reach it. */
  readonly lostVoters?: VoterChange | undefined;
}
