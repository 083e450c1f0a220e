/**
 * The disk of one simulated node. It outlives processes, and loses unflushed data in a crash. Calls
 * take virtual time. The disk can be slow, hang, be full or fail, and a process can die during any
 * call. Storage's own model of a disk decides which unflushed sectors and names survive a crash
 * (storage/testing/simulated-disk.ts).
 *
 * Invariant: nothing is durable before its completion is due.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { type FileSystem, FileSystemError } from "../../../../storage/index.ts";
import { type CrashKeeps, DiskDirectory } from "../../../../storage/testing/simulated-disk.ts";
import { between } from "./chance.ts";
import { MountedDrive } from "./mounted-drive.ts";
import type { Scheduler } from "./scheduler.ts";
import type { SimulatedClock } from "./simulated-clock.ts";

/** The data directory of every simulated node. */
export const DIRECTORY = "/data";

export type FailingCall = "write" | "sync";

/** The numbers of files and names that a crash has changed. */
export interface CrashLoss {
  readonly files: number;
  readonly names: number;
}

export class Drive {
  latencyMsMax: number;
  /** Replaces the latency of the calls that make data durable. */
  slowFlushes: { readonly flushMsMin: number; readonly flushMsMax: number } | undefined;
  /** No call completes before this time. */
  hungUntilMs = 0;
  /** Whether files can neither be created nor grow. */
  isFull = false;
  /** Whether the drive reports much free space unless it is full. Otherwise that is unknown. */
  isAmple = false;
  /** The data that survives if the process dies during a call. */
  deathKeeps: CrashKeeps = "everything";
  /** The number of calls that were refused for lack of space. */
  refusals = 0;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  /** The number of calls until the process dies during one; 0 if it does not. */
  #callsToDeath = 0;
  #isDying = false;
  /** The kind of the next call that fails with EIO. */
  #failing: FailingCall | undefined;
  /** Whether a call has failed with EIO since the process started. */
  #hasFailed = false;
  #directories = new Map<string, DiskDirectory>();
  #copy: Map<string, DiskDirectory> | undefined;
  #unflushedNames = new Map<DiskDirectory, number>();
  readonly #changes = new WeakMap<SimulatedClock, number>();

  constructor(scheduler: Scheduler, random: SeededRandom, latencyMsMax: number) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.latencyMsMax = latencyMsMax;
  }

  /** Returns the file system for one process. */
  mount(clock: SimulatedClock): FileSystem {
    return new MountedDrive(this, clock);
  }

  /** Applies a crash, and leaves what the next process will find. */
  crash(keeps: CrashKeeps): CrashLoss {
    const before = this.#directories;
    let names = 0;
    let files = 0;
    this.#directories = new Map();
    for (const [path, directory] of before) {
      const after = directory.crash(keeps, this.#random);
      this.#directories.set(path, after);
      if (keeps === "everything") continue;
      names += this.#unflushedNames.get(directory) ?? 0;
      for (const [name, file] of directory.names) {
        const left = after.names.get(name);
        if (file.unflushed.size > 0 && left?.current.equals(file.current) !== true) files += 1;
      }
    }
    this.#unflushedNames = new Map();
    this.dieAfter(0, "everything");
    this.fail(undefined);
    this.#isDying = false;
    this.#hasFailed = false;
    return { files, names };
  }

  /** Makes the process die during the `calls`th call from now. */
  dieAfter(calls: number, keeps: CrashKeeps): void {
    this.#callsToDeath = calls;
    this.deathKeeps = keeps;
  }

  /** Whether the process was ended by `dieAfter`. */
  get hasKilled(): boolean {
    return this.#isDying;
  }

  /** Makes the next call of this kind fail with EIO. Undefined cancels that. */
  fail(call: FailingCall | undefined): void {
    this.#failing = call;
  }

  /** Whether a disk error is a valid reason for the process to end. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Returns whether this call must fail. */
  failsNow(call: FailingCall): boolean {
    if (this.#failing !== call) return false;
    this.#failing = undefined;
    this.#hasFailed = true;
    return true;
  }

  /** Counts a call that changes the disk. Returns whether the process dies during the call. */
  diesNow(): boolean {
    if (this.#callsToDeath === 0) return false;
    this.#callsToDeath -= 1;
    this.#isDying = this.#callsToDeath === 0;
    return this.#isDying;
  }

  /**
   * Completes a call. `settle` makes its data durable when the disk is done, and `tell` informs the
   * process when it handles the event.
   */
  complete(clock: SimulatedClock, settle: (() => void) | undefined, tell: () => void): void {
    const slow = settle === undefined ? undefined : this.slowFlushes;
    const { flushMsMin = 0.02, flushMsMax = this.latencyMsMax } = slow ?? {};
    const latencyMs = between(this.#random, flushMsMin, flushMsMax);
    const atMs = Math.max(clock.virtualMs, this.hungUntilMs) + latencyMs;
    this.#scheduler.at(atMs, () => {
      // The disk began to hang during this call.
      if (this.hungUntilMs > this.#scheduler.nowMs) {
        this.complete(clock, settle, tell);
        return;
      }
      settle?.();
      clock.deliver(tell);
    });
  }

  /**
   * Completes a call that changes the disk. A process must wait for these before it releases the
   * disk.
   */
  change(clock: SimulatedClock, settle: (() => void) | undefined, tell: () => void): void {
    this.#changes.set(clock, this.changesUnderWay(clock) + 1);
    this.complete(clock, settle, () => {
      this.#changes.set(clock, this.changesUnderWay(clock) - 1);
      tell();
    });
  }

  /** Returns the number of changes whose completion the process has not seen yet. */
  changesUnderWay(clock: SimulatedClock): number {
    return this.#changes.get(clock) ?? 0;
  }

  refuseSpace(operation: string, path: string): never {
    this.refusals += 1;
    throw new FileSystemError(operation, path, "ENOSPC");
  }

  /** Saves a copy of the disk for `undoDamage`. */
  keepCopy(): void {
    this.#copy = copyOf(this.#directories, this.#random);
  }

  undoDamage(): void {
    if (this.#copy !== undefined) this.#directories = copyOf(this.#copy, this.#random);
  }

  makeDirectory(path: string): void {
    if (!this.#directories.has(path)) this.#directories.set(path, new DiskDirectory());
  }

  hasDirectory(path: string): boolean {
    return this.#directories.has(path);
  }

  directory(path: string): DiskDirectory {
    const directory = this.#directories.get(path);
    if (directory === undefined) throw new FileSystemError("find", path, "ENOENT");
    return directory;
  }

  nameChanged(directory: DiskDirectory): void {
    this.#unflushedNames.set(directory, (this.#unflushedNames.get(directory) ?? 0) + 1);
  }

  namesFlushed(directory: DiskDirectory): void {
    directory.flush();
    this.#unflushedNames.delete(directory);
  }
}

/** This takes no random numbers, since the copy keeps everything. */
function copyOf(
  directories: ReadonlyMap<string, DiskDirectory>,
  random: SeededRandom,
): Map<string, DiskDirectory> {
  return new Map([...directories].map(([path, held]) => [path, held.crash("everything", random)]));
}
