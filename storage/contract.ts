/**
 * The interface between the storage and the replica. Types only.
 *
 * Callbacks are called in the order of the calls. After one failed write or sync, the storage
 * stops: it reports the failure once through `onFailure`, completes no later call, and the process
 * must exit. A failed fsync is never repeated, because the kernel may have dropped the pages and
 * marked them as clean.
 */
import type {
  ClusterTime,
  Entry,
  HardState,
  LogIndex,
  RestoredState,
  SnapshotMetadata,
} from "../raft/index.ts";
import type { Weight } from "./log/entry-weight.ts";

export interface PersistBatch {
  readonly hardState: HardState | undefined;
  /**
   * Term or vote changed, so the two-slot file is written, too, before the batch counts as durable.
   */
  readonly mustSyncHardState: boolean;
  /** An entry at index i replaces everything from i on. */
  readonly entries: readonly Entry[];
}

/** The owner of a data directory. It is created once and checked at every start. */
export interface Identity {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly incarnation: number;
}

/** The header of a snapshot: everything except the state. */
export interface SnapshotDescription {
  readonly metadata: SnapshotMetadata;
  /** The header of the state machine (revision, hash). */
  readonly summary: Uint8Array;
}

export interface StorageStatistics {
  readonly fsyncs: number;
  readonly batches: number;
  readonly bytesWritten: number;
  readonly segments: number;
  readonly logBytes: number;
  /** The size of the newest snapshot file; 0 if there is none. */
  readonly snapshotBytes: number;
}

export type Integrity = "unchecked" | "damaged" | "intact";

export interface Storage {
  readonly identity: Identity;
  /** Log, hard state and snapshot as found at the start. */
  readonly restored: RestoredState;
  /** Removes the entries from `restored`, so that the core can free them once they are applied. */
  releaseRestoredEntries(): void;
  /**
   * Set if `restored` continues from a state that was saved beside the log: the weight of the
   * entries that this state has applied since the newest snapshot.
   */
  readonly aheadOfSnapshot: Weight | undefined;
  readonly statistics: StorageStatistics;
  /**
   * The disk lost durable entries, so no message of this node may count until it has recovered. The
   * flag is durable until `markWhole`.
   */
  readonly isRecovering: boolean;
  /**
   * The node was allowed to vote before, so its disk was not wiped. Durable since `allowVoting` or
   * `markWhole`.
   */
  readonly mayVote: boolean;
  /** The newest durable snapshot; undefined if there is none. */
  readonly snapshot: SnapshotDescription | undefined;
  /**
   * Whether a start without a saved state would succeed. The files that a start from such a state
   * has skipped are checked in the background. A new snapshot and `compact` replace them.
   */
  readonly integrity: Integrity;
  /**
   * Another snapshot is due: skipped files are damaged, or another member needs a snapshot, and the
   * log that the start has read begins after the newest one.
   */
  readonly needsSnapshot: boolean;

  /** Reads and checks the newest snapshot's chunks. Synchronous, only for the start. */
  readSnapshot(onChunk: (bytes: Uint8Array) => void): void;

  /** `done` is called once this batch and all before it are durable. */
  persist(batch: PersistBatch, done: () => void): void;

  /**
   * Reads some entries from `from` on, which must be durable and not replaced since. Returns none
   * if compaction removed them. Damage ends the process, and the next start repairs it.
   * `bytesMax` asks for a longer read than the shortest one.
   */
  readEntries(from: LogIndex, done: (entries: readonly Entry[]) => void, bytesMax?: number): void;

  /**
   * False if the next batch of `bytes` may not fit, because the prepared segment is used and could
   * not be replaced. The replica then refuses proposals with 507.
   */
  hasRoom(bytes: number): boolean;

  /** Whether the log could not prepare its next segment. Writes may still fit for a while. */
  readonly isShortOfSpace: boolean;

  /** The error that has caused that. */
  readonly shortage?: Error | undefined;

  /** Tells how much the disk has free; infinite if that is unknown. */
  freeBytes(done: (bytes: number) => void): void;

  /** Writes a snapshot beside the old one, chunk by chunk, and renames it. */
  saveSnapshot(
    description: SnapshotDescription,
    chunks: IterableIterator<Uint8Array>,
    done: (error: Error | undefined) => void,
  ): void;

  /**
   * Opens the newest snapshot file for sending; undefined if that is not possible now. A snapshot
   * that no start has read can be opened only after its check.
   */
  openSnapshot(): SnapshotSource | undefined;

  /** Receives the bytes of another node's snapshot file into a temporary file. */
  receiveSnapshot(): SnapshotSink;

  /**
   * Makes a received snapshot the newest one. If the log does not reach it, the log then restarts
   * after it. `onChunk` gets the verified pieces of the state; `done` is called once everything is
   * durable.
   */
  installSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void;

  /**
   * The same for a snapshot whose last entry is committed and durable in this log. The log is not
   * touched, and may be written meanwhile: on the disk, this is like saving an own snapshot.
   */
  adoptSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void;

  /** Removes a received snapshot that is not needed. */
  discardSnapshot(received: ReceivedSnapshot): void;

  /** Returns the first entry of the newest segments that take at most this many bytes together. */
  firstWithin(bytes: number): LogIndex;

  /**
   * Removes whole segments of the log before `through`, which must not exceed the newest snapshot's
   * index.
   */
  compact(through: LogIndex): void;

  /**
   * Ends the recovering state; `done` is called once that is durable. Also removes the evidence of
   * a repair, so it may be called on a node that was never recovering.
   */
  markWhole(done: () => void): void;

  /** Records that this node may vote; `done` is called once that is durable. */
  allowVoting(done: () => void): void;

  close(done: () => void): void;
}

/** The raw bytes of a snapshot file. */
export interface SnapshotSource {
  readonly description: SnapshotDescription;
  readonly byteLength: number;
  /** Reads some bytes from `at` on, or undefined at the end. Only one read at a time. */
  read(at: number, done: (error: Error | undefined, bytes: Uint8Array | undefined) => void): void;
  close(): void;
}

export interface SnapshotSink {
  /** Returns an error if the disk has no space for a file of this size. */
  reserve(byteLength: number, done: (error: Error | undefined) => void): void;
  write(bytes: Uint8Array, done: (error: Error | undefined) => void): void;
  /** Checks every checksum. After an error the file is removed. */
  finish(done: (error: Error | undefined, received: ReceivedSnapshot | undefined) => void): void;
  abort(): void;
}

export interface ReceivedSnapshot {
  readonly description: SnapshotDescription;
  readonly path: string;
  readonly byteLength: number;
}

export type { ClusterTime, Entry, HardState, LogIndex, RestoredState, SnapshotMetadata };
