/** Finds out how much memory this process has (docs/design/memory.md). */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { cgroupLimitBytes } from "./cgroup.ts";

const MIB = 1024 * 1024;
/** Less is not supported (docs/sizing.md), and lower limits would refuse ordinary commands. */
export const SMALLEST_BYTES = 512 * MIB;
/** The limit of the heap includes a young generation, which this rounds away. */
const HEAP_STEP_BYTES = 128 * MIB;
/** That of Node.js 20. Node.js 24 has four times as much, which is more than a step. */
const YOUNG_BYTES = 48 * MIB;
/** Each bundle has its own copy of this module. */
const DECLARED = Symbol.for("raft-kv.memoryBytes");

/** In bytes; infinite without a limit. */
export interface MemoryLimits {
  /** The limit of the container for this process. */
  readonly process: number;
  readonly machine: number;
  readonly heap: number;
}

/** What Node.js reports, which can be too much. Releases up to 0.5.0 relied on it. */
export function reportedLimits(): MemoryLimits {
  const constrained = process.constrainedMemory();
  return {
    process: constrained > 0 ? constrained : Number.POSITIVE_INFINITY,
    machine: totalmem(),
    heap: getHeapStatistics().heap_size_limit,
  };
}

export function actualLimits(): MemoryLimits {
  const reported = reportedLimits();
  return {
    process: Math.min(reported.process, cgroupLimitBytes()),
    machine: reported.machine,
    heap: Math.min(reported.heap, heapBytesOf(nodeFlags())),
  };
}

/** Later flags override earlier ones. */
export function nodeFlags(): string {
  return `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;
}

export function heapBytesOf(flags: string): number {
  const sizes = flags.match(/(?<=--max[-_]old[-_]space[-_]size=)\d+/gu);
  return (Number(sizes?.at(-1)) || Number.POSITIVE_INFINITY) * MIB + YOUNG_BYTES;
}

/** Node.js gives the heap half of a container, so a smaller heap counts as a smaller container. */
export function usableBytes(limits: MemoryLimits): number {
  const ofHeap = 2 * HEAP_STEP_BYTES * Math.floor(limits.heap / HEAP_STEP_BYTES);
  return Math.max(SMALLEST_BYTES, Math.min(limits.process, limits.machine, ofHeap));
}

/** Sets `MEMORY_BYTES` for the modules that are evaluated from now on. */
export function declareBytes(bytes: number): void {
  Reflect.set(globalThis, DECLARED, bytes);
}

export function declaredBytes(): number | undefined {
  return Reflect.get(globalThis, DECLARED);
}
