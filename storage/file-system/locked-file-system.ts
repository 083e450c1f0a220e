/**
 * Wraps a file system for the owner of a directory, who may lose its lock while it stalls.
 *
 * Invariant: no change begins without the lock, and none succeeds unless the lock is still held
 * afterwards. So nothing is acknowledged that a successor may have missed. Reading and closing
 * always work, so that a node can stop.
 */
import { FileSystemError } from "../errors.ts";
import type { Done, File, FileSystem } from "./file-system.ts";

export function lockedFileSystem(inner: FileSystem, confirm: () => boolean): FileSystem {
  const fence = new Fence(confirm);
  return {
    listSync: (directory) => inner.listSync(directory),
    freeBytes: (directory, done) => inner.freeBytes(directory, done),
    makeDirectorySync: (path) => fence.runSync(path, () => inner.makeDirectorySync(path)),
    renameSync: (from, to) => fence.runSync(from, () => inner.renameSync(from, to)),
    unlinkSync: (path) => fence.runSync(path, () => inner.unlinkSync(path)),
    syncDirectorySync: (path) => fence.runSync(path, () => inner.syncDirectorySync(path)),
    rename: (from, to, done) => fence.run(from, done, (ended) => inner.rename(from, to, ended)),
    unlink: (path, done) => fence.run(path, done, (ended) => inner.unlink(path, ended)),
    syncDirectory: (path, done) => fence.run(path, done, (end) => inner.syncDirectory(path, end)),
    openSync(path, options) {
      if (options.access === "create" && !confirm()) throw lost(path);
      return lockedFile(inner.openSync(path, options), fence);
    },
    open(path, options, done) {
      if (options.access === "create" && !confirm()) process.nextTick(done, lost(path), undefined);
      else inner.open(path, options, (error, file) => done(error, file && lockedFile(file, fence)));
    },
  };
}

function lockedFile(file: File, fence: Fence): File {
  const { path } = file;
  return {
    path,
    writeSync: (bytes, position) => fence.runSync(path, () => file.writeSync(bytes, position)),
    syncSync: () => fence.runSync(path, () => file.syncSync()),
    write: (bytes, at, done) => fence.run(path, done, (ended) => file.write(bytes, at, ended)),
    sync: (done) => fence.run(path, done, (ended) => file.sync(ended)),
    readSync: (into, position) => file.readSync(into, position),
    closeSync: () => file.closeSync(),
    sizeSync: () => file.sizeSync(),
    read: (into, position, done) => file.read(into, position, done),
    close: (done) => file.close(done),
  };
}

class Fence {
  readonly #confirm: () => boolean;

  constructor(confirm: () => boolean) {
    this.#confirm = confirm;
  }

  runSync(path: string, change: () => void): void {
    if (!this.#confirm()) throw lost(path);
    change();
    if (!this.#confirm()) throw lost(path);
  }

  run(path: string, done: Done, change: (ended: Done) => void): void {
    if (this.#confirm()) change((error) => done(this.#confirm() ? error : lost(path)));
    else process.nextTick(done, lost(path));
  }
}

function lost(path: string): FileSystemError {
  return new FileSystemError("change", path, "ENOLCK");
}
