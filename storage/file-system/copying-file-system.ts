/**
 * Wraps a file system that copies on write, where even an overwrite can fail for lack of space.
 * The writes that a node cannot do without are then repeated: durable ones, and those of a start.
 *
 * Invariant: a failed sync is never repeated, because the kernel may have dropped the pages. With
 * O_DSYNC, an error would not tell which half has failed. So here a durable write is a plain write,
 * which claims the space, followed by one sync.
 */
import { type FileSystemError, isOutOfSpace } from "../errors.ts";
import type { Done, File, FileSystem, OpenOptions } from "./file-system.ts";

export interface SpaceSource {
  /** Frees some space at once. Returns false if there is none left to free. */
  freeSync(cause: Error): boolean;
  /** Calls `done` when another try may succeed, or with an error if the write must fail. */
  free(cause: FileSystemError, done: Done): void;
}

export function copyingFileSystem(inner: FileSystem, space: SpaceSource): FileSystem {
  return {
    makeDirectorySync: (path) => inner.makeDirectorySync(path),
    listSync: (directory) => inner.listSync(directory),
    renameSync: (from, to) => inner.renameSync(from, to),
    unlinkSync: (path) => inner.unlinkSync(path),
    syncDirectorySync: (directory) => inner.syncDirectorySync(directory),
    rename: (from, to, done) => inner.rename(from, to, done),
    unlink: (path, done) => inner.unlink(path, done),
    syncDirectory: (directory, done) => inner.syncDirectory(directory, done),
    freeBytes: (directory, done) => inner.freeBytes(directory, done),
    openSync: (path, options) =>
      copyingFile(inner.openSync(path, { access: options.access }), options, space),
    open(path, options, done) {
      inner.open(path, { access: options.access }, (error, file) => {
        done(error, file && copyingFile(file, options, space));
      });
    },
  };
}

function copyingFile(file: File, { durable = false }: OpenOptions, space: SpaceSource): File {
  const writeSync: File["writeSync"] = (bytes, position) => {
    try {
      file.writeSync(bytes, position);
    } catch (error) {
      if (!(error instanceof Error && isOutOfSpace(error) && space.freeSync(error))) throw error;
      writeSync(bytes, position);
      return;
    }
    if (durable) file.syncSync();
  };
  const writeDurably: File["write"] = (bytes, position, done) => {
    const repeat: Done = (failure) => {
      if (failure === undefined) writeDurably(bytes, position, done);
      else done(failure);
    };
    file.write(bytes, position, (error) => {
      if (error === undefined) file.sync(done);
      else if (isOutOfSpace(error)) space.free(error, repeat);
      else done(error);
    });
  };
  return {
    path: file.path,
    writeSync,
    write: durable ? writeDurably : (bytes, position, done) => file.write(bytes, position, done),
    readSync: (into, position) => file.readSync(into, position),
    syncSync: () => file.syncSync(),
    closeSync: () => file.closeSync(),
    sizeSync: () => file.sizeSync(),
    read: (into, position, done) => file.read(into, position, done),
    sync: (done) => file.sync(done),
    close: (done) => file.close(done),
  };
}
