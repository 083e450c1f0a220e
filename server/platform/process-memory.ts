/**
 * The memory that this process uses. `process.memoryUsage` opens a file in /proc for each call, so
 * it throws while the process or the machine has no file descriptor left.
 */
import { getHeapStatistics } from "node:v8";

let lastResidentBytes = 0;

/** Returns the previous reading while the system gives none. */
export function residentBytes(): number {
  try {
    lastResidentBytes = process.memoryUsage.rss();
  } catch (error) {
    if (!("syscall" in Object(error))) throw error;
  }
  return lastResidentBytes;
}

export function heapUsage(): Pick<NodeJS.MemoryUsage, "heapUsed" | "external"> {
  const { used_heap_size: heapUsed, external_memory: external } = getHeapStatistics();
  return { heapUsed, external };
}
