/**
 * Decides how much of the log is kept before a snapshot. A start reads all of it, so it should be
 * short. But a member that is behind must find its next entries. Otherwise it needs a snapshot, and
 * then another one as soon as the first is installed, and under load this never ends.
 *
 * - A connected member always gets a fixed amount.
 * - Beside a large snapshot, any member gets up to twice the snapshot's size more, also while the
 *   member is away. This part is given up as soon as the disk has little room.
 */
import type { LogIndex } from "../../../raft/index.ts";
import type { SnapshotPolicy } from "../options.ts";

/** The size of the tail that is always kept for slow followers. */
export const TAIL_BYTES = 16 * 1024 * 1024;

export interface RetentionInput {
  readonly snapshotIndex: LogIndex;
  /** The number of entries that are kept for slow followers. */
  readonly tailEntries: number;
  /** The first entry that a connected follower still needs. */
  readonly neededFrom: LogIndex;
  /** The first entry that each member needs, connected or not (log-needs.ts). */
  readonly needs: readonly LogIndex[];
  /** Returns the first entry of the newest segments whose total size is at most `bytes`. */
  readonly firstWithin: (bytes: number) => LogIndex;
  readonly heldBytesMax: number;
  /** See `extraHeldBytes`. */
  readonly extraBytes: number;
}

export interface Retention {
  readonly from: LogIndex;
  /** Whether more than the tail is kept, because a member needs it. */
  readonly isHeld: boolean;
  /** Whether a connected follower needs more than the limit allows, so that it gets a snapshot. */
  readonly isCutShort: boolean;
}

/** A member gets a snapshot faster than it gets more log than this many times its size. */
const LOG_PER_SNAPSHOT = 2;
/** The disk keeps room for the next snapshot, which may be so many times as large as the last. */
const ROOM_PER_SNAPSHOT = 2;

/** Returns how much log the size of the snapshot justifies, or 0 if the disk needs the space. */
export function extraHeldBytes(
  {
    heldBytesMax,
    largeSnapshotBytes = Number.POSITIVE_INFINITY,
  }: Pick<SnapshotPolicy, "heldBytesMax" | "largeSnapshotBytes">,
  snapshotBytes: number,
  freeDiskBytes: number,
): number {
  const hasRoom = freeDiskBytes >= ROOM_PER_SNAPSHOT * snapshotBytes + heldBytesMax;
  return hasRoom && snapshotBytes >= largeSnapshotBytes ? LOG_PER_SNAPSHOT * snapshotBytes : 0;
}

export function retention(input: RetentionInput): Retention {
  const { snapshotIndex, tailEntries, needs, firstWithin, heldBytesMax, extraBytes } = input;
  const next = snapshotIndex + 1;
  const tailFrom = Math.min(next, Math.max(1, next - tailEntries, firstWithin(TAIL_BYTES)));
  const extraFrom = extraBytes > 0 ? firstWithin(extraBytes) : tailFrom;
  const neededFrom = Math.min(input.neededFrom, ...needs.filter((index) => index >= extraFrom));
  if (neededFrom >= tailFrom) return { from: tailFrom, isHeld: false, isCutShort: false };
  const limit = Math.min(tailFrom, firstWithin(heldBytesMax + extraBytes));
  const from = Math.max(1, neededFrom, limit);
  return { from, isHeld: from < tailFrom, isCutShort: neededFrom < limit };
}
