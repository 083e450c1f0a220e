/**
 * A drive as one process sees it. Calls take time, may fail, and may end the process. It must not
 * be used after its process has ended.
 */
import { basename, dirname } from "node:path";
import { FileSystemError } from "../../../../storage/index.ts";
import { DiskFileSystem, type Write } from "../../../../storage/testing/disk-file-system.ts";
import type { DiskDirectory, DiskFile } from "../../../../storage/testing/simulated-disk.ts";
import { promised } from "../checks/violation.ts";
import type { Drive } from "./drive.ts";
import type { SimulatedClock } from "./simulated-clock.ts";

const AMPLE_BYTES = 1e12;

/** Ends the process that made the call. */
export class ProcessDied extends Error {
  override readonly name = "ProcessDied";
}

export class MountedDrive extends DiskFileSystem {
  readonly #drive: Drive;
  readonly #clock: SimulatedClock;

  constructor(drive: Drive, clock: SimulatedClock) {
    super();
    this.#drive = drive;
    this.#clock = clock;
  }

  override makeDirectorySync(path: string): void {
    this.#drive.makeDirectory(path);
  }

  override directory(path: string): DiskDirectory {
    return this.#drive.directory(path);
  }

  override changeNames(
    call: "create" | "rename" | "unlink",
    path: string,
    change: () => void,
  ): void {
    if (call === "create" && this.#drive.isFull) this.#drive.refuseSpace(call, path);
    change();
    this.#drive.nameChanged(this.#drive.directory(dirname(path)));
    this.#mayDie(call, path);
  }

  /** If the process dies here, any part of the write may remain. */
  override writeFile({ path, file, bytes, position, isDurable }: Write): void {
    const grows = position + bytes.length > file.current.length;
    if (grows && this.#drive.isFull) this.#drive.refuseSpace("write", path);
    const fails = this.#drive.failsNow("write");
    file.write(fails ? bytes.subarray(0, bytes.length / 2) : bytes, position);
    this.#mayDie("write", path);
    if (!fails) return;
    if (isDurable) file.forgetUnflushed();
    throw new FileSystemError("write", path, "EIO");
  }

  /** The kernel reports a failed flush only once, and then marks the pages as clean. */
  override beforeSync(path: string, file: DiskFile | undefined): void {
    this.#mayDie(file === undefined ? "sync directory" : "sync", path);
    if (file === undefined) return;
    promised("early-promise", !file.hasForgotten, () => `${path} is synced once more`);
    if (!this.#drive.failsNow("sync")) return;
    file.forgetUnflushed();
    throw new FileSystemError("sync", path, "EIO");
  }

  override namesSynced(directory: DiskDirectory): void {
    this.#drive.namesFlushed(directory);
  }

  override end(isChange: boolean, settle: (() => void) | undefined, tell: () => void): void {
    if (isChange) this.#drive.change(this.#clock, settle, tell);
    else this.#drive.complete(this.#clock, settle, tell);
  }

  override freeBytes(_path: string, done: (bytes: number) => void): void {
    const { isFull, isAmple } = this.#drive;
    const bytes = isFull ? 0 : isAmple ? AMPLE_BYTES : Number.POSITIVE_INFINITY;
    this.#clock.soon(() => done(bytes));
  }

  /** Always false, because the simulated node handles the end of the process. */
  override isDeath(): boolean {
    return false;
  }

  #mayDie(operation: string, path: string): void {
    if (this.#drive.diesNow()) throw new ProcessDied(`in ${operation} ${basename(path)}`);
  }
}
