/**
 * Decides how much of the log is kept after a snapshot. A start reads all of it, so it should be
 * short. But a connected follower, or one that is receiving a snapshot, must find the next entries.
 * Otherwise it needs another snapshot as soon as this one is installed, and under load this never
 * ends.
 */
import type { LogIndex } from "../../../raft/index.ts";

/** The size of the tail that is always kept for slow followers. */
export const TAIL_BYTES = 16 * 1024 * 1024;

export interface RetentionInput {
  readonly snapshotIndex: LogIndex;
  /** The number of entries that are kept for slow followers. */
  readonly tailEntries: number;
  /** The first entry that a connected follower still needs. */
  readonly neededFrom: LogIndex;
  /** Returns the first entry of the newest segments whose total size is at most `bytes`. */
  readonly firstWithin: (bytes: number) => LogIndex;
  readonly heldBytesMax: number;
}

export interface Retention {
  readonly from: LogIndex;
  /** Whether more than the tail is kept, because a follower needs it. */
  readonly isHeld: boolean;
  /** Whether a follower needs more than the limit allows, so that it gets a snapshot. */
  readonly isCutShort: boolean;
}

export function retention(input: RetentionInput): Retention {
  const { snapshotIndex, tailEntries, neededFrom, firstWithin, heldBytesMax } = input;
  const next = snapshotIndex + 1;
  const tailFrom = Math.min(next, Math.max(1, next - tailEntries, firstWithin(TAIL_BYTES)));
  if (neededFrom >= tailFrom) return { from: tailFrom, isHeld: false, isCutShort: false };
  const limit = Math.min(tailFrom, firstWithin(heldBytesMax));
  const from = Math.max(1, neededFrom, limit);
  return { from, isHeld: from < tailFrom, isCutShort: neededFrom < limit };
}
