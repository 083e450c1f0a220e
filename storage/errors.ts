/**
 * The errors between this process and its disk. Each class has a literal `code`; callers use it,
 * never the message. Broken invariants are a separate class, InvariantError.
 */
import { constants } from "node:os";
import type { Identity } from "./contract.ts";

/** The operating system refused an operation. `errno` is the name of the reason, such as ENOSPC. */
export class FileSystemError extends Error {
  override readonly name = "FileSystemError";
  readonly code = "file-system";
  readonly operation: string;
  readonly path: string;
  readonly errno: string;

  constructor(operation: string, path: string, errno: string, cause?: unknown) {
    super(`${operation} ${path}: ${errno}`, { cause });
    this.operation = operation;
    this.path = path;
    this.errno = errno;
  }
}

/**
 * Durable bytes have changed. The error has the file and the offset. Such bytes are never cut off.
 */
export class CorruptionError extends Error {
  override readonly name = "CorruptionError";
  readonly code = "corruption";
  readonly file: string;
  readonly offset: number;
  readonly reason: string;

  constructor(file: string, offset: number, reason: string) {
    super(`${file} is damaged at byte ${offset}: ${reason}`);
    this.file = file;
    this.offset = offset;
    this.reason = reason;
  }
}

/** The writer of a file could not finish it, and has said why. No byte is wrong. */
export class BrokenOffError extends CorruptionError {
  constructor(file: string, offset: number, cause: string) {
    super(file, offset, `its writer broke off: ${cause}`);
    this.message = `${file} is incomplete, because ${this.reason}`;
  }
}

/** A newer version of this program, or another program, wrote the data. */
export class UnsupportedFormatError extends Error {
  override readonly name = "UnsupportedFormatError";
  readonly code = "unsupported-format";
  readonly what: string;
  readonly found: number;

  constructor(what: string, found: number) {
    super(`${what} ${found} is unknown to this version: upgrade before starting this node`);
    this.what = what;
    this.found = found;
  }
}

/** Bytes cannot be decoded. The cause is not known yet. */
export class MalformedError extends Error {
  override readonly name = "MalformedError";
  readonly code = "malformed";
}

/**
 * The chunks of a snapshot throw this if the state machine could not keep the state for so long.
 */
export class StateGivenUpError extends Error {
  override readonly name = "StateGivenUpError";
  readonly code = "state-given-up";
}

/** The data directory belongs to another cluster, or to another node of this one. */
export class ForeignDirectoryError extends Error {
  override readonly name = "ForeignDirectoryError";
  readonly code = "foreign-directory";
  readonly found: Identity;
  readonly isOfOtherCluster: boolean;

  constructor(directory: string, found: Identity, expected: Omit<Identity, "incarnation">) {
    // The text after the id in the settings was generated when the cluster was founded.
    const isOfOtherCluster = !`${found.clusterId}-`.startsWith(`${expected.clusterId}-`);
    const owner = isOfOtherCluster
      ? `another cluster (${found.clusterId}, not ${expected.clusterId})`
      : `node ${found.nodeId}, not to node ${expected.nodeId}`;
    super(`${directory} belongs to ${owner}`);
    this.found = found;
    this.isOfOtherCluster = isOfOtherCluster;
  }
}

/** A backup can only be restored into an empty directory. */
export class DirectoryInUseError extends Error {
  override readonly name = "DirectoryInUseError";
  readonly code = "directory-in-use";

  constructor(directory: string) {
    super(`${directory} holds data already, and a restore replaces none`);
  }
}

/** A restore was interrupted, so the directory contains no usable state. */
export class UnfinishedRestoreError extends Error {
  override readonly name = "UnfinishedRestoreError";
  readonly code = "unfinished-restore";

  constructor(directory: string) {
    super(`a restore into ${directory} was cut short: start again with --restore`);
  }
}

/** Another node, or this node before its disk was wiped, wrote the file. */
export class IdentityMismatchError extends Error {
  override readonly name = "IdentityMismatchError";
  readonly code = "identity-mismatch";
}

/** Term and vote are lost. A node that does not know its promises must not vote again. */
export class HardStateLostError extends Error {
  override readonly name = "HardStateLostError";
  readonly code = "hard-state-lost";
  readonly file: string;
  readonly offset: number;

  constructor(file: string, offset: number, reason: string) {
    super(
      `${file} is damaged at byte ${offset}: ${reason}. This node may have voted and cannot ` +
        "know it: never vote again under this identity. Remove the member and let a fresh one join.",
    );
    this.file = file;
    this.offset = offset;
  }
}

/** A write or sync of promised data failed, so the process must end. */
export class StorageFailedError extends Error {
  override readonly name = "StorageFailedError";
  readonly code = "storage-failed";

  constructor(what: string, cause: Error) {
    super(`storage failed in ${what}: ${cause.message}`, { cause });
  }
}

/** Another running process uses the data directory. */
export class DirectoryLockedError extends Error {
  override readonly name = "DirectoryLockedError";
  readonly code = "directory-locked";
}

/** This process has lost the lock of its data directory, or cannot confirm it. */
export class LockLostError extends Error {
  override readonly name = "LockLostError";
  readonly code = "ECOMPROMISED";

  constructor(directory: string, cause?: unknown) {
    const reason = cause === undefined ? "" : ` (${String(cause)})`;
    super(`the lock of ${directory} is lost; another process may use it now${reason}`, { cause });
  }
}

/** The path cannot be a data directory. The message explains why. */
export class UnusableDirectoryError extends Error {
  override readonly name = "UnusableDirectoryError";
  readonly code = "unusable-directory";
  readonly errno: string;

  constructor(directory: string, errno: string, cause?: unknown) {
    super(`${directory} cannot hold a node's data: ${whyUnusable(errno)} (${errno})`, { cause });
    this.errno = errno;
  }
}

function whyUnusable(errno: string): string {
  switch (errno) {
    case "EACCES":
    case "EPERM":
      return `user ${process.getuid?.() ?? "?"}, whom this process runs as, may not write there`;
    case "EROFS":
      return "its file system is read-only";
    case "EEXIST":
    case "ENOTDIR":
      return "it is a file, or lies below one";
    case "ENOENT":
      return "its file system takes no files, as /proc does";
    case "ENOSPC":
      return "its disk is full";
    case "EDQUOT":
      return "its disk quota is used up";
    default:
      return "the operating system refuses";
  }
}

/** Returns the operating system's name of an error, such as ENOENT; undefined for other errors. */
export function errnoOf(error: unknown): string | undefined {
  if (error instanceof FileSystemError) return error.errno;
  const { code, errno }: { readonly code?: unknown; readonly errno?: unknown } = Object(error);
  // Node.js has no name for this error, and its code differs between calls and versions.
  if (errno === -constants.errno.EDQUOT) return "EDQUOT";
  return errno !== undefined && typeof code === "string" ? code : undefined;
}

export function isOutOfSpace(error: unknown): boolean {
  const errno = errnoOf(error);
  return errno === "ENOSPC" || errno === "EDQUOT";
}

/** After these errors it helps to wait for space or descriptors; no promised data is affected. */
export function isAllocationFailure(error: Error): boolean {
  if (!(error instanceof FileSystemError)) return false;
  switch (error.errno) {
    case "ENOSPC":
    case "EDQUOT":
    case "EFBIG":
    case "EMFILE":
    case "ENFILE":
    case "ENOMEM":
      return true;
    default:
      return false;
  }
}
