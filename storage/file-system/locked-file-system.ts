/**
 * Wraps a file system for the owner of a directory, who may lose its lock while it stalls.
 *
 * Invariant: no change begins without the lock, and none succeeds unless the lock is still held
 * afterwards. So nothing is acknowledged that a successor may have missed. Reading and closing
 * always work, so that a node can stop.
 */
import { FileSystemError } from "../errors.ts";
import type { Done, File, FileSystem } from "./file-system.ts";

/** Tells whether the directory is still this process's. A loss is also reported to its owner. */
export interface LockCheck {
  /** Whether the lock is known to be held without asking a file server. */
  isCertain(): boolean;
  /** Calls `done` at once, unless a file server must be asked. */
  confirm(done: (isHeld: boolean) => void): void;
  /** Only for a caller that blocks on the disk anyway. */
  confirmSync(): boolean;
}

export function lockedFileSystem(inner: FileSystem, lock: LockCheck): FileSystem {
  const fence = new Fence(lock);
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
      if (options.access === "create" && !lock.confirmSync()) throw lost(path);
      return lockedFile(inner.openSync(path, options), fence);
    },
    open(path, options, done) {
      const open = (): void =>
        inner.open(path, options, (error, file) => done(error, file && lockedFile(file, fence)));
      if (options.access !== "create") open();
      else fence.run(path, (error) => done(error, undefined), open);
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
  readonly #lock: LockCheck;

  constructor(lock: LockCheck) {
    this.#lock = lock;
  }

  runSync(path: string, change: () => void): void {
    if (!this.#lock.confirmSync()) throw lost(path);
    change();
    if (!this.#lock.confirmSync()) throw lost(path);
  }

  run(path: string, done: Done, change: (ended: Done) => void): void {
    const ended: Done = (error) =>
      this.#lock.confirm((isHeld) => done(isHeld ? error : lost(path)));
    this.#lock.confirm((isHeld) => (isHeld ? change(ended) : process.nextTick(done, lost(path))));
  }
}

function lost(path: string): FileSystemError {
  return new FileSystemError("change", path, "ENOLCK");
}
