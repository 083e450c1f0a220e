/**
 * Finds the directory for the cache of compiled code. Whoever can write there can run code as this
 * user, so the directory and all its ancestors must be closed to other users.
 */
import { existsSync, lstatSync, mkdirSync, realpathSync, type Stats } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join } from "node:path";

const WRITABLE_BY_OTHERS = 0o022;
/** In such a directory, as in /tmp, only the owner of an entry can replace the entry. */
const STICKY = 0o1000;
const ROOT_USER = 0;

/** Returns the user's directory for caches, by the XDG Base Directory Specification. */
export function cacheHome(environment: NodeJS.ProcessEnv): string {
  const named = environment["XDG_CACHE_HOME"] ?? "";
  return isAbsolute(named) ? named : join(homedir(), ".cache");
}

/** Whether only this user, and root, can change the file. */
export function isPrivate({ uid, mode }: Stats, user: number): boolean {
  return uid === user && (mode & WRITABLE_BY_OTHERS) === 0;
}

/**
 * Returns the path of `raft-kv` in `home`, without symbolic links, and creates both if they are
 * missing. Throws if the place is not safe, before it creates anything there.
 */
export function privateDirectory(home: string, user: number): string {
  const parent = existsSync(home) ? safeAncestor(home, user) : created(home, user);
  const directory = join(parent, "raft-kv");
  createIfMissing(directory);
  const stats = lstatSync(directory);
  if (stats.isDirectory() && isPrivate(stats, user)) return directory;
  throw new Error(`${directory} is a link, or another user can write to it`);
}

function created(home: string, user: number): string {
  const path = join(safeAncestor(dirname(home), user), basename(home));
  createIfMissing(path);
  // Below a sticky directory, another user may have been first.
  return safeAncestor(path, user);
}

/** A recursive `mkdirSync` would never return below /proc. */
function createIfMissing(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (!existsSync(path)) throw error;
  }
}

/** Returns the real path of a directory in which no other user can replace this user's files. */
function safeAncestor(path: string, user: number): string {
  const real = realpathSync(path);
  for (let each = real; ; each = dirname(each)) {
    const { uid, mode } = lstatSync(each);
    const isOpen = (mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0;
    if (isOpen || (uid !== user && uid !== ROOT_USER)) {
      throw new Error(`another user can write to ${each}`);
    }
    if (each === dirname(each)) return real;
  }
}
