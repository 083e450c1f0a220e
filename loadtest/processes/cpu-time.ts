/** Reads the CPU time and memory of other processes from Linux's /proc. */
import { readdirSync, readFileSync } from "node:fs";

/** The unit of /proc/PID/stat, USER_HZ, which is 100 for programs on every Linux. */
const TICK_MICROS = 10_000;
/** These positions count from the process state, the first field after the name in parentheses. */
const USER_TICKS = 11;
const SYSTEM_TICKS = 12;

/** Returns user and system time together, or undefined if the system does not provide them. */
export function cpuMicrosOf(pids: readonly number[]): number | undefined {
  return microsIn(pids.map((pid) => `/proc/${pid}/stat`));
}

/** Returns the same for the main thread of a process, whose thread ID is the process ID. */
export function mainThreadMicrosOf(pid: number): number | undefined {
  return microsIn([`/proc/${pid}/task/${pid}/stat`]);
}

/** Like `cpuMicrosOf`, but exact: it adds the scheduler's nanoseconds of the living threads. */
export function scheduledMicrosOf(pid: number): number {
  const texts = textsOfThreads(pid, "schedstat");
  return texts.reduce((sum, text) => sum + Number.parseInt(text, 10) / 1_000, 0);
}

/** Whether a thread runs, or waits for a core or the disk. */
export function isRunnable(pid: number): boolean {
  return textsOfThreads(pid, "stat").some((text) => /\) [RD] /u.test(text));
}

function textsOfThreads(pid: number, file: string): readonly string[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      return readFileSync(`/proc/${pid}/task/${thread}/${file}`, "latin1");
    } catch {
      // The thread has ended meanwhile.
      return [];
    }
  });
}

function microsIn(files: readonly string[]): number | undefined {
  let ticks = 0;
  for (const file of files) {
    const fields = readStat(file);
    if (fields === undefined) return undefined;
    ticks += Number(fields[USER_TICKS]) + Number(fields[SYSTEM_TICKS]);
  }
  return ticks * TICK_MICROS;
}

function readStat(file: string): readonly string[] | undefined {
  try {
    const text = readFileSync(file, "latin1");
    return text.slice(text.lastIndexOf(")") + 2).split(" ");
  } catch {
    return undefined;
  }
}

/**
 * Returns the resident memory in bytes, or undefined if the system does not provide it. `RssAnon`
 * leaves out mapped files.
 */
export function residentBytesOf(
  pid: number,
  field: "VmRSS" | "RssAnon" = "VmRSS",
): number | undefined {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "latin1");
    const kib = new RegExp(`^${field}:\\s+(\\d+) kB$`, "mu").exec(status)?.[1];
    return kib === undefined ? undefined : Number(kib) * 1024;
  } catch {
    return undefined;
  }
}
