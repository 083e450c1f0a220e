/**
 * A file system over a simulated disk. Subclasses decide which calls fail or end the process, and
 * when the end of each is told.
 */
import { basename, dirname } from "node:path";
import { FileSystemError } from "../errors.ts";
import type { Done, File, FileSystem, OpenOptions } from "../file-system/file-system.ts";
import { FileUse } from "../file-system/file-use.ts";
import { type DiskDirectory, DiskFile } from "./simulated-disk.ts";

export interface Write {
  readonly path: string;
  readonly file: DiskFile;
  readonly bytes: Uint8Array;
  readonly position: number;
  readonly isDurable: boolean;
}

export abstract class DiskFileSystem implements FileSystem {
  // What a subclass decides. A FileSystemError is the result of a call, all else ends the process.
  abstract makeDirectorySync(path: string): void;
  abstract directory(path: string): DiskDirectory;
  abstract changeNames(
    call: "create" | "rename" | "unlink",
    path: string,
    change: () => void,
  ): void;
  abstract writeFile(write: Write): void;
  /** Before a file, or the names of a directory, become durable. */
  abstract beforeSync(path: string, file: DiskFile | undefined): void;
  abstract namesSynced(directory: DiskDirectory): void;
  /** Makes a call durable by `settle`, and tells its caller, when the disk is done. */
  abstract end(isChange: boolean, settle: (() => void) | undefined, tell: () => void): void;
  abstract freeBytes(path: string, done: (bytes: number) => void): void;
  /** True for an error after which nobody is left to be told. */
  abstract isDeath(error: unknown): boolean;

  /** Called when a handle of the file is opened, with 1, and when it is closed, with -1. */
  countHandles(_file: DiskFile, _change: 1 | -1): void {}

  listSync(directory: string): readonly string[] {
    return [...this.directory(directory).names.keys()];
  }

  openSync(path: string, { access, durable }: OpenOptions): File {
    const file = access === "create" ? this.#create(path) : this.#find("open", path);
    this.countHandles(file, 1);
    return new OpenFile(this, path, file, durable === true);
  }

  renameSync(from: string, to: string): void {
    this.changeNames("rename", from, () => {
      this.#find("rename", from);
      const names = { from: basename(from), to: basename(to) };
      this.directory(dirname(from)).apply({ kind: "rename", ...names });
    });
  }

  unlinkSync(path: string): void {
    this.changeNames("unlink", path, () => {
      this.#find("unlink", path);
      this.directory(dirname(path)).apply({ kind: "unlink", name: basename(path) });
    });
  }

  syncDirectorySync(path: string): void {
    this.beforeSync(path, undefined);
    this.namesSynced(this.directory(path));
  }

  open(
    path: string,
    options: OpenOptions,
    done: (error: FileSystemError | undefined, file: File | undefined) => void,
  ): void {
    later(this, options.access === "create", () => this.openSync(path, options), done);
  }

  rename(from: string, to: string, done: Done): void {
    later(this, true, () => this.renameSync(from, to), done);
  }

  unlink(path: string, done: Done): void {
    later(this, true, () => this.unlinkSync(path), done);
  }

  syncDirectory(path: string, done: Done): void {
    const directory = this.directory(path);
    const begin = (): void => this.beforeSync(path, undefined);
    later(this, true, begin, done, () => this.namesSynced(directory));
  }

  #create(path: string): DiskFile {
    const file = new DiskFile();
    const name = basename(path);
    this.changeNames("create", path, () => {
      const directory = this.directory(dirname(path));
      if (directory.names.has(name)) throw new FileSystemError("open", path, "EEXIST");
      directory.apply({ kind: "create", name, file });
    });
    return file;
  }

  #find(operation: string, path: string): DiskFile {
    const file = this.directory(dirname(path)).names.get(basename(path));
    if (file === undefined) throw new FileSystemError(operation, path, "ENOENT");
    return file;
  }
}

class OpenFile implements File {
  readonly path: string;
  readonly #system: DiskFileSystem;
  readonly #file: DiskFile;
  readonly #isDurable: boolean;
  readonly #use: FileUse;

  constructor(system: DiskFileSystem, path: string, file: DiskFile, isDurable: boolean) {
    this.#system = system;
    this.path = path;
    this.#file = file;
    this.#isDurable = isDurable;
    this.#use = new FileUse(path);
  }

  readSync(into: Uint8Array, position: number): number {
    this.#use.check();
    const { current } = this.#file;
    if (this.#file.isUnreadable(position, into.length)) {
      throw new FileSystemError("read", this.path, "EIO");
    }
    const bytes = current.subarray(position, position + into.length);
    into.set(bytes);
    return bytes.length;
  }

  writeSync(bytes: Uint8Array, position: number): void {
    this.#use.check();
    this.#write(bytes, position);
    if (this.#isDurable) this.#file.flushRange(position, bytes.length);
  }

  syncSync(): void {
    this.#use.check();
    this.#system.beforeSync(this.path, this.#file);
    this.#file.flush();
  }

  closeSync(): void {
    this.#use.close();
    this.#system.countHandles(this.#file, -1);
  }

  sizeSync(): number {
    this.#use.check();
    return this.#file.current.length;
  }

  read(
    into: Uint8Array,
    position: number,
    done: (error: FileSystemError | undefined, bytesRead: number) => void,
  ): void {
    const tell = this.#use.begin(done);
    const read = (): number => this.readSync(into, position);
    later(this.#system, false, read, (error, bytesRead) => tell(error, bytesRead ?? 0));
  }

  /** Visible at once, durable (if ever) only when its end is told. */
  write(bytes: Uint8Array, position: number, done: Done): void {
    const settle = (): void => this.#file.flushRange(position, bytes.length);
    const write = (): void => this.#write(bytes, position);
    later(this.#system, true, write, this.#use.begin(done), this.#isDurable ? settle : undefined);
  }

  sync(done: Done): void {
    const begin = (): void => this.#system.beforeSync(this.path, this.#file);
    const size = this.#file.current.length;
    const settle = (): void => this.#file.flushRange(0, size);
    later(this.#system, true, begin, this.#use.begin(done), settle);
  }

  close(done: Done): void {
    this.closeSync();
    later(this.#system, false, () => {}, done);
  }

  #write(bytes: Uint8Array, position: number): void {
    const path = this.path;
    const file = this.#file;
    const isDurable = this.#isDurable;
    this.#system.writeFile({ path, file, bytes, position, isDurable });
  }
}

/** Does the work now. What a disk refuses is told later, like everything else. */
function later<Value>(
  system: DiskFileSystem,
  isChange: boolean,
  work: () => Value,
  tell: (error: FileSystemError | undefined, value: Value | undefined) => void,
  settle?: () => void,
): void {
  try {
    const value = work();
    system.end(isChange, settle, () => tell(undefined, value));
  } catch (error) {
    if (system.isDeath(error)) return;
    if (!(error instanceof FileSystemError)) throw error;
    system.end(isChange, undefined, () => tell(error, undefined));
  }
}
