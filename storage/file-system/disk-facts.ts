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

/** When an overwrite can need space. A type can only rule that out, so most are "unknown". */
export type Copying = "never" | "after-reflink" | "unknown";

export function copyingOf(directory: string): Copying {
  try {
    const type = process.platform === "linux" ? statfsSync(directory).type : undefined;
    if (type === EXT4 || type === TMPFS) return "never";
    return type === XFS ? "after-reflink" : "unknown";
  } catch {
    // A node also runs where a sandbox or the file system refuses this call.
    return "unknown";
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
