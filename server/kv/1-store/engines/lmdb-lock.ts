/**
 * Keeps the lock file of LMDB off a file system that copies on write. Even a read changes that file
 * through a memory mapping, which ends the process with SIGBUS once such a disk is full.
 *
 * The lock of the data directory keeps other processes out, so the file needs no lasting name.
 */
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { copiesOnWrite } from "../../../../storage/index.ts";

/** Calls `open`, which must map the file `lock` before it returns. */
export function withLockInMemory<Opened>(
  lock: string,
  lockBytes: number,
  open: () => Opened,
): Opened {
  mkdirSync(dirname(lock), { recursive: true });
  if (process.platform !== "linux" || !copiesOnWrite(dirname(lock))) return open();
  const inMemory = `/dev/shm/raft-kv-${randomUUID()}`;
  rmSync(lock, { force: true });
  try {
    writeFileSync(inMemory, Buffer.alloc(lockBytes), { flag: "wx", mode: 0o600 });
  } catch (error) {
    if (Object(error).syscall === "write") rmSync(inMemory);
    // Without shared memory, the engine still works for as long as the disk has space.
    return open();
  }
  try {
    symlinkSync(inMemory, lock);
    return open();
  } finally {
    for (const path of [lock, inMemory]) rmSync(path, { force: true });
  }
}
