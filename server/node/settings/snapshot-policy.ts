/** Derives from a node's settings when it takes snapshots, and how much log it keeps. */
import { DEFAULT_RAFT_CONFIG } from "../../../raft/index.ts";
import { MEMORY_BYTES, scaled } from "../../platform/memory.ts";
import type { SnapshotPolicy } from "../../replica/options.ts";
import { floorShareFor } from "../memory-share.ts";

const MIB = 1024 * 1024;
export const SNAPSHOT_EVERY_BYTES = 64 * MIB;
/** A start reads these entries into memory. With 512 MiB of memory, it is the usual size. */
const EVERY_LARGE_BYTES = scaled(4 * SNAPSHOT_EVERY_BYTES);
/** Only repeated starts leave more small segments than this. */
const SMALL_SEGMENTS_MAX = 32;
/** The log that is held for followers that catch up, beyond its usual tail. */
const HELD_BYTES_MAX = 256 * MIB;
/** A smaller snapshot reaches a member within moments. */
const LARGE_SNAPSHOT_BYTES = 8 * MIB;
/** Below 1 GiB of memory, a follower that lags gets its entries from the disk sooner. */
const TAIL_BYTES_MAX = MEMORY_BYTES / 64;

interface SnapshotOptions {
  readonly snapshotEveryEntries: number;
  readonly snapshotEveryBytes: number;
  readonly logTailEntries: number;
  readonly stateBytesMax?: number | undefined;
}

export function snapshotPolicyOf(options: SnapshotOptions): SnapshotPolicy {
  const isDefault = options.snapshotEveryBytes === SNAPSHOT_EVERY_BYTES;
  const tailBytes = DEFAULT_RAFT_CONFIG.tailBytesMax * floorShareFor(options.stateBytesMax);
  return {
    everyEntries: options.snapshotEveryEntries,
    everyBytes: options.snapshotEveryBytes,
    everyLargeBytes: isDefault ? EVERY_LARGE_BYTES : undefined,
    smallSegmentsMax: SMALL_SEGMENTS_MAX,
    retainedEntries: options.logTailEntries,
    heldBytesMax: HELD_BYTES_MAX,
    largeSnapshotBytes: LARGE_SNAPSHOT_BYTES,
    // A start reads the log after the snapshot into memory.
    replayedBytesMax: MEMORY_BYTES / 8,
    memoryBytesMax: Math.min(tailBytes, TAIL_BYTES_MAX),
  };
}
