/** Interprets what `statfs` says about a file system. */
import { type StatsFs, statfsSync } from "node:fs";

export interface DiskSpace {
  readonly freeBytes: number;
  readonly bytes: number;
}

type BlockCounts = Pick<StatsFs, "bavail" | "blocks" | "bsize"> & { readonly frsize?: number };

/**
 * Blocks are counted in units of `frsize`, which older versions of Node.js do not report. `bsize`
 * is the same on most file systems, but can be 256 times as much on virtiofs.
 */
export function spaceOf({ bavail, blocks, bsize, frsize }: BlockCounts): DiskSpace {
  const blockBytes = frsize || bsize;
  return { freeBytes: bavail * blockBytes, bytes: blocks * blockBytes };
}

const EXT4 = 0xef53;
const TMPFS = 0x01021994;
const XFS = 0x58465342;
/** NFS, FUSE with virtiofs, SMB 1 and 2, Ceph, 9P and Lustre. */
const FILE_SERVERS: readonly unknown[] = [
  0x6969, 0x65735546, 0xff534d42, 0xfe534d42, 0x00c36400, 0x01021997, 0x0bd00bd0,
];

/** When an overwrite can need space. A type can only rule that out, so most are "unknown". */
export type Copying = "never" | "after-reflink" | "unknown";

export function copyingOf(directory: string): Copying {
  const type = typeOf(directory);
  if (type === EXT4 || type === TMPFS) return "never";
  return type === XFS ? "after-reflink" : "unknown";
}

/** Whether even a read of a file that was just read can wait for a server. */
export function isOnFileServer(directory: string): boolean {
  return FILE_SERVERS.includes(typeOf(directory));
}

function typeOf(directory: string): number | undefined {
  try {
    return process.platform === "linux" ? statfsSync(directory).type : undefined;
  } catch {
    // A node also runs where a sandbox or the file system refuses this call.
    return undefined;
  }
}

/**
 * Follows the free space of one file system below zero. A node that runs as root could otherwise
 * count its write reserve again and again, and use up the blocks that are kept for root.
 */
export class FreeSpace {
  #keptBlocks: number | undefined;

  bytesOf(counts: BlockCounts & Pick<StatsFs, "bfree">): number {
    const { bavail, bfree } = counts;
    if (bavail > 0 || this.#keptBlocks === undefined) this.#keptBlocks = bfree - bavail;
    return spaceOf({ ...counts, bavail: Math.min(bavail, bfree - this.#keptBlocks) }).freeBytes;
  }
}
