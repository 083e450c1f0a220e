/**
 * The files of the write reserve. Removing one frees space only if it owns its blocks, but a copy
 * of the directory may share them, and no call tells whether it does. So each process writes all
 * files again. It also keeps the last ones open without a name, where no later copy finds them.
 */
import { randomFillSync } from "node:crypto";
import { assert } from "../../raft/index.ts";
import { FileSystemError, isOutOfSpace } from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { makeReserveFile } from "./start-reserve.ts";

export const FILE_BYTES = 1024 * 1024;
const NAMES = Array.from({ length: 22 }, (_, at) => `write-reserve-${at + 1}`);
/** Enough for the largest batch. Each takes a descriptor, and is gone before the next start. */
const UNLINKED = NAMES.slice(-6);

export class ReserveFiles {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  /** The value is the open file, if it is unlinked. */
  readonly #present = new Map<string, File | undefined>();
  /** The present files that this process has written. */
  readonly #written = new Set<string>();
  /** The files share this buffer, since an idle node would not collect one for each. */
  #buffer: Buffer | undefined;

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    for (const name of fileSystem.listSync(directory)) {
      if (NAMES.includes(name)) this.#present.set(name, undefined);
    }
  }

  get count(): number {
    return this.#present.size;
  }

  get isComplete(): boolean {
    return this.#written.size === NAMES.length;
  }

  /** Whether a file of an earlier process is left, whose blocks a copy may share. */
  get mayBeShared(): boolean {
    return this.#written.size < this.#present.size;
  }

  /**
   * Writes a file that an earlier process has left, or else a missing one. The room may not suffice
   * for all, so the old files are written in the order in which they are dropped.
   */
  writeNext(done: (isWritten: boolean) => void): void {
    const unwritten = NAMES.filter((each) => !this.#written.has(each));
    const name = unwritten.findLast((each) => this.#present.has(each)) ?? unwritten[0];
    assert(name !== undefined, "a complete reserve is not written");
    const written = (file: File | undefined): void => {
      this.#present.set(name, file);
      this.#written.add(name);
      if (this.isComplete) this.#buffer = undefined;
      done(true);
    };
    const path = this.#pathOf(name);
    this.#buffer ??= Buffer.allocUnsafeSlow(FILE_BYTES);
    // A file system may compress, so zeros would take no space.
    makeReserveFile(this.#fileSystem, path, randomFillSync(this.#buffer), (error) => {
      if (error !== undefined) done(false);
      else if (UNLINKED.includes(name)) this.#unlinkOpen(path, written);
      else written(undefined);
    });
  }

  /** After a failure, the file keeps its name, and still reserves its space. */
  #unlinkOpen(path: string, done: (file: File | undefined) => void): void {
    this.#fileSystem.open(path, { access: "read" }, (_error, file) => {
      if (file === undefined) done(undefined);
      else {
        this.#fileSystem.unlink(path, (error) => {
          if (error === undefined) done(file);
          else file.close(() => done(undefined));
        });
      }
    });
  }

  /** Frees the space of one file. Returns false if none is left, or none can be removed. */
  drop(): boolean {
    const name = NAMES.findLast((each) => this.#present.has(each));
    return name !== undefined && this.#drop(name);
  }

  dropUnlinked(): void {
    for (const [name, file] of this.#present) if (file !== undefined) this.#drop(name);
  }

  #drop(name: string): boolean {
    const file = this.#present.get(name);
    try {
      if (file === undefined) this.#fileSystem.unlinkSync(this.#pathOf(name));
      else file.closeSync();
    } catch (error) {
      if (!(error instanceof FileSystemError)) throw error;
      // An operator who looks for space may have removed the file. A failed close still closes.
      if (file === undefined && error.errno !== "ENOENT") return false;
    }
    this.#written.delete(name);
    return this.#present.delete(name);
  }

  /**
   * Tries whether an overwrite fails for lack of space. Only a full disk gives an answer. A start
   * writes the last named file again first, so that file is the least likely to share its blocks.
   */
  isOverwriteRefused(): boolean {
    const name = NAMES.findLast((each) => this.#present.has(each) && !this.#present.get(each));
    if (name === undefined) return false;
    try {
      const file = this.#fileSystem.openSync(this.#pathOf(name), { access: "write" });
      try {
        file.writeSync(randomFillSync(Buffer.allocUnsafeSlow(FILE_BYTES)), 0);
      } finally {
        file.closeSync();
      }
      return false;
    } catch (error) {
      if (!(error instanceof FileSystemError)) throw error;
      return isOutOfSpace(error);
    }
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}
