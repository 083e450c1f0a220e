/**
 * Tells V8 how far the heap may grow before a full collection. V8 counts new buffers as growth of
 * the heap. The data is outside the heap, so the heap stays small, and V8 would collect all of it
 * after every few megabytes of values. Each time, it also drops optimized code.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import type { Clock } from "../../raft/index.ts";
import { MIB } from "../platform/limits.ts";

export interface Heap {
  readonly sizes: () => { readonly heapBytes: number; readonly bufferBytes: number };
  readonly setPercent: (percent: number) => void;
  /**
   * Applies the percentage to the heap and the buffers together. Without that, V8 collects all of
   * the heap after 64 MiB of new buffers in any case. Undefined in other versions of V8.
   */
  readonly includeBuffers: ((areIncluded: boolean) => void) | undefined;
}

export interface GrowthParts extends Heap {
  readonly clock: Pick<Clock, "every">;
  readonly memoryBytes: number;
}

/** A smaller node needs its memory more. */
const MEMORY_BYTES_MIN = 1024 * MIB;
const LOOK_MS = 2_000;
const DOUBLE_PERCENT = 100;
const FLOOR_BYTES = 96 * MIB;
const FLOOR_SHARE = 1 / 16;
/** Buffers count as heap only up to this size, which includes their garbage. */
const INCLUDED_BYTES_MAX = 1024 * MIB;
const INCLUDED_SHARE = 1 / 8;
/** More buffers are mostly data. They may only grow a little while the heap is quick to collect. */
const DOUBLED_BYTES_MAX = 512 * MIB;
const DATA_PERCENT = 12;

/**
 * The heap may double, and so may the buffers while they are few. If they are a large part of the
 * memory, the heap may also grow by as much as the node holds in buffers, up to a floor. Returns a
 * function that ends it.
 */
export function letHeapGrow(parts: GrowthParts): () => void {
  const { clock, memoryBytes, sizes, setPercent, includeBuffers } = parts;
  if (memoryBytes < MEMORY_BYTES_MIN) return () => {};
  const floorBytes = Math.min(FLOOR_BYTES, FLOOR_SHARE * memoryBytes);
  const includedBytesMax = Math.min(INCLUDED_BYTES_MAX, INCLUDED_SHARE * memoryBytes);
  let percent = DOUBLE_PERCENT;
  let wereIncluded = false;
  setPercent(percent);
  const timer = clock.every(LOOK_MS, () => {
    const { heapBytes, bufferBytes } = sizes();
    const areIncluded = includeBuffers !== undefined && bufferBytes <= includedBytesMax;
    if (areIncluded !== wereIncluded) includeBuffers?.(areIncluded);
    wereIncluded = areIncluded;
    const times = areIncluded ? 1 : Math.floor(Math.min(floorBytes, bufferBytes) / heapBytes);
    const isData = areIncluded && bufferBytes > DOUBLED_BYTES_MAX && heapBytes < floorBytes;
    const wanted = isData ? DATA_PERCENT : Math.max(1, times) * DOUBLE_PERCENT;
    if (wanted !== percent) setPercent(wanted);
    percent = wanted;
  });
  return () => timer.cancel();
}

/** That is Node.js 24. Earlier versions lack the flag, and later ones give it other limits. */
const CAN_INCLUDE_BUFFERS = process.versions.v8.startsWith("13.6.");

function includeBuffers(areIncluded: boolean): void {
  setFlagsFromString(`--${areIncluded ? "" : "no-"}external-memory-accounted-in-global-limit`);
}

/** The heap of this process. */
export const HEAP: Heap = {
  sizes: () => {
    // The percentage applies only to the old generation.
    const old = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
    const heapBytes = old.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
    return { heapBytes, bufferBytes: getHeapStatistics().external_memory };
  },
  setPercent: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`),
  includeBuffers: CAN_INCLUDE_BUFFERS ? includeBuffers : undefined,
};
