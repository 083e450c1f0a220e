/**
 * The CPU time of the calling thread. That of the process also counts the threads that compile code
 * and collect garbage, which do more than the program itself while a node is new.
 */
import { openSync, readSync } from "node:fs";

/** In Linux, its first number is the time in nanoseconds. */
const THREAD_FILE = "/proc/thread-self/schedstat";
const FILE_BYTES_MAX = 64;

let clock: (() => number) | undefined;

/** All nodes of a thread share one open file. */
export function threadCpuMs(): number {
  clock ??= cpuClock();
  return clock();
}

/** Returns a clock in milliseconds. Where the system knows no better, it is that of the process. */
export function cpuClock(file = THREAD_FILE): () => number {
  try {
    const handle = openSync(file, "r");
    const bytes = Buffer.alloc(FILE_BYTES_MAX);
    const read = (): number => {
      const length = readSync(handle, bytes, 0, bytes.length, 0);
      return Number.parseInt(bytes.toString("latin1", 0, length), 10) / 1_000_000;
    };
    // Some kernels have the file, and count nothing.
    return read() > 0 ? read : processCpuMs;
  } catch {
    return processCpuMs;
  }
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
