/**
 * Decides when an engine takes a checkpoint of the state that it has on the disk, with which the
 * next start continues.
 *
 * - A checkpoint is never required: the snapshot and the log contain the same data, and a start
 *   uses those if in doubt (storage/recovery.ts). So the log is only removed after snapshots.
 * - Unsaved changes pile up while checkpoints fail. Beyond a limit, the node takes no more writes.
 */
import type { LogIndex, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import { scaled, UNSAVED_BYTES_MAX } from "../../platform/memory.ts";
import type { Checkpointer, ReplicaLog } from "../options.ts";
import { RetryPause } from "./retry-pause.ts";

/** Data after the last checkpoint is in memory. */
const BYTES_MAX = 8 * 1024 * 1024;
/** Above this size, the disk is too slow for the incoming data. */
const BEHIND_BYTES = 32 * 1024 * 1024;
/**
 * Above this size, a checkpoint holds the event loop. With 2 GiB of memory, a value of 32 MiB and
 * its staged parts stay below it, since long work waits from `BEHIND_BYTES` on.
 */
const HURRY_BYTES = Math.max(BEHIND_BYTES, scaled(4 * BEHIND_BYTES));
/** The limits while checkpoints fail. Memory is reached only if nothing can be spilled either. */
const FAILING_BYTES_MAX = 1024 * 1024 * 1024;
const FAILING_MEMORY_BYTES_MAX = 2 * UNSAVED_BYTES_MAX;
/** If all nodes fail alike, followers still take what their leader has accepted. */
const FOLLOWER_SHARE = 1.5;
const PAUSE_MS_MAX = 30_000;
/** A full disk stays full for a while; see retry-pause.ts. */
const PAUSE_AFTER_FAILURE_MS = 1_000;
/** How much longer than a checkpoint the pause after it is. */
const PAUSE_PER_KEEPING = 4;
/**
 * Changes are also saved when they stop coming. Old versions are removed without any command, and
 * their pages are free only after a checkpoint.
 */
const STILL_MS = 1_000;
const FEW_BYTES = 64 * 1024;

interface Deps {
  readonly checkpointer: Checkpointer;
  readonly node: Pick<RaftNode, "snapshotMetadata">;
  readonly log: ReplicaLog;
  readonly now: () => MonotonicMs;
  /** The number of commands that a start must apply again. */
  readonly everyCommands: number;
}

export class Checkpoints {
  readonly #deps: Deps;
  #commands = 0;
  #hasApplied = false;
  #isKeeping = false;
  #isWanted = false;
  #isFailing = false;
  /** Whether a received snapshot has made the running checkpoint pointless. */
  #isCancelled = false;
  #lastBeganMs: MonotonicMs;
  #lastTookMs = 0;
  #notBeforeMs = 0;
  #still = { bytes: 0, sinceMs: 0 };
  #isGrowing = false;
  readonly #pause = new RetryPause(PAUSE_AFTER_FAILURE_MS);

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#lastBeganMs = deps.now();
  }

  /** Whether too much data waits in memory for a checkpoint that is running or due. */
  get isBehind(): boolean {
    return this.#deps.checkpointer.unkeptBytes > BEHIND_BYTES && (this.#isKeeping || this.#isDue());
  }

  /** Whether the last checkpoint has failed. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** Whether so much is unsaved that a leader refuses writes, and any node is unready. */
  get isFull(): boolean {
    return this.#isFailing && this.#usedShare > 1;
  }

  /** Whether so much is unsaved that a follower takes no more commands from its leader. */
  get isOverfull(): boolean {
    return this.#isFailing && this.#usedShare > FOLLOWER_SHARE;
  }

  /** Returns whether a checkpoint needs a turn, of which a node without writes has none. */
  tick(): boolean {
    const { checkpointer, now } = this.#deps;
    const bytes = checkpointer.unkeptBytes;
    this.#isGrowing = bytes > this.#still.bytes;
    if (bytes !== this.#still.bytes) this.#still = { bytes, sinceMs: now() };
    const isStill = now() - this.#still.sinceMs >= (bytes < FEW_BYTES ? PAUSE_MS_MAX : STILL_MS);
    if (isStill && bytes > 0 && !this.#isKeeping && this.#hasPaused) this.#isWanted = true;
    return this.#isWanted && this.#isDue();
  }

  /** Each tick removes a few old versions, so a node must not rest until their pages are free. */
  get isAtRest(): boolean {
    return !this.#isGrowing;
  }

  get #usedShare(): number {
    const { unkeptBytes, unkeptMemoryBytes } = this.#deps.checkpointer;
    return Math.max(unkeptBytes / FAILING_BYTES_MAX, unkeptMemoryBytes / FAILING_MEMORY_BYTES_MAX);
  }

  get steps(): number {
    return this.#deps.checkpointer.steps;
  }

  applied(commandCount: number): void {
    this.#hasApplied = true;
    this.#commands += commandCount;
  }

  /**
   * Called when a snapshot is begun. Once it is saved, a start cannot use an older checkpoint,
   * because the entries after it are gone. So a new checkpoint is taken meanwhile.
   */
  snapshotBegun(): void {
    this.#isWanted = true;
  }

  /** A received snapshot is about to replace the state, which ends a running checkpoint. */
  replacingState(): void {
    this.#isCancelled = true;
  }

  /** Called after each turn, unless another state is being installed. */
  takeIfDue(index: LogIndex, checksum: number): void {
    const { checkpointer, node, log, now } = this.#deps;
    // A hurried step holds the event loop. That slows writers, but must not slow an election.
    if (this.#hasApplied && checkpointer.unkeptBytes > HURRY_BYTES) checkpointer.hurry();
    this.#hasApplied = false;
    if (!this.#isDue()) return;
    this.#isKeeping = true;
    this.#isCancelled = false;
    this.#isWanted = false;
    this.#commands = 0;
    this.#lastBeganMs = now();
    checkpointer.keep({ ...node.snapshotMetadata(index), entryChecksum: checksum }, (error) => {
      this.#isKeeping = false;
      this.#lastTookMs = now() - this.#lastBeganMs;
      if (this.#isCancelled && error !== undefined) {
        this.#isWanted = true;
        return;
      }
      this.#notBeforeMs = now() + this.#pause.after(error);
      this.#isFailing = error !== undefined;
      if (error === undefined) return;
      this.#isWanted = true;
      this.#notBeforeMs = Math.max(this.#notBeforeMs, now() + this.#lastTookMs);
      log.warn(
        { event: "state-not-kept", index, error: error.message },
        "could not save the state",
      );
    });
  }

  #isDue(): boolean {
    if (this.#isKeeping || this.#deps.now() < this.#notBeforeMs) return false;
    if (this.#isWanted || this.#commands === 0) return this.#isWanted;
    const { checkpointer, now, everyCommands } = this.#deps;
    if (checkpointer.unkeptBytes >= BYTES_MAX) return true;
    if (!this.#hasPaused) return false;
    return this.#commands >= everyCommands || now() - this.#lastBeganMs >= PAUSE_MS_MAX;
  }

  get #hasPaused(): boolean {
    return this.#deps.now() - this.#lastBeganMs >= PAUSE_PER_KEEPING * this.#lastTookMs;
  }
}
