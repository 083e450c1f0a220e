/**
 * The storage of a node on a real or simulated disk: recovery at the start, then the log, the hard
 * state and the snapshots behind one interface.
 *
 * After the first failed write or sync of promised data it stops: it calls `onFailure` once,
 * completes no further call, and the process must exit. A lack of space for new files is not such a
 * failure.
 */
import type { Clock, Entry, LogIndex, RestoredState, SnapshotMetadata } from "../raft/index.ts";
import { assert } from "../raft/index.ts";
import type {
  Identity,
  Integrity,
  PersistBatch,
  ReceivedSnapshot,
  SnapshotDescription,
  SnapshotSink,
  SnapshotSource,
  Storage,
  StorageStatistics,
} from "./contract.ts";
import { dropEvidence } from "./directory/evidence.ts";
import type { HardStateFile } from "./directory/hard-state-file.ts";
import type { IdentityExpectation } from "./directory/identity-file.ts";
import { encodeEntry, isSameEntry, previousOf } from "./encoding/entry-codec.ts";
import { CorruptionError, isAllocationFailure, StorageFailedError } from "./errors.ts";
import type { FileSystem } from "./file-system/file-system.ts";
import { Jobs } from "./jobs.ts";
import type { EntryChain } from "./log/entry-chain.ts";
import { readEntries } from "./log/entry-reader.ts";
import type { Weight } from "./log/entry-weight.ts";
import { segmentName } from "./log/segment-header.ts";
import { SegmentPool } from "./log/segment-pool.ts";
import { Wal } from "./log/wal.ts";
import type { PendingBarrier } from "./log/wal-queue.ts";
import type { WriteReserve } from "./log/write-reserve.ts";
import { recoverStorage } from "./recovery.ts";
import type { StorageReport } from "./report.ts";
import { SkippedFiles } from "./skipped-files.ts";
import { SnapshotStore } from "./snapshots/snapshot-store.ts";

export interface StorageOptions extends IdentityExpectation {
  /**
   * An absolute path, created if it does not exist. The caller must hold the lock of the directory.
   */
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  /** Called once, when the storage can no longer promise anything. The process must exit. */
  readonly onFailure: (error: StorageFailedError) => void;
  readonly onReport?: (report: StorageReport) => void;
  /** Reports how long each write to the log took until it was durable. */
  readonly onFlush?: ((durationMs: number) => void) | undefined;
  /** The sizes of the segments in the order of their creation; the last one repeats. */
  readonly segmentBytes?: readonly number[];
  /** The most bytes of records in a batch, which always has at least one record. */
  readonly batchBytesMax?: number;
  /** After a pause of this length, a mark is written. */
  readonly idleMarkMs?: number;
  /** The reserve that `fileSystem` draws on. It is kept filled while the storage is open. */
  readonly writeReserve?: WriteReserve | undefined;
  /**
   * Returns the state that the previous process saved (state-file.ts), if there is one. `restored`
   * continues from it if the log agrees. Called at most once.
   */
  readonly findKept?: (() => SnapshotMetadata | undefined) | undefined;
  /** Set by a restore, which alone may open an incomplete directory. */
  readonly isBeingFilled?: boolean;
}

const MIB = 1024 * 1024;
const DEFAULT_SEGMENT_BYTES: readonly number[] = [MIB, MIB, 16 * MIB, 16 * MIB, 64 * MIB];
export const DEFAULT_BATCH_BYTES = MIB;
const DEFAULT_IDLE_MARK_MS = 50;
const RETRY_MS = 1000;

/**
 * Recovers the directory and prepares it for writing. Throws if the damage cannot be repaired here.
 */
export function openStorage(options: StorageOptions): DurableStorage {
  return new DurableStorage(options);
}

export class DurableStorage implements Storage {
  readonly identity: Identity;
  readonly aheadOfSnapshot: Weight | undefined;
  #restored: RestoredState;
  readonly #options: StorageOptions;
  readonly #chain: EntryChain;
  readonly #wal: Wal;
  readonly #pool: SegmentPool;
  readonly #hardStateFile: HardStateFile;
  readonly #snapshots: SnapshotStore;
  /** Removal of evidence and reads of old segments, for which only a close has to wait. */
  readonly #jobs = new Jobs();
  readonly #skipped: SkippedFiles;
  /** The pool and the write reserve may both lack space, which is reported as one shortage. */
  #shortages = 0;
  #failed = false;
  #saving = false;
  #installing = false;
  #isClosing = false;
  #isSnapshotMissed = false;

  constructor(options: StorageOptions) {
    this.#options = options;
    const sizes = options.segmentBytes ?? DEFAULT_SEGMENT_BYTES;
    const { fileSystem, directory, clock } = options;
    const onReport = (report: StorageReport): void => this.#report(report);
    const fail = (what: string) => (error: Error) => this.#fail(what, error);
    const state = recoverStorage(options, sizes[0] ?? MIB, onReport, fail("the hard-state file"));
    const { identity } = state;
    this.identity = identity;
    this.#restored = state.restored;
    this.aheadOfSnapshot = state.aheadOfSnapshot;
    this.#chain = state.chain;
    this.#chain.dropBefore(state.restored.hardState.commitIndex);
    this.#hardStateFile = state.hardStateFile;
    const { snapshotFiles, snapshot } = state;
    const onSnapshotFailure = fail("a snapshot");
    this.#snapshots = new SnapshotStore(
      { fileSystem, directory, identity, clock, onFailure: onSnapshotFailure },
      snapshotFiles,
      snapshot,
    );
    const onChange = (): void => this.#wal.flush();
    const onPoolFailure = fail("a log segment");
    this.#pool = new SegmentPool(
      { fileSystem, directory, clock, onReport, onChange, onFailure: onPoolFailure },
      state.wal.sequence + 1,
    );
    const walOptions = {
      identity,
      clock,
      pool: this.#pool,
      hardStateFile: this.#hardStateFile,
      segmentBytes: sizes,
      batchBytesMax: options.batchBytesMax ?? DEFAULT_BATCH_BYTES,
      idleMarkMs: options.idleMarkMs ?? DEFAULT_IDLE_MARK_MS,
      onFlush: options.onFlush,
      onFailure: fail("the log"),
    };
    this.#wal = new Wal(walOptions, state.wal, state.segments, state.places, {
      hardState: state.restored.hardState,
      voters: state.voters,
    });
    options.writeReserve?.begin({ segmentBytes: sizes.at(-1) ?? MIB, onReport });
    const parts = { fileSystem, directory, clock, onReport, snapshots: this.#snapshots };
    this.#skipped = new SkippedFiles({ ...parts, jobs: this.#jobs }, state.skipped);
  }

  get restored(): RestoredState {
    return this.#restored;
  }

  releaseRestoredEntries(): void {
    this.#restored = { ...this.#restored, entries: [] };
  }

  get statistics(): StorageStatistics {
    const { syncs, batches, bytesWritten } = this.#wal.statistics;
    const fsyncs = syncs + this.#hardStateFile.writes;
    const { segmentCount: segments, logBytes } = this.#wal;
    const snapshotBytes = this.#snapshots.newest?.byteLength ?? 0;
    return { fsyncs, batches, bytesWritten, segments, logBytes, snapshotBytes };
  }

  get snapshot(): SnapshotDescription | undefined {
    return this.#snapshots.newest?.description;
  }

  get integrity(): Integrity {
    return this.#skipped.integrity;
  }

  get needsSnapshot(): boolean {
    return this.#skipped.needsSnapshot || (this.#isSnapshotMissed && this.#isSnapshotTooOld());
  }

  get isRecovering(): boolean {
    return this.#hardStateFile.isRecovering;
  }

  get mayVote(): boolean {
    return this.#hardStateFile.mayVote;
  }

  allowVoting(done: () => void): void {
    if (this.#failed) return;
    this.#hardStateFile.allowVoting(() => {
      if (!this.#failed) done();
    });
  }

  readSnapshot(onChunk: (bytes: Uint8Array) => void): void {
    this.#snapshots.readSync(onChunk);
  }

  /** Fills `encoded` of every entry before it returns, so that peers can get the same bytes. */
  persist(batch: PersistBatch, done: () => void): void {
    if (this.#failed) return;
    for (const entry of batch.entries) {
      if (!this.#encode(entry)) return;
    }
    const { hardState, mustSyncHardState, entries } = batch;
    // Committed entries are never replaced, so the checksums before them are no longer needed.
    if (hardState !== undefined) this.#chain.dropBefore(hardState.commitIndex);
    const mustWrite = entries.length > 0 || mustSyncHardState;
    const write = { hardState, mustWrite, mustSyncHardState, entries, next: 0, done } as const;
    this.#wal.append({ kind: "write", ...write });
  }

  readEntries(from: LogIndex, tell: (entries: readonly Entry[]) => void, bytesMax?: number): void {
    if (this.#failed || this.#isClosing) return;
    const place = this.#wal.placeOf(from, bytesMax);
    if (place === undefined) {
      this.#options.clock.soon(() => tell([]));
      return;
    }
    const { fileSystem, directory, clock } = this.#options;
    const path = `${directory}/${segmentName(place.segment)}`;
    const done = (error: Error | undefined, entries: readonly Entry[]): void => {
      if (this.#failed || this.#isClosing) return;
      // The segment was removed during the read, so its bytes do not prove damage.
      if (place.segment < this.#wal.oldestSegment) tell([]);
      else if (error === undefined) tell(entries);
      // The cause is a lack of file descriptors or memory, not damage.
      else if (isAllocationFailure(error))
        clock.after(RETRY_MS, () => this.readEntries(from, tell, bytesMax));
      else this.#fail("the log", error);
    };
    const closed = this.#jobs.begin((error: Error | undefined) => {
      if (error !== undefined && !this.#isClosing) this.#fail("the log", error);
    });
    readEntries(fileSystem, path, place, from, done, closed);
  }

  hasRoom(bytes: number): boolean {
    if (this.#failed || this.#options.writeReserve?.shortage !== undefined) return false;
    return this.#wal.hasRoom(bytes);
  }

  saveSnapshot(
    description: SnapshotDescription,
    chunks: IterableIterator<Uint8Array>,
    done: (error: Error | undefined) => void,
  ): void {
    if (this.#failed) return;
    assert(!this.#saving, "one snapshot is saved at a time");
    this.#saving = true;
    this.#snapshots.save(description, chunks, (error) => {
      this.#saving = false;
      if (!this.#failed) done(error);
    });
  }

  get isShortOfSpace(): boolean {
    return this.shortage !== undefined;
  }

  get shortage(): Error | undefined {
    return this.#options.writeReserve?.shortage ?? this.#pool.shortage;
  }

  freeBytes(done: (bytes: number) => void): void {
    this.#options.fileSystem.freeBytes(this.#options.directory, done);
  }

  openSnapshot(): SnapshotSource | undefined {
    if (!this.#isSnapshotTooOld()) return this.#snapshots.open();
    this.#isSnapshotMissed = true;
    return undefined;
  }

  /** The log could not continue after this snapshot. */
  #isSnapshotTooOld(): boolean {
    const { restored, snapshot } = this;
    return (snapshot?.metadata.index ?? 0) < (restored.older?.[0]?.index ?? 0);
  }

  receiveSnapshot(): SnapshotSink {
    return this.#snapshots.receive();
  }

  /**
   * Renames the snapshot first, then restarts the log. After a crash in between, recovery finds a
   * snapshot that the log does not reach (or contradicts), and restarts the log itself. Section 7,
   * Figure 13, steps 6, 7.
   */
  installSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void {
    if (this.#failed || this.#isClosing) return;
    const readState = this.#beginInstalling(received, onChunk, done);
    const barrier = this.#restartBehind(received.description);
    barrier.done = readState;
    this.#wal.append(barrier);
    this.#snapshots.publish(received, () => {
      barrier.state = "open";
      this.#wal.flush();
    });
  }

  adoptSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void {
    if (this.#failed || this.#isClosing) return;
    this.#snapshots.publish(received, this.#beginInstalling(received, onChunk, done));
  }

  /** Returns the last step, which reads the state once the file has its name. */
  #beginInstalling(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): () => void {
    assert(!this.#installing, "one snapshot is installed at a time");
    const newest = this.snapshot?.metadata.index ?? 0;
    assert(received.description.metadata.index > newest, "an installed snapshot is the newest");
    this.#installing = true;
    return () => {
      // The next start reads the state.
      if (this.#isClosing) return;
      this.#snapshots.read(onChunk, (error) => {
        this.#installing = false;
        if (!this.#failed && !this.#isClosing) done(error);
      });
    };
  }

  /** Removes a received file that will not be installed. */
  discardSnapshot(received: ReceivedSnapshot): void {
    if (!this.#failed) this.#snapshots.discard(received);
  }

  firstWithin(bytes: number): LogIndex {
    return this.#wal.firstWithin(bytes);
  }

  compact(through: LogIndex): void {
    const newest = this.snapshot?.metadata.index ?? 0;
    assert(through <= newest, "the log goes no further than the newest snapshot covers it");
    if (this.#failed) return;
    const replacing = this.#skipped.replace();
    const skipped = this.#wal.dropOldest(replacing?.segmentCount ?? 0);
    const dropped = this.#wal.dropThrough(through);
    this.#chain.dropBefore(through);
    if (dropped.length === 0 && replacing === undefined) return;
    // A missing segment counts as damage unless the hard state says that it was removed.
    this.#hardStateFile.dropBefore(this.#wal.oldestSegment, () => {
      if (this.#failed) return;
      if (replacing !== undefined) this.#pool.remove(skipped, replacing.done);
      this.#pool.retire(dropped);
    });
  }

  /** The evidence is removed last. If that fails, the next repair replaces it. */
  markWhole(done: () => void): void {
    if (this.#failed) return;
    const { fileSystem, directory } = this.#options;
    const marked = (): void => {
      if (this.#isClosing) return;
      const dropped = this.#jobs.begin(() => {
        if (!this.#failed) done();
      });
      dropEvidence(fileSystem, directory, "damaged", dropped);
    };
    if (this.isRecovering) this.#hardStateFile.markWhole(marked);
    else marked();
  }

  /**
   * Calls `done` when nothing accesses the directory any more. Snapshots in progress are abandoned.
   */
  close(done: () => void): void {
    if (this.#failed) return;
    this.#isClosing = true;
    this.#skipped.cancel();
    const { writeReserve } = this.#options;
    const closeJobs = (): void =>
      this.#jobs.end(() => (writeReserve ? writeReserve.close(done) : done()));
    const closePool = (): void => this.#pool.close(closeJobs);
    this.#snapshots.close(() => {
      writeReserve?.stop();
      this.#wal.close(() => this.#hardStateFile.close(closePool));
    });
  }

  /**
   * Encodes an entry that was proposed here, or checks an encoded one of a leader against the entry
   * before it.
   */
  #encode(entry: Entry): boolean {
    const previous = this.#chain.at(entry.index - 1);
    assert(previous !== undefined, "an entry leaves no gap in the log");
    if (entry.encoded === undefined) encodeEntry(entry, previous);
    else if (!isSameEntry(previousOf(entry.encoded), previous)) {
      const reason = `entry ${entry.index} follows another history than this log holds`;
      this.#fail("the log", new CorruptionError(this.#options.directory, 0, reason));
      return false;
    }
    this.#chain.append(entry);
    return true;
  }

  #report(report: StorageReport): void {
    if (report.kind === "allocation-failed" && ++this.#shortages > 1) return;
    if (report.kind === "allocation-recovered" && --this.#shortages > 0) return;
    this.#options.onReport?.(report);
    if (report.kind === "allocation-recovered") this.#options.writeReserve?.restock();
  }

  #restartBehind(description: SnapshotDescription): PendingBarrier {
    const { metadata: snapshot } = description;
    const { index, term, entryChecksum: checksum } = snapshot;
    const held = this.#chain.at(index);
    const matches = held !== undefined && held.term === term;
    const barrier = { kind: "barrier", state: "closed", snapshot, done: () => {} } as const;
    if (matches) return { ...barrier, start: undefined };
    this.#chain.restart(index, { term, checksum });
    return { ...barrier, start: { index, term, checksum } };
  }

  #fail(what: string, error: Error): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#wal.stop();
    this.#options.writeReserve?.close(() => {});
    this.#skipped.cancel();
    this.#options.onFailure(new StorageFailedError(what, error));
  }
}
