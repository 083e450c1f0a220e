/**
 * The snapshot and the segments that a start from a saved state has not read. That state is only a
 * cache, so they are checked at once, in the background. A new snapshot replaces them if they are
 * damaged, or if their check has not ended by then.
 *
 * Invariant: once the files are called intact, a start without the saved state would succeed.
 */
import type { Clock, Timer } from "../raft/index.ts";
import type { Integrity } from "./contract.ts";
import { isAllocationFailure } from "./errors.ts";
import type { FileSystem } from "./file-system/file-system.ts";
import type { Jobs } from "./jobs.ts";
import { checkSkippedLog, type SkippedLog } from "./log/skipped-log.ts";
import type { StorageReport } from "./report.ts";
import type { SnapshotFile } from "./snapshots/snapshot-codec.ts";
import type { SnapshotStore } from "./snapshots/snapshot-store.ts";

const RETRY_MS = 1000;

interface Deps {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly clock: Clock;
  readonly snapshots: Pick<SnapshotStore, "newest" | "verify">;
  readonly jobs: Jobs;
  readonly onReport: (report: StorageReport) => void;
}

interface Replacement {
  /** The number of the oldest segments to remove. */
  readonly segmentCount: number;
  /** Must be called when their removal is durable. */
  readonly done: () => void;
}

export class SkippedFiles {
  readonly #deps: Deps;
  readonly #log: SkippedLog;
  /** The newest snapshot at the start. */
  readonly #snapshot: SnapshotFile | undefined;
  #integrity: Integrity = "unchecked";
  /** The files are being replaced, or the storage has ended. */
  #isCancelled = false;
  #retry: Timer | undefined;

  constructor(deps: Deps, log: SkippedLog) {
    this.#deps = deps;
    this.#log = log;
    this.#snapshot = deps.snapshots.newest?.file;
    this.#check();
  }

  get integrity(): Integrity {
    return this.#integrity;
  }

  get needsSnapshot(): boolean {
    return this.#integrity === "damaged" && !this.#isCancelled;
  }

  /**
   * Begins the replacement if one is needed and a new snapshot is durable. Such a snapshot covers
   * all skipped segments, because the saved state had applied their entries.
   */
  replace(): Replacement | undefined {
    const { snapshots, onReport } = this.#deps;
    if (this.#integrity === "intact" || this.#isCancelled) return undefined;
    if (snapshots.newest?.file === this.#snapshot) return undefined;
    this.cancel();
    const done = (): void => {
      if (this.#integrity === "damaged") onReport({ kind: "damage-replaced" });
      this.#integrity = "intact";
    };
    return { segmentCount: this.#log.segments.length, done };
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#retry?.cancel();
  }

  #check(): void {
    const { snapshots, jobs } = this.#deps;
    const done = jobs.begin((error: Error | undefined) => this.#checked(error));
    snapshots.verify((error) => {
      if (error !== undefined) done(error);
      else checkSkippedLog(this.#deps, this.#log, () => this.#isCancelled, done);
    });
  }

  /** A file that cannot be read would stop a start, too, so that counts as damage. */
  #checked(error: Error | undefined): void {
    const { clock, onReport } = this.#deps;
    if (this.#isCancelled) return;
    if (error === undefined) this.#integrity = "intact";
    // The cause is a lack of file descriptors or memory.
    else if (isAllocationFailure(error)) this.#retry = clock.after(RETRY_MS, () => this.#check());
    else {
      this.#integrity = "damaged";
      onReport({ kind: "damage-found", error });
    }
  }
}
