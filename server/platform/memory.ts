/**
 * The memory of this process, and the limits that follow from it (docs/design/large.md). They
 * govern what a node admits and how fast, never what an entry of the log does.
 */
import { REPLY_BYTES_MAX } from "./limits.ts";
import { declaredBytes, reportedLimits, SMALLEST_BYTES, usableBytes } from "./memory-limits.ts";

const MIB = 1024 * 1024;
/** With so much memory, a node has all limits in full. */
const AMPLE_BYTES = 2048 * MIB;

export const MEMORY_BYTES = declaredBytes() ?? usableBytes(reportedLimits());

/** Returns a limit in proportion to the memory: in full from 2 GiB on, a quarter with 512 MiB. */
export function scaled(most: number, memoryBytes = MEMORY_BYTES): number {
  return Math.ceil(most * Math.min(1, memoryBytes / AMPLE_BYTES));
}

/** The size of the result of a write or a script, which is built in one piece. */
export const RESULT_BYTES_MAX = scaled(REPLY_BYTES_MAX);

/** The memory that a small node needs besides its clients and scripts. */
export const BASE_BYTES = 320 * MIB;

/** The limit of the account of memory, without its reserve (docs/design/memory.md). */
export const ACCOUNT_BYTES = accountBytesFor(MEMORY_BYTES);

export function accountBytesFor(memoryBytes: number): number {
  return Math.min(1024 * MIB, Math.floor((memoryBytes - BASE_BYTES) / 4));
}

/** How much the disk engine keeps in memory of the changes since a checkpoint began. */
export const UNSAVED_BYTES_MAX = (MEMORY_BYTES - SMALLEST_BYTES / 2) / 8;

/** How large one command may be for a member with little memory. */
export interface CommandRoom {
  /** On their way into the store, these bytes are copied about eight times. */
  readonly argumentBytes: number;
  /** The command as the log has it. */
  readonly encodedBytes: number;
  /** Its changes, first on an overlay and then in the store. */
  readonly changeBytes: number;
}

/** Members name their memory by their limit on a result. */
export function commandRoomOf(resultBytesMax: number): CommandRoom {
  const least = scaled(REPLY_BYTES_MAX, SMALLEST_BYTES);
  const bytes = resultBytesMax < REPLY_BYTES_MAX ? Math.max(least, resultBytesMax) : Infinity;
  const argumentBytes = bytes - 0.75 * least;
  return { argumentBytes, encodedBytes: 1.5 * argumentBytes, changeBytes: 3 * bytes };
}
