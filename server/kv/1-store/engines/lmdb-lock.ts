/**
 * Keeps the lock file of LMDB off the disk. Even a read changes that file through a memory mapping,
 * which ends the process with SIGBUS if an overwrite needs space and finds none.
 *
 * LMDB puts its lock beside the path that it is given, so it gets a link in shared memory. The lock
 * of the data directory keeps other processes out, so neither needs a lasting name.
 */
import { appendFileSync, mkdtempSync, rmSync, statSync, symlinkSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { errnoOf } from "../../../../storage/index.ts";

/** The size that LMDB gives its lock file on Linux. */
const LOCK_BYTES = 8_272;

/** Calls `open` with a path of the file. It must open the file and the lock before it returns. */
export function withLockInMemory<Opened>(file: string, open: (path: string) => Opened): Opened {
  let folder: string | undefined;
  let path = file;
  try {
    if (process.platform === "linux") {
      folder = mkdtempSync("/dev/shm/raft-kv-");
      const link = join(folder, basename(file));
      symlinkSync(resolve(file), link);
      // This throws on a mount that follows no links. The file itself may not exist yet.
      statSync(link, { throwIfNoEntry: false });
      allocateLock(link);
      path = link;
    }
  } catch (error) {
    // Without shared memory, the engine still works for as long as the disk has space.
    if (errnoOf(error) === undefined) throw error;
  }
  try {
    allocateLock(path);
    return open(path);
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true });
  }
}

/** LMDB would map a lock file without blocks, which crashes the process on a full disk. */
function allocateLock(file: string): void {
  const lock = `${file}-lock`;
  const bytes = statSync(lock, { throwIfNoEntry: false })?.size ?? 0;
  if (bytes < LOCK_BYTES) appendFileSync(lock, Buffer.alloc(LOCK_BYTES - bytes));
}
