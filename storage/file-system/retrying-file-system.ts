/**
 * Wraps a file system, and repeats a call that finds no space once a reserve has freed some.
 *
 * Invariant: a failed sync is never repeated, because the kernel may have dropped the pages. That
 * includes a write whose error has the operation "sync" (file-system.ts).
 */
import { FileSystemError, isOutOfSpace } from "../errors.ts";
import type { Done, File, FileSystem, OpenOptions } from "./file-system.ts";

/**
 * - "durable": an overwrite in the log or the hard state.
 * - "required": a failure would end the node or its start.
 * - "start": the same, for a file of the engine, which may also have the space for later starts.
 * - "optional": the caller can try again later, as for a snapshot or the next segment.
 */
export type SpaceNeed = "durable" | "required" | "start" | "optional";

export interface SpaceSource {
  /** How much `free` can give to optional writes. */
  readonly spareBytes: number;
  /** How often space was freed. */
  readonly freeings: number;
  /** Frees some space at once. Returns false if there is none for this need. */
  free(cause: Error, need: SpaceNeed): boolean;
  /** For a durable write. Calls `done` when another try may succeed, or with the final error. */
  freeOrWait(cause: FileSystemError, done: Done): void;
  /** A sync has found no space. */
  syncFailed(): void;
}

export function retryingFileSystem(inner: FileSystem, space: SpaceSource): FileSystem {
  const retries = new Retries(space);
  return {
    listSync: (directory) => inner.listSync(directory),
    unlinkSync: (path) => inner.unlinkSync(path),
    syncDirectorySync: (directory) => inner.syncDirectorySync(directory),
    unlink: (path, done) => inner.unlink(path, done),
    syncDirectory: (directory, done) => inner.syncDirectory(directory, done),
    makeDirectorySync: (path) => retries.runSync("required", () => inner.makeDirectorySync(path)),
    renameSync: (from, to) => retries.runSync("required", () => inner.renameSync(from, to)),
    rename: (from, to, done) => retries.run("required", done, (end) => inner.rename(from, to, end)),
    freeBytes(directory, done) {
      inner.freeBytes(directory, (bytes) => done(Math.max(0, bytes + space.spareBytes)));
    },
    openSync(path, options) {
      const file = retries.runSync("required", () => inner.openSync(path, options));
      return retryingFile(file, options, retries);
    },
    open(path, options, done) {
      const failed: Done = (error) => done(error, undefined);
      retries.run("optional", failed, (ended) => {
        inner.open(path, options, (error, file) => {
          if (file === undefined) ended(error);
          else done(undefined, retryingFile(file, options, retries));
        });
      });
    },
  };
}

function retryingFile(file: File, { durable = false }: OpenOptions, retries: Retries): File {
  return {
    path: file.path,
    writeSync: (bytes, at) =>
      retries.runSync(durable ? "durable" : "required", () => file.writeSync(bytes, at)),
    write: (bytes, at, done) =>
      retries.run(durable ? "durable" : "optional", done, (ended) => file.write(bytes, at, ended)),
    syncSync: () => retries.runSync("required", () => file.syncSync()),
    sync: (done) => retries.run("optional", done, (ended) => file.sync(ended)),
    readSync: (into, position) => file.readSync(into, position),
    closeSync: () => file.closeSync(),
    sizeSync: () => file.sizeSync(),
    read: (into, position, done) => file.read(into, position, done),
    close: (done) => file.close(done),
  };
}

class Retries {
  readonly #space: SpaceSource;

  constructor(space: SpaceSource) {
    this.#space = space;
  }

  runSync<Result>(need: SpaceNeed, call: () => Result): Result {
    try {
      return call();
    } catch (error) {
      if (!this.#mayRepeat(error) || !this.#space.free(error, need)) throw error;
      return this.runSync(need, call);
    }
  }

  run(need: SpaceNeed, done: Done, call: (ended: Done) => void): void {
    const space = this.#space;
    const { freeings } = space;
    call((error) => {
      if (error === undefined || !this.#mayRepeat(error)) {
        done(error);
        return;
      }
      const repeat: Done = (final) => (final ? done(final) : this.run(need, done, call));
      if (need === "durable") space.freeOrWait(error, repeat);
      // Calls that have failed together must not free a file each.
      else if (space.freeings > freeings || space.free(error, need)) repeat(undefined);
      else done(error);
    });
  }

  #mayRepeat(error: unknown): error is FileSystemError {
    if (!(error instanceof FileSystemError && isOutOfSpace(error))) return false;
    if (!error.operation.startsWith("sync")) return true;
    this.#space.syncFailed();
    return false;
  }
}
