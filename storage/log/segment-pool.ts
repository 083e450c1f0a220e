/**
 * Keeps one segment file prepared for the log: allocated at full size, durable, under its final
 * name, without valid contents. So the log can change to the next segment without waiting, since
 * header and first batch are one write.
 *
 * A prepared file is a retired segment of the right size with a new name (its old sectors name
 * another segment), or a new one filled with zeros: overwriting allocated blocks is much cheaper to
 * sync than extending a file. Large writes retire several segments at once. If the disk has ample
 * room, they wait for their reuse as temporary files, which a start removes unread.
 *
 * A lack of space here affects no promise: the incomplete file is removed and the work is repeated
 * later. It does not begin at all if the disk has less space than it needs, since that would make
 * the writes of other programs fail.
 *
 * One job runs at a time, and each rename and removal is durable before the next, so that after a
 * crash the log is still a sequence of segments without gaps.
 */
import type { Clock, Timer } from "../../raft/index.ts";
import { FileSystemError, isAllocationFailure } from "../errors.ts";
import type { Done, File, FileSystem } from "../file-system/file-system.ts";
import type { StorageReport } from "../report.ts";
import { segmentName } from "./segment-header.ts";
import { writeZeros } from "./zeros.ts";

/** Zeros are synced in steps, so that no single flush delays the log's own writes for long. */
const SYNC_STEP_BYTES = 4 * 1024 * 1024;
/**
 * A step takes a turn of the event loop, and a megabyte of the log takes two. Larger steps would
 * leave no thread of the pool to the log.
 */
const FILL_STEP_BYTES = 512 * 1024;
/**
 * After a step that took this long, the next one reaches the next sync: a busy event loop has few
 * passes, and the log would soon wait for the segment.
 */
const SLOW_STEP_MS = 4;
const RETRY_MS = 1000;
/** The longest log between two snapshots of a small state. */
const SPARE_BYTES_MAX = 256 * 1024 * 1024;
const AMPLE_FREE_BYTES = 8 * SPARE_BYTES_MAX;
/** A log that needs no segment for so long leaves the space of the spares to snapshots. */
const SPARES_KEPT_MS = 10_000;

export interface PreparedSegment {
  readonly sequence: number;
  readonly segmentBytes: number;
  readonly file: File;
}

export interface RetiredSegment {
  readonly sequence: number;
  readonly segmentBytes: number;
}

export interface SegmentPoolOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly clock: Clock;
  /** Called when a segment is ready, or there is no space for one. */
  readonly onChange: () => void;
  readonly onFailure: (error: Error) => void;
  readonly onReport: (report: StorageReport) => void;
}

export class SegmentPool {
  readonly #options: SegmentPoolOptions;
  #nextSequence: number;
  /** The size of the segment to prepare; 0 if none is needed. */
  #wantedBytes = 0;
  #prepared: PreparedSegment | undefined;
  /** Retired segments under their old names, oldest first. One is kept for reuse on any disk. */
  readonly #retired: RetiredSegment[] = [];
  /** Retired segments that are temporary files. */
  readonly #spares: RetiredSegment[] = [];
  /** Runs while the spares are kept. */
  #keepsSpares: Timer | undefined;
  readonly #toUnlink: number[] = [];
  /** Is called once nothing is left to unlink. */
  #unlinked: (() => void) | undefined;
  #busy = false;
  #shortage: Error | undefined;
  #retry: Timer | undefined;
  #closed: (() => void) | undefined;

  constructor(options: SegmentPoolOptions, nextSequence: number) {
    this.#options = options;
    this.#nextSequence = nextSequence;
  }

  /** Whether the last attempt failed for lack of space. */
  get isStarved(): boolean {
    return this.#shortage !== undefined;
  }

  /** The error of that attempt. */
  get shortage(): Error | undefined {
    return this.#shortage;
  }

  get preparedBytes(): number {
    return this.#prepared?.segmentBytes ?? 0;
  }

  /** Prepares a segment of this size. `onChange` is called once it is ready. */
  prepare(segmentBytes: number): void {
    const present = this.#prepared;
    if (present !== undefined && present.segmentBytes >= segmentBytes) return;
    this.#wantedBytes = Math.max(this.#wantedBytes, segmentBytes);
    this.#work();
  }

  take(): PreparedSegment | undefined {
    const prepared = this.#prepared;
    this.#prepared = undefined;
    return prepared;
  }

  /** Takes segments that were removed from the log, oldest first. */
  retire(segments: readonly RetiredSegment[]): void {
    this.#retired.push(...segments);
    this.#work();
  }

  /**
   * Removes the oldest segments of the log, which are not reused: a damaged sector would stay in
   * the file until it is written over. Must be called before any segment is retired.
   */
  remove(segments: readonly RetiredSegment[], done: () => void): void {
    this.#toUnlink.push(...segments.map(({ sequence }) => sequence));
    this.#unlinked = done;
    this.#work();
  }

  /** Finishes the current job and the removals. The prepared file stays for the next start. */
  close(done: () => void): void {
    this.#retry?.cancel();
    this.#keepsSpares?.cancel();
    this.#keepsSpares = undefined;
    this.#closed = done;
    this.#work();
  }

  #finishClose(done: () => void): void {
    const prepared = this.take();
    if (prepared === undefined) done();
    else prepared.file.close(() => done());
  }

  #work(): void {
    if (this.#busy) return;
    const unlink = this.#toUnlink.shift();
    if (unlink !== undefined) {
      this.#busy = true;
      this.#unlink(this.#path(segmentName(unlink)), () => this.#finished());
      return;
    }
    const unlinked = this.#unlinked;
    this.#unlinked = undefined;
    unlinked?.();
    const isPreparing = this.#wantedBytes > 0 && this.#retry === undefined;
    // Writes may wait for the next segment, so its reuse comes before the syncs of all others.
    const isReusing = isPreparing && this.#closed === undefined && this.#fitsOldest;
    const surplus = this.#retired.length > 1 && !isReusing ? this.#retired.shift() : undefined;
    const unused = surplus || this.#keepsSpares ? undefined : this.#spares.pop();
    if ((surplus ?? unused ?? this.#closed) === undefined && !isPreparing) return;
    // After a close the pool stays busy, so that no job follows.
    this.#busy = true;
    if (surplus !== undefined) this.#setAside(surplus);
    else if (unused !== undefined) this.#dropSpare(unused);
    else if (this.#closed !== undefined) this.#finishClose(this.#closed);
    else if (this.#prepared !== undefined) this.#dropPrepared(this.#prepared);
    else this.#prepareNext();
  }

  get #fitsOldest(): boolean {
    return this.#retired[0]?.segmentBytes === this.#wantedBytes;
  }

  #prepareNext(): void {
    const retired = this.#fitsOldest ? this.#retired.shift() : undefined;
    if (retired !== undefined) {
      this.#reuse(this.#path(segmentName(retired.sequence)), retired.segmentBytes);
      return;
    }
    const spare = this.#spares.pop();
    if (spare === undefined) this.#create(this.#wantedBytes);
    else if (spare.segmentBytes !== this.#wantedBytes) this.#dropSpare(spare);
    else {
      this.#keepSpares();
      this.#reuse(this.#pathOfSpare(spare), spare.segmentBytes);
    }
  }

  #keepSpares(): void {
    if (this.#closed !== undefined) return;
    this.#keepsSpares?.cancel();
    this.#keepsSpares = this.#options.clock.after(SPARES_KEPT_MS, () => {
      this.#keepsSpares = undefined;
      this.#work();
    });
  }

  /** Makes the oldest segment a spare, or removes it. */
  #setAside(segment: RetiredSegment): void {
    const { fileSystem, directory } = this.#options;
    const path = this.#path(segmentName(segment.sequence));
    const finished = (): void => this.#finished();
    fileSystem.freeBytes(directory, (freeBytes) => {
      const isAmple = Number.isFinite(freeBytes) && freeBytes >= AMPLE_FREE_BYTES;
      const spareBytes = (this.#spares.length + 1) * segment.segmentBytes;
      if (!isAmple || spareBytes > SPARE_BYTES_MAX) this.#unlink(path, finished);
      else {
        this.#keepSpares();
        this.#spares.push(segment);
        fileSystem.rename(path, this.#pathOfSpare(segment), this.#onceDurable(finished));
      }
    });
  }

  #dropSpare(spare: RetiredSegment): void {
    this.#unlink(this.#pathOfSpare(spare), () => this.#finished());
  }

  #finished(): void {
    this.#busy = false;
    this.#work();
  }

  /** Removes a prepared file that is too small for the next segment. */
  #dropPrepared(prepared: PreparedSegment): void {
    this.#prepared = undefined;
    prepared.file.close(() => {
      this.#unlink(this.#path(segmentName(prepared.sequence)), () => this.#finished());
    });
  }

  #reuse(from: string, segmentBytes: number): void {
    const { fileSystem } = this.#options;
    const sequence = this.#nextSequence;
    const path = this.#path(segmentName(sequence));
    fileSystem.rename(from, path, (error) => {
      if (error !== undefined) this.#fail(error);
      else this.#publish(path, sequence, segmentBytes);
    });
  }

  #create(segmentBytes: number): void {
    const { fileSystem, directory } = this.#options;
    const path = this.#path(segmentName(this.#nextSequence));
    fileSystem.freeBytes(directory, (freeBytes) => {
      if (freeBytes >= segmentBytes) this.#allocate(path, segmentBytes);
      else this.#starve(new FileSystemError("allocate", path, "ENOSPC"), undefined, undefined);
    });
  }

  #allocate(path: string, segmentBytes: number): void {
    const sequence = this.#nextSequence;
    const temporary = `${path}.tmp`;
    this.#options.fileSystem.open(temporary, { access: "create" }, (error, file) => {
      if (file === undefined) this.#starve(error, undefined, temporary);
      else
        this.#fill(file, segmentBytes, 0, (fillError) => {
          if (fillError !== undefined) this.#starve(fillError, file, temporary);
          else this.#rename(file, path, sequence, segmentBytes);
        });
    });
  }

  #fill(
    file: File,
    segmentBytes: number,
    at: number,
    done: (error: FileSystemError | undefined) => void,
    stepBytes = FILL_STEP_BYTES,
  ): void {
    if (at >= segmentBytes) {
      file.sync(done);
      return;
    }
    const { clock } = this.#options;
    const next = Math.min(segmentBytes, at - (at % stepBytes) + stepBytes);
    const fromMs = clock.now();
    writeZeros(file, at, next, (error) => {
      const isSlow = clock.now() - fromMs >= SLOW_STEP_MS;
      const goOn: Done = (failure) => {
        if (failure !== undefined) done(failure);
        else this.#fill(file, segmentBytes, next, done, isSlow ? SYNC_STEP_BYTES : FILL_STEP_BYTES);
      };
      const isSyncDue = error === undefined && next < segmentBytes && next % SYNC_STEP_BYTES === 0;
      if (isSyncDue) file.sync(goOn);
      else goOn(error);
    });
  }

  #rename(file: File, path: string, sequence: number, segmentBytes: number): void {
    const temporary = `${path}.tmp`;
    file.close((closeError) => {
      if (closeError !== undefined) {
        this.#starve(closeError, undefined, temporary);
        return;
      }
      this.#options.fileSystem.rename(temporary, path, (error) => {
        if (error !== undefined) this.#fail(error);
        else this.#publish(path, sequence, segmentBytes);
      });
    });
  }

  #publish(path: string, sequence: number, segmentBytes: number): void {
    const { fileSystem, directory } = this.#options;
    this.#nextSequence = sequence + 1;
    fileSystem.syncDirectory(directory, (syncError) => {
      if (syncError !== undefined) {
        this.#fail(syncError);
        return;
      }
      fileSystem.open(path, { access: "write", durable: true }, (error, file) => {
        if (file === undefined) this.#fail(error);
        else this.#ready({ sequence, segmentBytes, file });
      });
    });
  }

  #ready(prepared: PreparedSegment): void {
    this.#prepared = prepared;
    if (this.#wantedBytes <= prepared.segmentBytes) this.#wantedBytes = 0;
    if (this.isStarved) {
      this.#shortage = undefined;
      this.#options.onReport({ kind: "allocation-recovered" });
    }
    this.#finished();
    this.#options.onChange();
  }

  #unlink(path: string, done: () => void): void {
    const removed = this.#onceDurable(done);
    this.#options.fileSystem.unlink(path, (error) => {
      removed(error?.errno === "ENOENT" ? undefined : error);
    });
  }

  /** Returns the callback for a change of names. */
  #onceDurable(done: () => void): Done {
    const { fileSystem, directory } = this.#options;
    return (error) => {
      if (error !== undefined) {
        this.#fail(error);
        return;
      }
      fileSystem.syncDirectory(directory, (syncError) => {
        if (syncError !== undefined) this.#fail(syncError);
        else done();
      });
    };
  }

  /**
   * There is not enough space (or descriptors), but nothing was promised yet: clean up and try
   * again later.
   */
  #starve(
    error: FileSystemError | undefined,
    file: File | undefined,
    temporary: string | undefined,
  ): void {
    if (error === undefined || !isAllocationFailure(error)) {
      this.#fail(error);
      return;
    }
    if (!this.isStarved) this.#options.onReport({ kind: "allocation-failed", error });
    this.#shortage = error;
    const cleanUp = (): void => {
      if (temporary === undefined) this.#retryLater();
      else this.#options.fileSystem.unlink(temporary, () => this.#retryLater());
    };
    if (file === undefined) cleanUp();
    else file.close(cleanUp);
  }

  #retryLater(): void {
    if (this.#closed === undefined) {
      this.#retry = this.#options.clock.after(RETRY_MS, () => {
        this.#retry = undefined;
        this.#work();
      });
    }
    this.#finished();
    this.#options.onChange();
  }

  #fail(error: FileSystemError | undefined): void {
    this.#options.onFailure(error ?? new Error("a file could not be opened"));
  }

  #pathOfSpare({ sequence }: RetiredSegment): string {
    return this.#path(`${segmentName(sequence)}.tmp`);
  }

  #path(name: string): string {
    return `${this.#options.directory}/${name}`;
  }
}
