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

const BTRFS = 0x9123683e;
const ZFS = 0x2fc12fc1;
const BCACHEFS = 0xca451a4e;

/** Whether overwriting a file in this directory needs free space; false if that is unknown. */
export function copiesOnWrite(
  directory: string,
  platform: NodeJS.Platform = process.platform,
  typeOf = (path: string): number => statfsSync(path).type,
): boolean {
  try {
    // macOS numbers its file systems as it loads them, and always starts from APFS.
    if (platform === "darwin") return typeOf(directory) === typeOf("/");
    return platform === "linux" && [BTRFS, ZFS, BCACHEFS].includes(typeOf(directory));
  } catch {
    // A node also runs where a sandbox or the file system refuses this call.
    return false;
  }
}
