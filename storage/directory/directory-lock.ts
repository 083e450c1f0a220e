/**
 * Allows one process per data directory, without a wait after `kill -9`.
 *
 * There are two locks, because each alone fails in some environment:
 * 1. On Linux, the guard: a socket that listens on an abstract address named after the directory's
 *    device and inode. The kernel releases it as soon as the owner ends, and keeps it while the
 *    owner is suspended. It works within a network namespace.
 * 2. A directory `lock` inside, whose modification time proper-lockfile updates every few seconds
 *    while its owner lives, with an owner file beside it. It works across namespaces and machines.
 *    An owner that is proven dead (`lock-owner.ts`) is replaced at once. If that cannot be checked
 *    from here, the lock is replaced once its time has not changed for `STALE_MS`.
 *
 * Invariant: different clocks never decide about a lock. proper-lockfile judges an existing lock by
 * its age, so it is only called once the lock is gone. So a clock that was wrong before a power
 * failure does not block a later start.
 *
 * The second lock is only touched while the guard is held, so two processes of one machine never
 * race for it. This file uses promises, because it runs once, before the order of events matters.
 */
import { closeSync, fstatSync, openSync, realpathSync, rmdirSync, rmSync, statSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import lockfile from "proper-lockfile";
import type { Clock } from "../../raft/index.ts";
import { DirectoryLockedError, errnoOf, isOutOfSpace, UnusableDirectoryError } from "../errors.ts";
import { NodeFileSystem } from "../file-system/node-file-system.ts";
import { dropStartReserve } from "../log/start-reserve.ts";
import { dropWriteReserve } from "../log/write-reserve.ts";
import {
  forgetOwner,
  judge,
  namespaceOf,
  type Owner,
  readOwner,
  thisProcess,
  writeOwner,
} from "./lock-owner.ts";

export interface DirectoryLockOptions {
  /** Created if it does not exist. */
  readonly directory: string;
  /** The name of this machine. An owner can only be checked on its own machine. */
  readonly host: string;
  readonly clock: Clock;
  /** The lock was lost, so the process must exit at once. */
  readonly onCompromised: (error: Error) => void;
  /** Called before each wait for a lock whose owner cannot be checked from here. */
  readonly onWait?:
    | ((wait: { readonly owner: string; readonly waitMs: number }) => void)
    | undefined;
}

export interface DirectoryLock {
  release(): Promise<void>;
}

/** After this time without an update, the owner of a lock counts as gone. */
export const STALE_MS = 10_000;
const TOUCH_EVERY_MS = 2_500;
const WATCH_EVERY_MS = 250;
const LOCK = "lock";
const OWNER = "lock-owner";

/**
 * Rejects with a `DirectoryLockedError`, or an `UnusableDirectoryError` that explains the reason.
 */
export async function lockDirectory(options: DirectoryLockOptions): Promise<DirectoryLock> {
  try {
    new NodeFileSystem().makeDirectorySync(options.directory);
    const directory = realpathSync(options.directory);
    const guard = await takeGuard(directory);
    try {
      const release = await takeLock(directory, guard, options);
      return {
        release: async () => {
          try {
            rmSync(join(directory, OWNER), { force: true });
            await release();
          } finally {
            await closeGuard(guard);
          }
        },
      };
    } catch (error) {
      await closeGuard(guard);
      throw error;
    }
  } catch (error) {
    const errno = errnoOf(error);
    if (error instanceof DirectoryLockedError || errno === undefined) throw error;
    throw new UnusableDirectoryError(options.directory, errno, error);
  }
}

interface Guard {
  /** The name of the guard for other processes, which includes the network namespace. */
  readonly name: string;
  readonly server: Server;
}

function takeGuard(directory: string): Promise<Guard | undefined> {
  if (process.platform !== "linux") return Promise.resolve(undefined);
  // While the directory is open, its inode number is not given to another, even if it is deleted.
  const descriptor = openSync(directory, "r");
  const { dev, ino } = fstatSync(descriptor);
  const name = `raft-kv:${dev}:${ino}`;
  const server = createServer((socket) => socket.destroy());
  server.once("close", () => closeSync(descriptor));
  return new Promise((resolve, reject) => {
    server.on("error", (error: NodeJS.ErrnoException) => {
      // A connection that could not be accepted does not affect the guard.
      if (server.listening) return;
      closeSync(descriptor);
      if (error.code === "EADDRINUSE") {
        reject(new DirectoryLockedError(`${directory} is in use by another process`));
      } else resolve(undefined);
    });
    server.listen({ path: `\0${name}`, exclusive: true }, () => {
      server.unref();
      resolve({ name: `${namespaceOf("net")} ${name}`, server });
    });
  });
}

function closeGuard(guard: Guard | undefined): Promise<void> {
  if (guard === undefined) return Promise.resolve();
  return new Promise((resolve) => guard.server.close(() => resolve()));
}

async function takeLock(
  directory: string,
  guard: Guard | undefined,
  options: DirectoryLockOptions,
): Promise<() => Promise<void>> {
  const path = join(directory, LOCK);
  const ownerPath = join(directory, OWNER);
  const self = thisProcess(options.host, guard?.name ?? "");
  let release = await makeLock(path, directory, options);
  while (release === undefined) {
    const owner = readOwner(ownerPath);
    const state = judge(owner, self);
    if (state === "alive") throw lockedBy(directory, owner);
    if (state === "unknown") {
      options.onWait?.({ owner: describe(owner), waitMs: STALE_MS });
      if (await moves(path, options.clock)) throw lockedBy(directory, owner);
    }
    // Another process may take the lock next, and must not be judged by this owner.
    forgetOwner(ownerPath);
    removeLock(path);
    release = await makeLock(path, directory, options);
  }
  writeOwner(ownerPath, self);
  return release;
}

function lockedBy(directory: string, owner: Owner | undefined): DirectoryLockedError {
  return new DirectoryLockedError(`${directory} is in use by ${describe(owner)}`);
}

function describe(owner: Owner | undefined): string {
  return owner === undefined ? "an unknown owner" : `process ${owner.pid} on ${owner.host}`;
}

/** Returns undefined if there is a lock, whoever left it. */
async function makeLock(
  path: string,
  directory: string,
  options: DirectoryLockOptions,
): Promise<(() => Promise<void>) | undefined> {
  if (positionOf(path) !== undefined) return undefined;
  const { onCompromised } = options;
  const settings = { lockfilePath: path, realpath: false, stale: STALE_MS, update: TOUCH_EVERY_MS };
  try {
    return await lockfile.lock(directory, { ...settings, onCompromised });
  } catch (error) {
    if (Object(error).code === "ELOCKED") return undefined;
    // A directory takes a block, which a start on a full disk needs first.
    if (isOutOfSpace(error) && dropReserve(directory)) {
      return await makeLock(path, directory, options);
    }
    throw error;
  }
}

function dropReserve(directory: string): boolean {
  const fileSystem = new NodeFileSystem();
  return dropWriteReserve(fileSystem, directory) || dropStartReserve(fileSystem, directory);
}

function removeLock(path: string): void {
  try {
    rmdirSync(path);
  } catch (error) {
    if (errnoOf(error) !== "ENOENT") throw error;
  }
}

/** Whether the owner updates the lock, or another process takes it, before it counts as stale. */
async function moves(path: string, clock: Clock): Promise<boolean> {
  const first = positionOf(path);
  const deadline = clock.now() + STALE_MS;
  while (first !== undefined && clock.now() < deadline) {
    await new Promise<void>((resolve) => void clock.after(WATCH_EVERY_MS, resolve));
    const position = positionOf(path);
    if (position === undefined) return false;
    if (position !== first) return true;
  }
  return false;
}

/** Returns undefined if the lock is gone. */
function positionOf(path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? undefined : `${stats.ino} ${stats.mtimeMs}`;
}
