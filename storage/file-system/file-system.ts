/**
 * The interface between the storage and a disk. Types only.
 *
 * There are synchronous calls (named `...Sync`) for starts and tools, which throw, and calls with
 * callbacks for serving. There are no promises, because a simulator must control the order in which
 * calls complete. Every failure is a FileSystemError.
 *
 * An implementation guarantees:
 * - A write is complete or fails; short writes are continued internally.
 * - On a handle opened `durable`, a completed write survives a power failure. On others only `sync`
 *   guarantees that, for everything written before it was called.
 * - A write that finds no space may be repeated, unless its error has the operation "sync". Then
 *   this write or an earlier one was lost on its way from the cache to the disk.
 * - Creating, renaming and removing a file is durable only after `syncDirectory`.
 * - A callback is never called before its call has returned.
 * - Files are created with mode 0600, directories with 0700. A symbolic link is refused, not
 *   followed.
 *
 * The caller guarantees (checked by FileUse) that it closes a file once, when no call of it is in
 * progress, and does not use it afterwards.
 */
import type { FileSystemError } from "../errors.ts";

export type Done = (error: FileSystemError | undefined) => void;

export interface OpenOptions {
  /** `create` makes a new file and refuses to open an existing one. */
  readonly access: "read" | "write" | "create";
  /** Every write is durable when it completes (O_DSYNC). */
  readonly durable?: boolean;
}

export interface File {
  readonly path: string;

  readSync(into: Uint8Array, position: number): number;
  writeSync(bytes: Uint8Array, position: number): void;
  syncSync(): void;
  closeSync(): void;
  sizeSync(): number;

  /** `bytesRead` is less than requested only at the end of the file. */
  read(
    into: Uint8Array,
    position: number,
    done: (error: FileSystemError | undefined, bytesRead: number) => void,
  ): void;
  /** The bytes belong to the file system until `done`. */
  write(bytes: Uint8Array, position: number, done: Done): void;
  sync(done: Done): void;
  close(done: Done): void;
}

export interface FileSystem {
  /** Creates the directory and its missing parents, durably. Does nothing if it exists. */
  makeDirectorySync(path: string): void;
  /** Returns the names in a directory, in no particular order. */
  listSync(directory: string): readonly string[];
  openSync(path: string, options: OpenOptions): File;
  renameSync(from: string, to: string): void;
  unlinkSync(path: string): void;
  syncDirectorySync(directory: string): void;

  open(
    path: string,
    options: OpenOptions,
    done: (error: FileSystemError | undefined, file: File | undefined) => void,
  ): void;
  rename(from: string, to: string, done: Done): void;
  unlink(path: string, done: Done): void;
  syncDirectory(directory: string, done: Done): void;
  /**
   * Returns how much files in a directory can still grow; infinite if that is unknown, and negative
   * once the blocks that are kept for root are being used.
   */
  freeBytes(directory: string, done: (bytes: number) => void): void;
}

/**
 * Reads a whole file that is expected to be small. `scratch` provides memory that is used again.
 */
export function readFileSync(
  fileSystem: FileSystem,
  path: string,
  scratch: (byteLength: number) => Buffer = Buffer.allocUnsafeSlow,
): Buffer {
  const file = fileSystem.openSync(path, { access: "read" });
  try {
    const bytes = scratch(file.sizeSync());
    const bytesRead = file.readSync(bytes, 0);
    return bytes.subarray(0, bytesRead);
  } finally {
    file.closeSync();
  }
}

/**
 * Creates `name` completely or not at all: writes another file, syncs it, renames it, and syncs the
 * directory.
 */
export function replaceFileSync(
  fileSystem: FileSystem,
  directory: string,
  name: string,
  bytes: Uint8Array,
): void {
  const path = `${directory}/${name}`;
  const file = fileSystem.openSync(`${path}.tmp`, { access: "create" });
  try {
    file.writeSync(bytes, 0);
    file.syncSync();
  } finally {
    file.closeSync();
  }
  fileSystem.renameSync(`${path}.tmp`, path);
  fileSystem.syncDirectorySync(directory);
}
