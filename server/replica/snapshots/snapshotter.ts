/**
 * Takes snapshots of this node's state, and installs those of a leader.
 *
 * Invariants: only one snapshot is taken at a time. The log is removed only after a durable
 * snapshot. A received file is either installed or discarded.
 */
import {
  assert,
  type Entry,
  type LogIndex,
  type MonotonicMs,
  type SnapshotMetadata,
} from "../../../raft/index.ts";
import {
  EntryWeight,
  type ReceivedSnapshot,
  type Storage,
  type StorageStatistics,
} from "../../../storage/index.ts";
import type { ReplicatedMachine, SnapshotPolicy } from "../options.ts";
import { Compactor, type CompactorDeps } from "./compactor.ts";
import { RetryPause } from "./retry-pause.ts";
import {
  areLarge,
  extraLogBytes,
  type Growth,
  isStarved,
  replayMs,
  snapshotReason,
} from "./snapshot-due.ts";
import { WritePace } from "./write-pace.ts";

interface Deps<Result> extends CompactorDeps {
  readonly machine: ReplicatedMachine<Result>;
  readonly electionTimeoutMs: number;
  /** See snapshot-due.ts. */
  readonly isKept: boolean;
  /** Asks for a turn, because the next snapshot may have become due while this one was saved. */
  readonly askTurn: () => void;
}

const SMALL_SEGMENT_BYTES = 1024 * 1024;
/** The pause after a failure, in which a full or hanging disk may recover. */
const RETRIES_AFTER_MS = 2_000;

/** What was applied since the last snapshot. */
interface Since {
  readonly applied: EntryWeight;
  /** See `Growth`. */
  readonly long: EntryWeight;
  /** The size of the log at that time. */
  readonly logBytesBefore: number;
}

interface Taking {
  readonly index: LogIndex;
  /** What was applied between the last snapshot and this one. */
  readonly before: Since;
  readonly listeners: (() => void)[];
}

interface Restoring {
  readonly onChunk: (bytes: Uint8Array) => void;
  readonly ended: (error: Error | undefined) => void;
}

export class Snapshotter<Result> {
  /** Every write to the log goes through it. */
  readonly pace: WritePace;
  readonly compactor: Compactor;
  readonly #deps: Deps<Result>;
  #since: Since;
  #lastBeganMs: MonotonicMs;
  #notBeforeMs: MonotonicMs = 0;
  readonly #pause = new RetryPause(RETRIES_AFTER_MS);
  #lastTookMs = 0;
  /** Only a start adds a small segment, so this is checked once. It holds until a snapshot. */
  #beganScattered: boolean;
  #isWanted = false;
  #taking: Taking | undefined;
  #workMs = 0;
  #freeDiskBytes = 0;
  /** The size of the written log at which the disk's free space is read again. */
  #measuresAtBytes = 0;
  #isInstalling = false;
  #received: ReceivedSnapshot | undefined;

  constructor(deps: Deps<Result>) {
    this.#deps = deps;
    this.pace = new WritePace({ ...deps, isBehind: () => this.#isBehind() });
    this.compactor = new Compactor(deps);
    this.#lastBeganMs = deps.now();
    const { statistics } = deps.storage;
    this.#beganScattered = isScattered(statistics, deps.policy);
    // The log that a start finds counts as new, because it was replayed.
    this.#since = sinceNow(statistics.bytesWritten - statistics.logBytes);
    const { aheadOfSnapshot } = deps.storage;
    if (aheadOfSnapshot !== undefined) this.#since.applied.addAll(aheadOfSnapshot);
  }

  /** Whether another state is being installed. */
  get isInstalling(): boolean {
    return this.#isInstalling;
  }

  get isTaking(): boolean {
    return this.#taking !== undefined;
  }

  /** The index of the newest snapshot, which may be unfinished; 0 without one. */
  get newestIndex(): LogIndex {
    return Math.max(this.#taking?.index ?? 0, this.#deps.storage.snapshot?.metadata.index ?? 0);
  }

  /** The time that a start would need to replay everything that this process has applied. */
  get workMs(): number {
    return this.#workMs;
  }

  /** Starts writes that have waited, and removes the kept log once no follower needs it. */
  tick(): void {
    this.pace.tick();
    // A node without writes has no turns in which it would begin the snapshot.
    if (this.#deps.storage.needsSnapshot && this.mayTake) this.#deps.askTurn();
    if (!this.#isInstalling) this.compactor.tick();
  }

  /**
   * `revisions` says how many revisions the entries created. That may be many more than they have
   * commands: what a Redis client sends at once is a single one. Each of these writes counts like a
   * command for the next snapshot, and so do the `longWrites` (`commandsWithin`) of a long entry.
   * Returns the number of commands.
   */
  applied(entries: readonly Entry[], revisions = 0, longWrites = 0): number {
    const { applied } = this.#since;
    const before = applied.commands;
    const bytesBefore = applied.bytes;
    for (const entry of entries) applied.add(entry);
    const commands = applied.commands - before;
    applied.addWrites(Math.max(0, revisions - commands) + longWrites);
    this.#since.long.addWrites(longWrites);
    this.#workMs += replayMs({
      commands: applied.commands - before,
      entryBytes: applied.bytes - bytesBefore,
    });
    if (applied.bytes >= this.#deps.policy.everyBytes / 2) this.#measureDisk();
    return commands;
  }

  #measureDisk(): void {
    const { storage, policy } = this.#deps;
    if (policy.everyLargeBytes === undefined || !areLarge(this.#growthOf(this.#since))) {
      this.#freeDiskBytes = 0;
      return;
    }
    const { bytesWritten } = storage.statistics;
    if (bytesWritten < this.#measuresAtBytes) return;
    this.#measuresAtBytes = bytesWritten + policy.everyBytes / 8;
    storage.freeBytes((bytes) => {
      this.#freeDiskBytes = Number.isFinite(bytes) ? bytes : 0;
    });
  }

  /** A lagging follower needs a newer snapshot (catch-up.ts). It asks again if necessary. */
  want(): void {
    this.#isWanted = !this.isTaking;
  }

  /** Returns why a snapshot is due now, or undefined. */
  reasonNow(isCaughtUp: boolean): string | undefined {
    const { policy, storage } = this.#deps;
    if (!this.mayTake) return undefined;
    if (storage.needsSnapshot) {
      return storage.integrity === "damaged" ? "damaged files" : "the last one is of no use";
    }
    if (this.#beganScattered) return "a log in many small segments";
    // Clients wait for a node that has not caught up since its start, so its snapshot can wait. The
    // log that it replays is long already, and only what it receives makes the next start longer.
    if (!isCaughtUp && storage.statistics.bytesWritten < policy.everyBytes) return undefined;
    const growth = this.#growthOf(this.#since);
    const reason = snapshotReason(growth, policy);
    return reason === undefined || this.#catchesUpFirst(growth) ? undefined : reason;
  }

  /**
   * A snapshot would take much of the time of a member that is behind. A start replays large writes
   * quickly, so only its memory limits their log.
   */
  #catchesUpFirst(growth: Growth): boolean {
    const { needs, extraBytes } = this.compactor;
    const { storage, policy } = this.#deps;
    if (extraBytes === 0 || !needs.isBehind(storage.identity.nodeId)) return false;
    if (growth.logBytes >= (policy.replayedBytesMax ?? 0)) return false;
    return areLarge(growth) || growth.logBytes < 2 * extraBytes;
  }

  get mayTake(): boolean {
    // Once a leader's snapshot is accepted, the log no longer describes the applied state.
    if (this.isTaking || this.#isInstalling) return false;
    if (this.#since.applied.entries === 0 && !this.#deps.storage.needsSnapshot) return false;
    return this.#deps.now() >= this.#notBeforeMs;
  }

  /** What a start would replay now, which includes what an unfinished snapshot has. */
  get growth(): Growth {
    const before = this.#taking?.before;
    if (before === undefined) return this.#growthOf(this.#since);
    const both = sinceNow(before.logBytesBefore);
    for (const since of [before, this.#since]) addTo(both, since);
    return this.#growthOf(both);
  }

  #growthOf({ applied, long, logBytesBefore }: Since): Growth {
    const { storage, now, isKept } = this.#deps;
    const { snapshotBytes, bytesWritten } = storage.statistics;
    return {
      commands: applied.commands,
      entryBytes: applied.bytes,
      long: { commands: long.commands, entryBytes: long.bytes },
      logBytes: bytesWritten - logBytesBefore,
      snapshotBytes,
      elapsedMs: now() - this.#lastBeganMs,
      savingMs: this.#lastTookMs,
      isKept,
      isWanted: this.#isWanted,
      freeDiskBytes: this.#freeDiskBytes,
    };
  }

  /** `listener` is called when the snapshot that is being taken has ended, in whichever way. */
  onTaken(listener: () => void): void {
    this.#taking?.listeners.push(listener);
  }

  /** Fixes the current state in this turn, and writes it in the background. */
  take(index: LogIndex, entryChecksum: number, reason: string): void {
    const { node, storage, machine, log, now, askTurn } = this.#deps;
    const metadata: SnapshotMetadata = { ...node.snapshotMetadata(index), entryChecksum };
    const capture = machine.capture();
    const before = this.#since;
    const listeners: (() => void)[] = [];
    this.#taking = { index, before, listeners };
    this.#isWanted = false;
    this.#beginAnew();
    this.#lastBeganMs = now();
    const saved = (error: Error | undefined): void => {
      this.#taking = undefined;
      this.#lastTookMs = now() - this.#lastBeganMs;
      capture.release();
      this.#notBeforeMs = now() + this.#pause.after(error);
      askTurn();
      if (error !== undefined) {
        this.#failed(before, index);
        log.warn(
          { event: "snapshot-failed", index, error: error.message },
          "could not save a snapshot; keeping the log",
        );
      } else {
        this.#beganScattered = false;
        this.#compact(metadata, before.applied.entries);
        log.info(
          { event: "snapshot-saved", index, term: metadata.term, reason },
          "saved a snapshot",
        );
      }
      for (const tell of listeners) tell();
    };
    storage.saveSnapshot({ metadata, summary: capture.summary }, capture.chunks(), saved);
  }

  /** Keeps a received file until the core decides about it. */
  received(snapshot: ReceivedSnapshot): void {
    this.discardReceived();
    this.#received = snapshot;
  }

  /** Called when the core does not need the file. */
  discardReceived(): void {
    if (this.#received === undefined) return;
    this.#deps.storage.discardSnapshot(this.#received);
    this.#received = undefined;
  }

  /** Returns the received file, which is to be installed or adopted. */
  claim(index: LogIndex): ReceivedSnapshot {
    const received = this.#received;
    const isIt = received?.description.metadata.index === index;
    assert(isIt && received !== undefined, `a received snapshot stands for index ${index}`);
    this.#received = undefined;
    this.compactor.forget();
    this.#isInstalling = true;
    return received;
  }

  /** Installs the file. `done` is called when both the state and the disk have it. */
  install(received: ReceivedSnapshot, done: () => void): void {
    const { onChunk, ended } = this.#beginRestore(received, done);
    this.#deps.storage.installSnapshot(received, onChunk, ended);
  }

  /** The same for a file that replaces only the state, because the log has its last entry. */
  adopt(received: ReceivedSnapshot, done: () => void): void {
    const { node, storage, policy } = this.#deps;
    const { metadata } = received.description;
    const { onChunk, ended } = this.#beginRestore(received, () => {
      node.skippedTo(metadata);
      this.#compact(metadata, policy.retainedEntries);
      done();
    });
    storage.adoptSnapshot(received, onChunk, ended);
  }

  #beginRestore(received: ReceivedSnapshot, done: () => void): Restoring {
    const { machine, log } = this.#deps;
    const { index, term } = received.description.metadata;
    const restore = machine.beginRestore();
    return {
      onChunk: (bytes) => restore.chunk(bytes),
      ended: (error) => {
        // A partly replaced state cannot be served, so the process ends.
        if (error !== undefined) throw error;
        restore.end();
        this.#isInstalling = false;
        this.#beginAnew();
        log.info({ event: "snapshot-installed", index, term }, "installed a snapshot");
        done();
      },
    };
  }

  #isBehind(): boolean {
    if (!this.isTaking) return false;
    const { machine, now } = this.#deps;
    const { commands, bytes: entryBytes } = this.#since.applied;
    return (
      machine.isSnapshotBehind === true ||
      isStarved({ commands, entryBytes }, now() - this.#lastBeganMs)
    );
  }

  #beginAnew(): void {
    this.#since = sinceNow(this.#deps.storage.statistics.bytesWritten);
  }

  /** The log is as long as before, so the next attempt is due at once, after the pause. */
  #failed(before: Since, index: LogIndex): void {
    const { storage } = this.#deps;
    const isReplaced = (storage.snapshot?.metadata.index ?? 0) >= index;
    if (isReplaced) return;
    addTo(before, this.#since);
    this.#since = before;
  }

  /**
   * The log for slow followers is no longer than what led to the snapshot, because a start reads
   * it.
   */
  #compact(metadata: SnapshotMetadata, entriesBefore: number): void {
    const { storage, policy } = this.#deps;
    this.compactor.compact({
      metadata,
      tailEntries: isScattered(storage.statistics, policy)
        ? 0
        : Math.min(policy.retainedEntries, entriesBefore),
      // The snapshot that a follower receives is older by as much as the log is longer.
      heldBytesMax: policy.heldBytesMax + extraLogBytes(this.#growthOf(this.#since), policy),
    });
  }
}

/** Restores the state from the newest snapshot on the disk, if there is one. */
export function restoreMachine<Result>(machine: ReplicatedMachine<Result>, storage: Storage): void {
  if (storage.snapshot === undefined) return;
  const restore = machine.beginRestore();
  storage.readSnapshot((bytes) => restore.chunk(bytes));
  restore.end();
}

/** A node that restarts again and again would fill its disk with nearly empty segments. */
function isScattered(
  { segments, logBytes }: StorageStatistics,
  { smallSegmentsMax }: SnapshotPolicy,
): boolean {
  return segments > smallSegmentsMax && logBytes <= segments * SMALL_SEGMENT_BYTES;
}

function sinceNow(logBytesBefore: number): Since {
  return { applied: new EntryWeight(), long: new EntryWeight(), logBytesBefore };
}

function addTo(sum: Since, { applied, long }: Since): void {
  sum.applied.addAll(applied);
  sum.long.addAll(long);
}
