/**
 * Allows one process per data directory, without a wait after `kill -9`.
 *
 * There are two kinds of lock, because each alone fails in some environment:
 * 1. Sockets and flock, by which the kernel tells that an owner on this machine exists, however
 *    long it is frozen (`lock-sockets.ts`, `lock-flock.ts`). Such an owner is never replaced.
 * 2. A directory `lock` inside, whose modification time proper-lockfile updates every few seconds
 *    while its owner lives, with an owner file beside it. It also works across machines.
 *    An owner that is proven dead (`lock-owner.ts`) is replaced at once. If that cannot be checked
 *    from here, the lock is replaced once its time has not changed for `STALE_MS`. So an owner that
 *    has stalled must confirm its lock (`lock-tenure.ts`).
 *
 * Invariant: different clocks never decide about a lock. proper-lockfile judges an existing lock by
 * its age, so it is only called once the lock is gone. So a clock that was wrong before a power
 * failure does not block a later start.
 *
 * Of two processes that race for the lock, only one gets the flock. A socket file is made last, so
 * that it never takes the room that the lock needs, and each process then looks for other
 * listeners. This file uses promises, because it runs once, before the order of events matters.
 */
import { realpathSync, rmdirSync, statSync } from "node:fs";
import { join } from "node:path";
import lockfile from "proper-lockfile";
import type { Clock } from "../../raft/index.ts";
import { DirectoryLockedError, errnoOf, isOutOfSpace, UnusableDirectoryError } from "../errors.ts";
import type { LockCheck } from "../file-system/locked-file-system.ts";
import { NodeFileSystem } from "../file-system/node-file-system.ts";
import { ReserveFiles } from "../log/reserve-files.ts";
import {
  forgetOwner,
  hasEnded,
  isKnownToLive,
  isLocal,
  judge,
  type Owner,
  readOwner,
  thisProcess,
  writeOwner,
} from "./lock-owner.ts";
import { LockSockets } from "./lock-sockets.ts";
import { LockTenure, STALE_MS, type TenureOptions } from "./lock-tenure.ts";

/** The directory is created if it does not exist. */
export interface DirectoryLockOptions extends TenureOptions {
  /** The name of this machine. An owner can only be checked on its own machine. */
  readonly host: string;
  /** Called before each wait for a lock whose owner cannot be checked from here. */
  readonly onWait?:
    | ((wait: { readonly owner: string; readonly waitMs: number }) => void)
    | undefined;
  /** There is neither flock nor a socket file, so another container can replace a stalled owner. */
  readonly onNoSocket?: ((errno: string) => void) | undefined;
}

export interface DirectoryLock {
  /** It is cheap enough to ask at each write. */
  readonly check: LockCheck;
  release(): Promise<void>;
}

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
    const sockets = new LockSockets(directory);
    try {
      return await takeLock(sockets, { ...options, directory });
    } catch (error) {
      await sockets.close();
      throw error;
    }
  } catch (error) {
    const errno = errnoOf(error);
    if (error instanceof DirectoryLockedError || errno === undefined) throw error;
    throw new UnusableDirectoryError(options.directory, errno, error);
  }
}

async function takeLock(
  sockets: LockSockets,
  options: DirectoryLockOptions,
): Promise<DirectoryLock> {
  const { directory } = options;
  const self = thisProcess(options.host, await sockets.takeGuard());
  let made: MadeLock | undefined;
  while (made === undefined) {
    await clearLock(self, sockets, options);
    made = await makeLock(sockets, options);
  }
  const { tenure, unlock } = made;
  try {
    const ownerPath = join(directory, OWNER);
    const owner = { ...self, hasFlock: sockets.flock.isHeld };
    let isWritten = writeOwner(ownerPath, owner);
    // The start's own reserve is too small to spare a file for the owner.
    if (!isWritten && reserveOf(directory).drop("write")) isWritten = writeOwner(ownerPath, owner);
    tenure.begin();
    await sockets.removeLeftFiles();
    const errno = owner.hasFlock && isWritten ? undefined : await sockets.openFile();
    if (errno !== undefined) options.onNoSocket?.(errno);
    if (await sockets.findsListener()) throw lockedBy(directory, undefined);
  } catch (error) {
    await unlock();
    throw error;
  }
  const release = async (): Promise<void> => {
    try {
      // A process that waits for the lock must find no listener once the lock is gone.
      await sockets.withdraw();
      await unlock();
    } finally {
      await sockets.close();
    }
  };
  let released: Promise<void> | undefined;
  return { check: tenure, release: () => (released ??= release()) };
}

/** Removes the lock of an owner that is gone, unless another process is quicker. */
async function clearLock(
  self: Owner,
  sockets: LockSockets,
  { directory, clock, onWait }: DirectoryLockOptions,
): Promise<void> {
  const path = join(directory, LOCK);
  const ownerPath = join(directory, OWNER);
  const position = positionOf(path);
  let owner = readOwner(ownerPath);
  const state = position === undefined ? "dead" : judge(owner, self);
  if (state === "alive" || isKnownToLive(owner, self)) throw lockedBy(directory, owner);
  if (state === "unknown") {
    onWait?.({ owner: describe(owner), waitMs: STALE_MS });
    if (await moves(path, clock)) throw lockedBy(directory, owner);
  }
  // The kernel is asked after the wait, during which an owner that was stopping has ended.
  if (await sockets.findsListener()) throw lockedBy(directory, owner);
  const flock = sockets.flock.take();
  // The winner of two simultaneous starts may have written its name only during the wait.
  owner = readOwner(ownerPath) ?? owner;
  // A flock that no living owner claims is another program's, as in `flock DIRECTORY raft-kv …`.
  if (flock === "busy" && owner?.hasFlock && !hasEnded(owner, self)) {
    const holder = `${describe(owner)}, or another program holds its flock`;
    throw new DirectoryLockedError(`${directory} is in use by ${holder}`);
  }
  if (position === undefined || positionOf(path) !== position) return;
  if (flock === "unavailable" && state === "unknown" && owner?.hasFlock && isLocal(owner, self)) {
    const doubt = `${directory} may be in use by ${describe(owner)}: only the program flock can tell`;
    throw new DirectoryLockedError(`${doubt}. If that process has ended, remove ${path}`);
  }
  // Another process may take the lock next, and must not be judged by this owner.
  forgetOwner(ownerPath);
  removeLock(path);
}

function lockedBy(directory: string, owner: Owner | undefined): DirectoryLockedError {
  return new DirectoryLockedError(`${directory} is in use by ${describe(owner)}`);
}

function describe(owner: Owner | undefined): string {
  return owner === undefined ? "an unknown owner" : `process ${owner.pid} on ${owner.host}`;
}

interface MadeLock {
  readonly tenure: LockTenure;
  readonly unlock: () => Promise<void>;
}

/** Returns undefined if there is a lock, whoever left it. */
async function makeLock(
  sockets: LockSockets,
  options: DirectoryLockOptions,
): Promise<MadeLock | undefined> {
  const { directory } = options;
  const path = join(directory, LOCK);
  if (positionOf(path) !== undefined) return undefined;
  const tenure = new LockTenure(join(directory, OWNER), options);
  try {
    const unlock = await lockfile.lock(directory, {
      lockfilePath: path,
      realpath: false,
      stale: STALE_MS,
      update: TOUCH_EVERY_MS,
      fs: tenure.callsOfLockfile(() => sockets.removeFile()),
      onCompromised: (error) => tenure.lose(error),
    });
    return { tenure, unlock };
  } catch (error) {
    if (Object(error).code === "ELOCKED") return undefined;
    // A directory takes a block and an inode, which a start on a full disk needs first.
    if (!isOutOfSpace(error) || !reserveOf(directory).drop("start")) throw error;
    return await makeLock(sockets, options);
  }
}

function reserveOf(directory: string): ReserveFiles {
  return new ReserveFiles(new NodeFileSystem(), directory);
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
