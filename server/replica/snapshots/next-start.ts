/**
 * Shortens the next start when that delays no client: in a pause of the writes, and at a stop. A
 * large state is saved as an image. Where that is not possible, a snapshot replaces a long log.
 *
 * - An image is a copy of memory that is written in steps. So it is abandoned when an entry is
 *   applied, and the state machine is not tidied meanwhile.
 * - Neither begins without free space for itself and for the log, and an image is removed when a
 *   snapshot or the log needs its space.
 * - No image is removed until the other files are known to be intact, because it may be the only
 *   copy of the data.
 */
import type { Clock, LogIndex, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";
import type { ReplicaLog, SnapshotPolicy, StateImages } from "../options.ts";
import { isSeldom, loadMs, replayMs } from "./snapshot-due.ts";
import type { Snapshotter } from "./snapshotter.ts";

const PAUSE_MS = 3_000;
/**
 * The writes that end a pause, as the time to replay them: about a thousand small ones. Compactions
 * and renewals of leases go on in most pauses.
 */
const PAUSE_WORK_MS = 4;
const DOUBLINGS_MAX = 8;
/** A start must become shorter by this time, and by this part of what remains of it. */
const GAIN_MS_MIN = 200;
const GAIN_PART_MIN = 1 / 8;
/** An image is used once, so that of an earlier process counts as older than any snapshot. */
const LEFT_OVER = { index: -1, workMs: 0 };

export interface AppliedEntry {
  readonly appliedIndex: LogIndex;
  readonly appliedChecksum: number;
}

interface Deps {
  readonly node: Pick<RaftNode, "snapshotMetadata">;
  readonly storage: Pick<Storage, "freeBytes" | "isShortOfSpace" | "integrity">;
  readonly snapshotter: Pick<
    Snapshotter<unknown>,
    | "growth"
    | "isInstalling"
    | "isTaking"
    | "mayTake"
    | "newestIndex"
    | "onTaken"
    | "take"
    | "workMs"
  >;
  readonly images: StateImages | undefined;
  readonly policy: SnapshotPolicy;
  readonly clock: Pick<Clock, "now" | "after">;
  readonly log: ReplicaLog;
}

/** Lets a kind of work take at most a tenth of the time. */
class Share {
  #beganMs: MonotonicMs = 0;
  #tookMs = 0;

  isLeft(nowMs: MonotonicMs): boolean {
    return isSeldom({ elapsedMs: nowMs - this.#beganMs, savingMs: this.#tookMs });
  }

  used(beganMs: MonotonicMs, endedMs: MonotonicMs): void {
    this.#beganMs = beganMs;
    this.#tookMs = endedMs - beganMs;
  }
}

export class NextStart {
  readonly #deps: Deps;
  /** The current stretch with few writes. Each attempt that fails in it waits for the next one. */
  #quiet: { readonly sinceMs: MonotonicMs; readonly workMs: number };
  /** The last entry that was applied, when, and how long after the one before. */
  #still: { readonly index: LogIndex; readonly sinceMs: MonotonicMs; readonly gapMs: number };
  /** How many images in a row were abandoned. Each doubles the wait for the next attempt. */
  #abandoned = 0;
  readonly #ruledOut = new Set<"image" | "snapshot">();
  readonly #imageShare = new Share();
  readonly #snapshotShare = new Share();
  /** The image on the disk, with the snapshotter's `workMs` at its entry. */
  #image: { readonly index: LogIndex; readonly workMs: number } | undefined;
  /** Set while the disk is asked, or an image is written or removed. Is called afterwards. */
  #afterFile: (() => void) | undefined;
  #isSavingImage = false;
  #isEnded = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#quiet = { sinceMs: deps.clock.now(), workMs: 0 };
    this.#still = { index: 0, sinceMs: this.#quiet.sinceMs, gapMs: 0 };
    if (deps.images?.isLeftOver === true) this.#image = LEFT_OVER;
  }

  get isSavingImage(): boolean {
    return this.#isSavingImage;
  }

  /** `isServing`: the node has caught up since its start, and trusts its state. */
  tick(applied: AppliedEntry, isServing: boolean): void {
    const { snapshotter, storage, clock } = this.#deps;
    const nowMs = clock.now();
    const index = applied.appliedIndex;
    if (index !== this.#still.index) {
      this.#still = { index, sinceMs: nowMs, gapMs: nowMs - this.#still.sinceMs };
    }
    if (snapshotter.workMs - this.#quiet.workMs >= PAUSE_WORK_MS) {
      this.#quiet = { sinceMs: nowMs, workMs: snapshotter.workMs };
      this.#ruledOut.clear();
    }
    if (this.#afterFile !== undefined) return;
    const isInTheWay = this.#image !== undefined && (!this.#hasImage || storage.isShortOfSpace);
    if (isInTheWay && storage.integrity === "intact") this.#removeImage();
    else if (isServing && nowMs - this.#quiet.sinceMs >= PAUSE_MS) this.#usePause(applied, nowMs);
  }

  #usePause(applied: AppliedEntry, nowMs: MonotonicMs): void {
    const stillMs = this.#expectedStillMs(nowMs);
    if (this.#imageShare.isLeft(nowMs) && this.#isImageDue(stillMs / 2 ** this.#abandoned)) {
      this.#saveImage(applied, "a pause");
    } else if (
      this.#snapshotShare.isLeft(nowMs) &&
      this.#maySnapshot &&
      this.#isLogLong(Infinity)
    ) {
      this.#takeSnapshot(applied, "a pause");
    }
  }

  /**
   * Estimates the time until the next entry. Time entries and renewals come at intervals, so the
   * next gap is probably like the last one. A longer gap may last as long again.
   */
  #expectedStillMs(nowMs: MonotonicMs): number {
    const { sinceMs, gapMs } = this.#still;
    const passedMs = nowMs - sinceMs;
    return Math.max(passedMs, gapMs - passedMs);
  }

  /**
   * Saves what is worth it and may end within `limitMs`. Nothing may be applied any more. When
   * `done` is called, no image is written, but the caller has to abandon an unfinished snapshot.
   */
  stop(applied: AppliedEntry, limitMs: number, done: () => void): void {
    const { clock, snapshotter } = this.#deps;
    const endsMs = clock.now() + limitMs;
    const end = (): void => {
      if (this.#isEnded) return;
      this.#isEnded = true;
      limit.cancel();
      if (this.#afterFile === undefined) done();
      else this.#afterFile = done;
    };
    const limit = clock.after(limitMs, end);
    const next = (): void => {
      if (this.#isEnded) return;
      const leftMs = endsMs - clock.now();
      if (leftMs <= 0) end();
      else if (this.#afterFile !== undefined) this.#afterFile = next;
      else if (this.#isImageDue(leftMs)) this.#saveImage(applied, "a stop", next);
      else if (!this.#isWantedAtStop(leftMs)) end();
      else if (this.#maySnapshot) this.#takeSnapshot(applied, "a stop", next);
      else if (snapshotter.isTaking) snapshotter.onTaken(next);
      else end();
    };
    this.#ruledOut.clear();
    next();
  }

  /** A start cannot use an image that is older than the newest snapshot. */
  get #hasImage(): boolean {
    return this.#image !== undefined && this.#image.index >= this.#deps.snapshotter.newestIndex;
  }

  #isImageDue(limitMs: number): boolean {
    const { images, snapshotter } = this.#deps;
    if (this.#ruledOut.has("image") || snapshotter.isInstalling) return false;
    const sinceMs = this.#hasImage ? snapshotter.workMs - (this.#image?.workMs ?? 0) : undefined;
    if (sinceMs !== undefined && sinceMs < GAIN_MS_MIN) return false;
    const estimate = images?.estimate();
    if (estimate === undefined || estimate.saveMs >= limitMs) return false;
    return isWorthIt(sinceMs ?? estimate.loadMs - estimate.copyMs, estimate.copyMs);
  }

  get #maySnapshot(): boolean {
    return !this.#ruledOut.has("snapshot") && this.#deps.snapshotter.mayTake;
  }

  #isWantedAtStop(limitMs: number): boolean {
    const { snapshotter, policy } = this.#deps;
    if (policy.isSavedAtStop === true) return snapshotter.growth.commands > 0;
    return this.#isLogLong(limitMs);
  }

  /** Saving a snapshot takes longer than loading it, so a large one is not begun for a stop. */
  #isLogLong(limitMs: number): boolean {
    const { snapshotter, policy } = this.#deps;
    const { growth } = snapshotter;
    if (growth.isKept || growth.commands < policy.everyEntries) return false;
    const afterImageMs = snapshotter.workMs - (this.#image?.workMs ?? 0);
    const gainMs = this.#hasImage ? afterImageMs - loadMs(growth) : replayMs(growth);
    return loadMs(growth) < limitMs && isWorthIt(gainMs, loadMs(growth));
  }

  /** The space for the next snapshot if every write has added data, and for the log until then. */
  get #neededBytes(): number {
    const { snapshotter, policy } = this.#deps;
    const { snapshotBytes, entryBytes } = snapshotter.growth;
    return snapshotBytes + 2 * entryBytes + policy.everyBytes;
  }

  #takeSnapshot(applied: AppliedEntry, reason: string, then = (): void => {}): void {
    const { snapshotter, storage } = this.#deps;
    const { appliedIndex: index, appliedChecksum } = applied;
    this.#afterFile = then;
    storage.freeBytes((freeBytes) => {
      if (applied.appliedIndex === index && !this.#isEnded) {
        this.#ruledOut.add("snapshot");
        if (freeBytes >= this.#neededBytes && snapshotter.mayTake) {
          const { clock } = this.#deps;
          const beganMs = clock.now();
          snapshotter.take(index, appliedChecksum, reason);
          snapshotter.onTaken(() => this.#snapshotShare.used(beganMs, clock.now()));
        }
      }
      this.#fileDone();
    });
  }

  #saveImage(applied: AppliedEntry, reason: string, then = (): void => {}): void {
    const { node, images, snapshotter, clock, log } = this.#deps;
    const { appliedIndex: index, appliedChecksum: entryChecksum } = applied;
    const { workMs } = snapshotter;
    const beganMs = clock.now();
    const isCancelled = (): boolean =>
      this.#isEnded || applied.appliedIndex !== index || snapshotter.isInstalling;
    const metadata = { ...node.snapshotMetadata(index), entryChecksum };
    this.#afterFile = then;
    this.#isSavingImage = true;
    images?.save({ metadata, spareBytes: this.#neededBytes, isCancelled }, (error) => {
      this.#isSavingImage = false;
      const isAbandoned = error !== undefined && isCancelled();
      this.#abandoned = isAbandoned ? Math.min(this.#abandoned + 1, DOUBLINGS_MAX) : 0;
      if (!isAbandoned) this.#imageShare.used(beganMs, clock.now());
      if (error === undefined) {
        this.#image = { index, workMs };
        log.info({ event: "image-saved", index, reason }, "saved an image of the state");
      } else if (!isAbandoned) {
        this.#ruledOut.add("image");
        log.warn(
          { event: "image-failed", index, error: error.message },
          "could not save an image of the state",
        );
      }
      this.#fileDone();
    });
  }

  #removeImage(): void {
    this.#image = undefined;
    this.#afterFile = () => {};
    this.#deps.images?.remove(() => this.#fileDone());
  }

  #fileDone(): void {
    const then = this.#afterFile;
    this.#afterFile = undefined;
    then?.();
  }
}

function isWorthIt(gainMs: number, remainingMs: number): boolean {
  return gainMs >= Math.max(GAIN_MS_MIN, GAIN_PART_MIN * remainingMs);
}
