/**
 * Reserves space on a file system that copies on write, where a preallocated segment reserves
 * nothing. The reserve is a set of files. One is removed whenever a write of the log, of the hard
 * state or of a start finds no space. The disk then counts as full until those files are back, and
 * the next segment would fit.
 *
 * Only a failed write makes the disk count as full. The free space that btrfs reports lags by up to
 * half a minute, in both directions, and another program may take that space at any moment.
 */
import { type Clock, SeededRandom, type Timer } from "../../raft/index.ts";
import type { FileSystemError } from "../errors.ts";
import type { SpaceSource } from "../file-system/copying-file-system.ts";
import type { Done, FileSystem } from "../file-system/file-system.ts";
import { Jobs } from "../jobs.ts";
import type { StorageReport } from "../report.ts";
import { makeReserveFile } from "./start-reserve.ts";

const FILE_BYTES = 1024 * 1024;
const NAMES = Array.from({ length: 22 }, (_, at) => `write-reserve-${at + 1}`);
/**
 * A follower gets entries although its disk is full, and would leave nothing for a start. A start
 * writes the last batch, up to about 4 MiB, over the zeros of a new segment. Both need space.
 */
const FILES_FOR_STARTS = 10;
const RETRY_MS = 1000;

interface WriteReserveOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly clock: Clock;
  readonly segmentBytes: number;
  readonly onReport: (report: StorageReport) => void;
}

export class WriteReserve implements SpaceSource {
  readonly #options: WriteReserveOptions;
  readonly #jobs = new Jobs();
  #present: string[] = [];
  /** How many of the files that this process has removed are not back yet. */
  #owed = 0;
  /** Each process may remove one file more than its start did, for its first election. */
  #hasFreed = false;
  /** The writes for which nothing could be freed. */
  readonly #waiting: (() => void)[] = [];
  #isFull = false;
  #isRefilling = false;
  #isStopped = false;
  #retry: Timer | undefined;

  constructor(options: WriteReserveOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  freeSync(cause: Error): boolean {
    this.#becomeFull(cause);
    const isFreed = dropWriteReserve(this.#options.fileSystem, this.#options.directory);
    if (isFreed) this.#owed += 1;
    return isFreed;
  }

  /** Ends the start. From now on, missing files are created whenever there is space. */
  begin(): void {
    this.#present = namesIn(this.#options.fileSystem, this.#options.directory);
    this.#refill();
  }

  free(cause: FileSystemError, done: Done): void {
    const { fileSystem, directory } = this.#options;
    this.#becomeFull(cause);
    this.#retryLater();
    const mayFree = !this.#hasFreed || this.#present.length > FILES_FOR_STARTS;
    const name = mayFree ? this.#present.pop() : undefined;
    if (name !== undefined) {
      this.#hasFreed = true;
      this.#owed += 1;
      // An operator who looks for space may have removed the file.
      fileSystem.unlink(`${directory}/${name}`, (error) => {
        done(error?.errno === "ENOENT" ? undefined : error);
      });
    } else if (this.#isStopped) done(cause);
    else this.#waiting.push(() => done(undefined));
  }

  /** A write that still finds no space fails from now on, so that a close cannot hang. */
  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
  }

  /** Gives the waiting writes a last try, and calls `done` when no file is being created. */
  close(done: () => void): void {
    this.stop();
    this.#repeatWaiting();
    this.#jobs.end(done);
  }

  #becomeFull(error: Error): void {
    if (!this.#isFull) this.#options.onReport({ kind: "allocation-failed", error });
    this.#isFull = true;
  }

  #repeatWaiting(): void {
    for (const repeat of this.#waiting.splice(0)) repeat();
  }

  #retryLater(): void {
    if (this.#isStopped) return;
    this.#retry ??= this.#options.clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      if (this.#waiting.length === 0) this.#refill();
      else {
        this.#repeatWaiting();
        this.#retryLater();
      }
    });
  }

  /** Ends the shortage, or creates a file, but never in the next segment's space. */
  #refill(): void {
    const { fileSystem, directory, segmentBytes, onReport } = this.#options;
    const name = NAMES.find((reserved) => !this.#present.includes(reserved));
    if (this.#isRefilling || this.#isStopped || (name === undefined && !this.#isFull)) return;
    this.#isRefilling = true;
    const stepped = this.#jobs.begin((hasAdvanced: boolean) => {
      this.#isRefilling = false;
      if (hasAdvanced) this.#refill();
      else this.#retryLater();
    });
    fileSystem.freeBytes(directory, (freeBytes) => {
      if (freeBytes < segmentBytes || this.#waiting.length > 0) stepped(false);
      else if (this.#isFull && this.#owed === 0) {
        this.#isFull = false;
        onReport({ kind: "allocation-recovered" });
        stepped(true);
      } else if (name === undefined || freeBytes < segmentBytes + FILE_BYTES) stepped(false);
      else this.#make(name, stepped);
    });
  }

  #make(name: string, done: (isMade: boolean) => void): void {
    const { fileSystem, directory } = this.#options;
    makeReserveFile(fileSystem, `${directory}/${name}`, noise(NAMES.indexOf(name)), (error) => {
      if (error === undefined) {
        this.#present.push(name);
        this.#owed = Math.max(0, this.#owed - 1);
      }
      done(error === undefined);
    });
  }
}

/** Removes one of the files to free its space. Returns false if none is left. */
export function dropWriteReserve(fileSystem: FileSystem, directory: string): boolean {
  const name = namesIn(fileSystem, directory).pop();
  if (name !== undefined) fileSystem.unlinkSync(`${directory}/${name}`);
  return name !== undefined;
}

function namesIn(fileSystem: FileSystem, directory: string): string[] {
  const present = new Set(fileSystem.listSync(directory));
  return NAMES.filter((name) => present.has(name));
}

/** These file systems may compress, so zeros would take no space. */
function noise(seed: number): Uint8Array {
  const random = new SeededRandom(seed);
  const words = new Uint32Array(FILE_BYTES / Uint32Array.BYTES_PER_ELEMENT);
  for (let at = 0; at < words.length; at += 1) words[at] = random.below(2 ** 32);
  return new Uint8Array(words.buffer);
}
