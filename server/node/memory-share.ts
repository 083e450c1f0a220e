/**
 * How many bytes of state a node may hold when nobody said: a share of the memory there is for it.
 * Without a limit the system would end the process, at the same entry on all nodes and again at
 * each start. The JavaScript heap sets none: records stand outside it, so a small heap only warns.
 */
import type { MemoryLimits } from "../platform/memory-limits.ts";

/** Half of the maximum of the store, because garbage and old versions need the rest. */
export const STATE_BYTES_MAX = 8 * 1024 ** 3;

/** The maximum for other engines: larger than any disk, and an exact number. */
export const ENGINE_BYTES_MAX = 1024 ** 5;

/**
 * The old state stays in memory while a snapshot is installed, and the garbage collector also needs
 * space.
 */
export const STATE_SHARE = 0.3;

/**
 * `nodes` is the number of nodes on this machine, which share its memory and that of their
 * container.
 */
export function stateBytesFor(limits: Omit<MemoryLimits, "heap">, nodes: number): number {
  const own = Math.min(limits.process, limits.machine) / nodes;
  return Math.min(Math.floor(own * STATE_SHARE), STATE_BYTES_MAX);
}

/** From this limit on the state, the history and the log's tail have their usual sizes. */
const SMALL_STATE_BYTES = 128 * 1024 ** 2;
const FLOOR_SHARE_MIN = 1 / 8;

/**
 * Returns the share of the usual memory for the history and the log's tail, given the setting
 * `--state-bytes-max`. Only the operator's choice shortens the history, never a small default.
 * The share falls twice as fast as the limit, because the rest of the process does not shrink.
 */
export function floorShareFor(stateBytesMax = SMALL_STATE_BYTES): number {
  return Math.min(1, Math.max(FLOOR_SHARE_MIN, (2 * stateBytesMax) / SMALL_STATE_BYTES - 1));
}

/**
 * `--max-old-space-size` lowers the other limits to `memoryBytes`, but not the default limit on the
 * state, with which a node may already hold more. Returns the limit that would suit the flag, if
 * `nodeFlags` has the flag and the default is higher.
 */
export function stateBytesForHeap(
  defaultBytes: number,
  memoryBytes: number,
  nodeFlags: string,
): number | undefined {
  const bytes = Math.floor(memoryBytes * STATE_SHARE);
  return /--max[-_]old[-_]space[-_]size/u.test(nodeFlags) && defaultBytes > bytes
    ? bytes
    : undefined;
}
