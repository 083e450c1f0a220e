/**
 * A simulated file system for tests. It loses unflushed data, interrupts writes, fails calls on
 * request, and lets its owner decide about the order of all completions.
 *
 * Calls are numbered from 1, without reads: `crashAt` and `failAt` select one of them.
 */
import { basename, dirname } from "node:path";
import type { SeededRandom } from "../../raft/index.ts";
import { FileSystemError } from "../errors.ts";
import { DiskFileSystem, type Write } from "./disk-file-system.ts";
import { type CrashKeeps, DiskDirectory, DiskFile } from "./simulated-disk.ts";

/** Ends a run at the crash. */
export class SimulatedCrash extends Error {
  override readonly name = "SimulatedCrash";
}

export interface FaultPlan {
  /** The machine crashes during this call, whose data may or may not reach the disk. */
  readonly crashAt?: number;
  /** This call fails with `errno`, once. */
  readonly failAt?: number;
  readonly errno?: string;
  /** The failing write writes half of its bytes first. */
  readonly shortWrite?: boolean;
  /** Called for each completion that is due. By default they wait for `run`. */
  readonly schedule?: (deliver: () => void) => void;
}

export class SimulatedFileSystem extends DiskFileSystem {
  /** Every written byte takes room. */
  copiesOnWrite = false;
  /** A file gives its room back once it has neither a name nor a handle. */
  returnsRoom = false;
  readonly #handles = new Map<DiskFile, number>();
  readonly #shared = new Set<DiskFile>();
  readonly #directories: Map<string, DiskDirectory>;
  readonly #plan: FaultPlan;
  /** By how many bytes files may still grow. */
  #roomBytes = Number.MAX_SAFE_INTEGER;
  readonly #due: (() => void)[] = [];
  readonly #trace: string[] = [];
  #calls = 0;
  #crashed = false;
  #faultsFired = 0;

  constructor(plan: FaultPlan = {}, directories = new Map<string, DiskDirectory>()) {
    super();
    this.#plan = plan;
    this.#directories = directories;
  }

  /** The number of calls so far, without reads. */
  get calls(): number {
    return this.#calls;
  }

  get hasCrashed(): boolean {
    return this.#crashed;
  }

  get faultsFired(): number {
    return this.#faultsFired;
  }

  /** One line for each call. */
  get trace(): readonly string[] {
    return this.#trace;
  }

  get completionsDue(): number {
    return this.#due.length;
  }

  /** Delivers the due completion at `position`. */
  deliver(position = 0): void {
    const [next] = this.#due.splice(position, 1);
    next?.();
  }

  /** Delivers completions until none is due. */
  run(): void {
    while (this.#due.length > 0 && !this.#crashed) this.deliver();
  }

  /** Returns the disk for the next process. This object cannot be used any more. */
  restart(keeps: CrashKeeps, random: SeededRandom, plan: FaultPlan = {}): SimulatedFileSystem {
    this.#crashed = true;
    const after = new Map<string, DiskDirectory>();
    for (const [path, directory] of this.#directories)
      after.set(path, directory.crash(keeps, random));
    return new SimulatedFileSystem(plan, after);
  }

  /** The number of open files that have no name. Needs `returnsRoom`. */
  get unlinkedCount(): number {
    const named = this.#namedFiles();
    return [...this.#handles].filter(([file, count]) => count > 0 && !named.includes(file)).length;
  }

  /** Limits the total growth of files. Overwrites count only with `copiesOnWrite`. */
  limitRoom(bytes: number): void {
    this.#roomBytes = bytes;
  }

  /** As after a copy by reflinks, overwrites of today's files take room, and removals give none. */
  shareBlocks(): void {
    for (const file of this.#namedFiles()) this.#shared.add(file);
  }

  /** Flips one bit, both on the disk and in the cache. */
  flipBit(path: string, bit: number): void {
    this.#find(path).flipBit(bit);
  }

  /** Makes reads of this range fail with EIO, even after it was written again. */
  breakReads(path: string, from: number, length: number): void {
    this.#find(path).brokenRanges.push({ from, to: from + length });
  }

  /** Returns the bytes of a file as a read would. */
  bytesOf(path: string): Buffer {
    return Buffer.from(this.#find(path).current);
  }

  /** Creates a durable file. */
  plant(path: string, bytes: Uint8Array): void {
    const file = new DiskFile();
    file.write(bytes, 0);
    file.flush();
    this.#directory(dirname(path)).apply({ kind: "create", name: basename(path), file });
    this.#directory(dirname(path)).flush();
  }

  #alive(): void {
    if (this.#crashed) throw new SimulatedCrash("this machine is down");
  }

  /**
   * Counts a call, which crashes or fails if it was selected. `partly` is the partial effect of
   * such a call.
   */
  #call(operation: string, path: string, partly?: (dies: boolean) => void): void {
    this.#alive();
    this.#calls += 1;
    this.#trace.push(`${this.#calls} ${operation} ${basename(path)}`);
    const { crashAt, failAt, errno } = this.#plan;
    if (this.#calls === crashAt) {
      partly?.(true);
      this.#crashed = true;
      throw new SimulatedCrash(`crashed at call ${this.#calls}: ${operation} ${path}`);
    }
    if (this.#calls !== failAt) return;
    this.#faultsFired += 1;
    partly?.(false);
    throw new FileSystemError(operation, path, errno ?? "EIO");
  }

  #directory(path: string): DiskDirectory {
    const directory = this.#directories.get(path);
    if (directory === undefined) throw new FileSystemError("find", path, "ENOENT");
    return directory;
  }

  #find(path: string): DiskFile {
    const file = this.#directory(dirname(path)).names.get(basename(path));
    if (file === undefined) throw new FileSystemError("find", path, "ENOENT");
    return file;
  }

  override makeDirectorySync(path: string): void {
    this.#call("mkdir", path);
    if (!this.#directories.has(path)) this.#directories.set(path, new DiskDirectory());
  }

  override directory(path: string): DiskDirectory {
    this.#alive();
    return this.#directory(path);
  }

  override changeNames(call: string, path: string, change: () => void): void {
    this.#call(call, path);
    const before = this.returnsRoom ? this.#namedFiles() : [];
    change();
    this.#returnRoom(before);
  }

  override countHandles(file: DiskFile, change: 1 | -1): void {
    if (!this.returnsRoom) return;
    this.#handles.set(file, (this.#handles.get(file) ?? 0) + change);
    this.#returnRoom([file]);
  }

  #returnRoom(files: readonly DiskFile[]): void {
    for (const file of files) {
      const isUsed = (this.#handles.get(file) ?? 0) > 0 || this.#namedFiles().includes(file);
      if (!isUsed && !this.#shared.has(file)) this.#roomBytes += file.current.length;
    }
  }

  #namedFiles(): readonly DiskFile[] {
    return [...this.#directories.values()].flatMap(({ names }) => [...names.values()]);
  }

  override writeFile({ path, file, bytes, position }: Write): void {
    this.#call("write", path, (dies) => {
      const half = bytes.subarray(0, Math.floor(bytes.length / 2));
      if (dies) file.write(bytes, position);
      else if (this.#plan.shortWrite === true) file.write(half, position);
    });
    const added = Math.max(0, position + bytes.length - file.current.length);
    const grows = this.copiesOnWrite || this.#shared.has(file) ? bytes.length : added;
    if (grows > this.#roomBytes) throw new FileSystemError("write", path, "ENOSPC");
    this.#roomBytes -= grows;
    file.write(bytes, position);
  }

  /** A dying machine may have flushed any part; a failed flush drops what was dirty. */
  override beforeSync(path: string, file: DiskFile | undefined): void {
    this.#call(file === undefined ? "sync directory" : "sync", path, (dies) => {
      if (!dies) file?.forgetUnflushed();
    });
  }

  override namesSynced(directory: DiskDirectory): void {
    directory.flush();
  }

  override end(_isChange: boolean, settle: (() => void) | undefined, tell: () => void): void {
    if (this.#crashed) return;
    const deliver = (): void => {
      if (this.#crashed) return;
      settle?.();
      tell();
    };
    if (this.#plan.schedule === undefined) this.#due.push(deliver);
    else this.#plan.schedule(deliver);
  }

  override freeBytes(_path: string, done: (bytes: number) => void): void {
    this.end(false, undefined, () => done(this.#roomBytes));
  }

  /** A crash is never told. */
  override isDeath(error: unknown): boolean {
    return error instanceof SimulatedCrash;
  }
}
