/**
 * Reserves space for overwrites. They need new blocks where the file system copies on write, or a
 * copy shares the old blocks, so that a preallocated segment reserves nothing. The type of a file
 * system only decides how much is reserved in advance. All else follows from the calls that fail.
 *
 * - While overwrites succeed on the full disk, the reserve is of no use, and gives way to any call.
 * - Once an overwrite has failed, only the calls that a node cannot do without get a file's space.
 *   The disk then counts as full until those files are back.
 *
 * It also keeps the files for starts, on every file system (`reserve-files.ts`).
 */
import type { Clock, Timer } from "../../raft/index.ts";
import type { FileSystemError } from "../errors.ts";
import type { Copying } from "../file-system/disk-facts.ts";
import type { Done, FileSystem } from "../file-system/file-system.ts";
import {
  retryingFileSystem,
  type SpaceNeed,
  type SpaceSource,
} from "../file-system/retrying-file-system.ts";
import { Jobs } from "../jobs.ts";
import type { StorageReport } from "../report.ts";
import { FILE_BYTES, ReserveFiles } from "./reserve-files.ts";

/**
 * A follower gets entries although its disk is full, and would leave nothing for a start. A start
 * writes the last batch, up to about 4 MiB, over the zeros of a new segment. Both need space.
 */
const FILES_FOR_STARTS = 10;
/** The logs of a cluster whose nodes share one disk. */
const SEGMENTS_FOR_OTHERS = 8;
const RETRY_MS = 1000;

interface WriteReserveOptions {
  readonly fileSystem: FileSystem;
  /** It must exist, and the caller must hold its lock. */
  readonly directory: string;
  readonly clock: Clock;
  /**
   * The files take room from other nodes on the disk. So until an overwrite fails, none is written
   * where that "never" happens, and they leave more room where it happens only "after-reflink".
   */
  readonly copying?: Copying;
}

interface OpenLog {
  readonly segmentBytes: number;
  readonly onReport: (report: StorageReport) => void;
}

export class WriteReserve implements SpaceSource {
  /** The file system for all that writes to the directory. */
  readonly fileSystem: FileSystem;
  readonly #options: WriteReserveOptions;
  readonly #files: ReserveFiles;
  #jobs = new Jobs();
  /** Without an open log, no file is written, and no write waits. */
  #log: OpenLog | undefined;
  /** What the failed calls have shown about this reserve. */
  #use: "unknown" | "needed" | "useless";
  #freeings = 0;
  #shortage: Error | undefined;
  /** How many files there were when the shortage began. */
  #filesBefore = 0;
  /** Each process may remove one file more than its start did, for its first election. */
  #hasFreed = false;
  /** The writes for which nothing could be freed. */
  readonly #waiting: (() => void)[] = [];
  #isRefilling = false;
  /** Those files get one try whenever the log has room, so they never compete with a full log. */
  #mayWriteForStarts = false;
  #retry: Timer | undefined;

  constructor(options: WriteReserveOptions) {
    this.#options = options;
    this.#use = options.copying === "never" ? "useless" : "unknown";
    this.#files = new ReserveFiles(options.fileSystem, options.directory);
    this.fileSystem = retryingFileSystem(options.fileSystem, this);
  }

  /** The error because of which the disk counts as full. */
  get shortage(): Error | undefined {
    return this.#shortage;
  }

  get spareBytes(): number {
    return this.#use === "needed" ? 0 : this.#files.count * FILE_BYTES;
  }

  get freeings(): number {
    return this.#freeings;
  }

  /** Ends the start. From now on, files are written whenever there is space. */
  begin(log: OpenLog): void {
    this.#log = log;
    this.#jobs = new Jobs();
    const error = this.#shortage;
    if (error !== undefined) log.onReport({ kind: "allocation-failed", error });
    this.restock();
  }

  /** Must be called when a shortage has ended. */
  restock(): void {
    this.#files.find();
    // The space that a start has just freed is for the log.
    this.#mayWriteForStarts = this.#shortage === undefined;
    this.#refill();
  }

  free(cause: Error, need: SpaceNeed): boolean {
    if (need === "durable" || this.#isNeeded()) {
      if (need === "optional") return false;
      this.#becomeFull(cause);
    }
    this.#retryLater();
    const isFreed = this.#files.drop(need === "start" ? "start" : "write");
    if (isFreed) this.#freeings += 1;
    return isFreed;
  }

  freeOrWait(cause: FileSystemError, done: Done): void {
    this.#becomeFull(cause);
    this.#retryLater();
    const mayFree = !this.#hasFreed || this.#files.count > FILES_FOR_STARTS;
    if (mayFree && this.free(cause, "durable")) {
      this.#hasFreed = true;
      done(undefined);
    } else if (this.#log === undefined) done(cause);
    else this.#waiting.push(() => done(undefined));
  }

  /** Where only a sync finds the disk full, as on NFS, no call can be repeated. */
  syncFailed(): void {
    if (this.#isNeeded()) return;
    this.#use = "useless";
    while (this.#files.drop("write")) this.#freeings += 1;
  }

  /** Gives the waiting writes a last try. No write waits from now on, so a close cannot hang. */
  stop(): void {
    this.#log = undefined;
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#repeatWaiting();
  }

  /** Drops the waiting writes. Calls `done` when no file is being written, and none is open. */
  close(done: () => void): void {
    this.#waiting.length = 0;
    this.stop();
    this.#jobs.end(() => {
      this.#files.dropUnlinked();
      done();
    });
  }

  /** Must be called right after a call has found no space. */
  #isNeeded(): boolean {
    if (this.#use === "unknown" && this.#files.isOverwriteRefused()) this.#use = "needed";
    return this.#use === "needed";
  }

  #becomeFull(error: Error): void {
    this.#use = "needed";
    if (this.#shortage !== undefined) return;
    this.#shortage = error;
    this.#filesBefore = this.#files.count;
    this.#log?.onReport({ kind: "allocation-failed", error });
  }

  #repeatWaiting(): void {
    for (const repeat of this.#waiting.splice(0)) repeat();
  }

  #retryLater(): void {
    if (this.#log === undefined) return;
    this.#retry ??= this.#options.clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      if (this.#waiting.length === 0) this.#refill();
      else {
        this.#repeatWaiting();
        this.#retryLater();
      }
    });
  }

  #refill(): void {
    const { fileSystem, directory } = this.#options;
    if (this.#isRefilling || this.#log === undefined) return;
    this.#mayWriteForStarts &&= !this.#files.isComplete("start");
    const isForStarts = this.#mayWriteForStarts;
    const isComplete = this.#files.isComplete("write") && this.#shortage === undefined;
    if (!isForStarts && (isComplete || this.#use === "useless")) return;
    this.#isRefilling = true;
    const stepped = this.#jobs.begin((hasAdvanced: boolean) => {
      this.#isRefilling = false;
      if (isForStarts) this.#mayWriteForStarts &&= hasAdvanced;
      if (hasAdvanced) this.#refill();
      else this.#retryLater();
    });
    // The files for writes give way to those for starts, as to any other file.
    if (isForStarts) this.#files.writeNext("start", this.fileSystem, stepped);
    else fileSystem.freeBytes(directory, (freeBytes) => this.#refillStep(freeBytes, stepped));
  }

  /** Ends the shortage, or writes a file, but never in the next segment's space. */
  #refillStep(freeBytes: number, done: (hasAdvanced: boolean) => void): void {
    const log = this.#log;
    const leavesRoom = this.#use === "unknown" && this.#options.copying === "after-reflink";
    // Writing a file again takes no room from others, unless a copy has made the reserve necessary.
    const segments = leavesRoom && !this.#files.mayBeShared ? SEGMENTS_FOR_OTHERS : 1;
    if (log === undefined || freeBytes < log.segmentBytes || this.#waiting.length > 0) done(false);
    else if (this.#shortage !== undefined && this.#files.count >= this.#filesBefore) {
      this.#shortage = undefined;
      log.onReport({ kind: "allocation-recovered" });
      done(true);
    } else if (freeBytes < segments * log.segmentBytes + FILE_BYTES) done(false);
    else this.#files.writeNext("write", this.#options.fileSystem, done);
  }
}
