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

/**
 * Whether the file system can neither copy on write nor share blocks. A type can prove only that,
 * not the opposite, so every other type counts as unknown.
 */
export function overwritesInPlace(directory: string): boolean {
  try {
    return process.platform === "linux" && [EXT4, TMPFS].includes(statfsSync(directory).type);
  } catch {
    // A node also runs where a sandbox or the file system refuses this call.
    return false;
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
