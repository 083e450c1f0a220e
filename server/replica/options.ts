/** The options of a replica, including all its connections to the outside. */

import type {
  Clock,
  ClusterTime,
  Configuration,
  Entry,
  OnResult,
  RaftConfig,
  Random,
  SnapshotMetadata,
  StateMachine,
} from "../../raft/index.ts";
import type { LockCheck, Recall, Storage } from "../../storage/index.ts";
import type { StateHash } from "../kv/index.ts";
import type { Logger } from "../platform/logger.ts";
import type { ProgressListener } from "../platform/progress.ts";
import type { StepDown } from "../platform/step-downs.ts";
import type { Divergence } from "./health/state-guard.ts";
import type { CalledBack } from "./members/recall.ts";
import type { Caller, Claim, Membership, Transport, TransportEvents } from "./peer/index.ts";
import type { CallRunner } from "./requests/calls.ts";
import type { DateRules } from "./requests/dates.ts";
import type { DryRunner } from "./requests/dry-runs.ts";
import type { EvictionRules } from "./requests/eviction-rules.ts";
import type { LongRules } from "./requests/long-commands.ts";
import type { WallClockRules } from "./wall-clock/wall-clock-rules.ts";

/** A state machine that counts its changes and can be compared with those of other members. */
export interface ReplicatedMachine<Result> extends StateMachine<Result> {
  /** The revision for `minRevision`. */
  readonly revision: number;
  /** The hash of the whole state, equal wherever the same entries were applied. */
  readonly hash: StateHash;
  /** The feature level, which determines the effect of entries, and which an entry can raise. */
  readonly featureLevel: number;
  /** `pauseMs`: a pause that is not applied yet, and will move the deadlines of leases. */
  nextDeadline(pauseMs?: number): ClusterTime | undefined;
  /**
   * Returns the commands that the state machine needs at this time, which is by default that of the
   * last applied entry. Called on a leader.
   */
  wanted?(now?: ClusterTime): readonly Uint8Array[];
  /** `roomBytes`: how much of the result of a long entry is needed on this node. */
  apply(entries: readonly Entry[], answer: OnResult<Result>, roomBytes?: number): void;
  /**
   * The first deadline after a time that needs no entry, such as the end of a job's delay; Infinity
   * if there is none. The time is logged for it, too. The search may take a few milliseconds.
   */
  nextPassiveDeadline?(after: ClusterTime): ClusterTime;
  /** Whether applying this entry next is long work (long-work/). */
  isLong?(entry: Entry): boolean;
  /** Applies entries for a few milliseconds, and stops before a long one. Returns how many. */
  applyShort?(entries: readonly Entry[], answer: OnResult<Result>): number;
  /** Whether writes leave old versions faster than the snapshot that keeps them is written. */
  readonly isSnapshotBehind?: boolean;
  /** Whether a snapshot is behind, and its old versions also exceed the node's spare memory. */
  readonly isShortOfMemory?: boolean;
  /**
   * True while a start restores the state and replays the log. A restore may then take long in one
   * step. Entries may leave some work for later ones, and for the call with false. Does not change
   * the state.
   */
  setStarting?(isStarting: boolean): void;
  /** While this is true, the replica runs no turn: it applies, stores and sends nothing. */
  readonly isPaused?: boolean;
  /** Does a little background work. Called on each tick; does not change the state. */
  tidy?(): void;
}

/**
 * Keeps the state of the machine on the disk, so that a start need not read a snapshot and apply
 * the log after it. This is only an optimization: its data may be deleted at any time.
 */
export interface Checkpointer {
  /** The state that an earlier process saved, if any. */
  readonly found: SnapshotMetadata | undefined;
  /** The size of the writes since the state was last saved, and the part that is in memory. */
  readonly unkeptBytes: number;
  readonly unkeptMemoryBytes: number;
  /** Grows as long as the saving of a state makes progress. */
  readonly steps: number;
  /** Continues with the saved state. */
  resume(): void;
  /** Discards the saved state. */
  discard(): void;
  /** Saves the current state. Only one call may run at a time. */
  keep(metadata: SnapshotMetadata, done: (error: Error | undefined) => void): void;
  /** Blocks until the disk has stored some of the data in memory. */
  hurry(): void;
  /** Aborts the current work. Calls `done` when nothing changes on the disk any more. */
  close(done: () => void): void;
}

/**
 * Saves the state of a machine as a copy of its memory, which a start loads faster than a snapshot.
 * Like the data of a `Checkpointer`, the image may be deleted at any time.
 */
export interface StateImages extends Pick<Checkpointer, "found" | "resume" | "discard"> {
  /** Whether the start has left the file of an earlier process on the disk, used or not. */
  readonly isLeftOver: boolean;
  /**
   * Returns how long it takes to load the current state from a snapshot, to copy it from an image,
   * and to save one. Returns undefined if this state can have no image.
   */
  estimate(): Readonly<Record<"copyMs" | "loadMs" | "saveMs", number>> | undefined;
  /** Replaces the image. Only one call of `save` or `remove` may run at a time. */
  save(order: ImageOrder, done: (error: Error | undefined) => void): void;
  remove(done: () => void): void;
}

export interface ImageOrder {
  readonly metadata: SnapshotMetadata;
  /** How much must stay free on the disk. */
  readonly spareBytes: number;
  /** Is asked before each step, and must be true once the machine has changed in any way. */
  readonly isCancelled: () => boolean;
}

/** Receives reports of what the replica does. They never contain keys or values. */
export type ReplicaLog = Omit<Logger, "debug">;

export interface ReplicaTiming {
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly leaseDriftBound?: number | undefined;
}

/**
 * How much a leader accepts, and sends to a follower, before it gets an answer (raft/config.ts).
 */
export type FlowLimits = Pick<
  RaftConfig,
  "appendBytesMax" | "inflightMessagesMax" | "inflightBytesMax" | "uncommittedBytesMax"
>;

export interface SnapshotPolicy {
  /** A snapshot may be due after this many commands or bytes: see snapshot-due.ts. */
  readonly everyEntries: number;
  readonly everyBytes: number;
  /** Replaces `everyBytes` while the commands are large and the disk has ample room. */
  readonly everyLargeBytes?: number | undefined;
  /**
   * A snapshot is also due if the log has more small segments than this. Each start begins a new
   * one.
   */
  readonly smallSegmentsMax: number;
  /** The maximum number of entries before a snapshot that are kept for slow followers. */
  readonly retainedEntries: number;
  /** The maximum size of the log on the disk that is kept for connected slow followers. */
  readonly heldBytesMax: number;
  /** Beside a snapshot of at least this size, more log is kept, also for members that are away. */
  readonly largeSnapshotBytes?: number | undefined;
  /** While this node catches up, its own snapshot waits for at most so much log. */
  readonly replayedBytesMax?: number | undefined;
  /** A stop saves even a short log, which the next start might apply with other code. */
  readonly isSavedAtStop?: boolean | undefined;
  /** The maximum size of applied entries in memory. Slower followers get them from the disk. */
  readonly memoryBytesMax: number;
}

/**
 * The limit for the state. A leader checks it before it appends a command. The memory of a process
 * must never determine the effect of an entry in the log, or replicas would diverge.
 */
export interface Quota {
  /** `bytesUnderWay` is the size of the entries that are appended but not committed. */
  admits(command: Uint8Array, bytesUnderWay: number): boolean;
  /**
   * Asked before `admits` while a quota evicts. A command that lacks room only for the moment must
   * wait until the log is applied, or for evictions.
   */
  waitOf?(command: Uint8Array, bytesUnderWay: number): "log" | "evictions" | undefined;
  /** Whether the state is at its limit, and evictions will make room. */
  readonly isCrowded?: boolean;
  /** Only for the status of the node. */
  readonly isFull?: boolean;
}

/** The questions of the transport during a handshake. */
export interface MembershipView {
  readonly term: number;
  /** Whether the log is empty, so that this node has no data. */
  readonly isFresh: boolean;
  /** The index for its own calls. */
  readonly configurationIndex: number;
  checkMember(caller: Caller): Membership;
}

export interface ReplicaOptions<Result> {
  readonly initialConfiguration: Configuration;
  /** First members for which a node with an empty disk does not wait (bootstrap.ts). */
  readonly absentFounders: readonly number[];
  /**
   * How long a single founder waits for calls from members that know it before it begins.
   * Undefined: not at all.
   */
  readonly listenMs?: number | undefined;
  /** An earlier claim in this process that the node may have lost its disk. */
  readonly doubted?: Claim | undefined;
  /** Set if the node was called back, and waits to become a member again. */
  readonly recalled?: Recall | undefined;
  /** Whether the settings of this node would bootstrap a cluster of its own on an empty disk. */
  readonly foundsAlone?: boolean | undefined;
  /** Whether the node asks to be a member, and explains itself what it waits for (discovery/). */
  readonly discovers?: boolean | undefined;
  /** The argument with which an operator adds this node: `1=10.0.0.1:9001/10.0.0.1:8001`. */
  readonly place: string;
  /**
   * The time in milliseconds since 1970: the first time stamp of an empty log, and the times that
   * entries show to people. Only the clocks of a majority can affect expiry (wall-clock/).
   */
  readonly wallClock: () => number;
  /** A random number that distinguishes this start of the node from all others. */
  readonly processIncarnation: number;
  readonly timing: ReplicaTiming;
  /** Undefined: those of raft/config.ts. */
  readonly flow?: FlowLimits | undefined;
  readonly snapshots: SnapshotPolicy;
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: Storage;
  readonly machine: ReplicatedMachine<Result>;
  readonly checkpointer?: Checkpointer | undefined;
  /** For a machine without a checkpointer. */
  readonly images?: StateImages | undefined;
  /**
   * Returns false for a command that some member does not support at this feature level. In the log
   * it would stop that member, so it is refused before.
   */
  readonly acceptsCommand: (command: Uint8Array, featureLevel: number) => boolean;
  /** Whether an accepted command only renews a lease, a lock or the claims of jobs. */
  readonly isRenewal?: ((command: Uint8Array) => boolean) | undefined;
  /** Whether a command may change the rights or limits of clients. */
  readonly changesAccess?: ((command: Uint8Array) => boolean) | undefined;
  /** A program in the same process has many writes under way, and gets them applied in order. */
  readonly keepsWriteOrder?: boolean | undefined;
  /** Undefined for a state machine whose commands have no dates. */
  readonly dateRules?: DateRules | undefined;
  /** The highest feature level that this version supports. */
  readonly featureLevelMax: number;
  /** Runs the commands of which the log gets only the effects. */
  readonly calls?: CallRunner<Result> | undefined;
  /** Tries the commands that the log could execute only in part. */
  readonly dryRuns?: DryRunner | undefined;
  /** Undefined for a state machine without long commands. */
  readonly longRules?: LongRules<Result> | undefined;
  /** Undefined for a state machine that evicts nothing. */
  readonly eviction?: EvictionRules | undefined;
  /** Undefined for a state machine that has no use for the wall clock. */
  readonly wallClockRules?: WallClockRules | undefined;
  /** Subscribes to the steps of this node's work (platform/progress.ts). */
  readonly onProgress?: ((listener: ProgressListener) => () => void) | undefined;
  /** Whether the storage is still this node's. Undefined: nobody can take it. */
  readonly lock?: Omit<LockCheck, "confirmSync"> | undefined;
  /** Finds the members that report room for entries. `done` is called at most once. */
  readonly askForRoom?: ((done: (ids: ReadonlySet<number>) => void) => void) | undefined;
  /** The CPU time of this thread. Undefined: the clock stands for it. */
  readonly cpuMs?: (() => number) | undefined;
  /** Called after each piece of long work. */
  readonly onLongWork?: ((durationMs: number) => void) | undefined;
  /** Called when a leadership of this node has ended. */
  readonly onStepDown?: ((reason: StepDown) => void) | undefined;
  /** Undefined: the state may grow without limit. */
  readonly quota?: Quota | undefined;
  readonly openTransport: (
    events: TransportEvents<Result>,
    member: MembershipView,
  ) => Transport<Result>;
  readonly log: ReplicaLog;
  /**
   * Uses new feature levels as soon as all members support them, so that no member can return to
   * the older version.
   */
  readonly levelRisesAlone?: boolean | undefined;
  /** Learners become voters once they have caught up. */
  readonly promotesLearners?: boolean | undefined;
  /**
   * Called when the others have removed this node (members/own-removal.ts). The replica runs until
   * it is closed.
   */
  readonly onRemoved?: (() => void) | undefined;
  /**
   * Called when the majority has another state. The replica has fenced itself and closed storage
   * and network. Its data on the disk is evidence; a new replica starts without data.
   */
  readonly onDiverged: (divergence: Divergence) => void;
  /**
   * Called when members of another cluster know this node, whose disk created the current cluster.
   * The replica has closed storage and network (recall.ts).
   */
  readonly onCalledBack: (call: CalledBack) => void;
}
