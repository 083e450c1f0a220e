/**
 * Measures how long the turns of a node's event loop take. It is loaded before the server (`node
 * --import`). On SIGUSR2 it writes its measurements as one line, and starts again.
 *
 * A timer that is due every few milliseconds runs once per turn, so its delay is the wall-clock
 * time of the turn. The program's own share is smaller: several processes share few cores, and a
 * virtual machine may pause, so that even a loop that only counts is sometimes delayed by 25 ms.
 * That is why a turn is measured by the CPU time of its thread, which Linux provides in
 * `/proc/self/task/TID/schedstat` (the first field, in nanoseconds). This misses nothing, because a
 * serving node never blocks its thread to wait for a disk.
 */
import { openSync, readSync, writeSync } from "node:fs";
import { PerformanceObserver } from "node:perf_hooks";

const EVERY_MS = 5;
const LONG_MS = 20;
const VERY_LONG_MS = 50;
const STATISTICS_BYTES = 96;

const file = openScheduling();
const buffer = Buffer.alloc(STATISTICS_BYTES);
let seen = nothingSeen();
let lastMs = performance.now();
let lastCpuMs = cpuMs();

function nothingSeen() {
  return { longestMs: 0, wallMs: 0, long: 0, veryLong: 0, collectorMs: 0, turns: 0 };
}

/** Returns undefined if the system has no such file. Then the wall-clock time of a turn is used. */
function openScheduling(): number | undefined {
  try {
    return openSync(`/proc/self/task/${process.pid}/schedstat`, "r");
  } catch {
    return undefined;
  }
}

function cpuMs(): number {
  if (file === undefined) return performance.now();
  const length = readSync(file, buffer, 0, STATISTICS_BYTES, 0);
  return Number(buffer.toString("latin1", 0, length).split(" ")[0]) / 1e6;
}

function look(): void {
  const nowMs = performance.now();
  const nowCpuMs = cpuMs();
  const lateMs = Math.max(0, nowMs - lastMs - EVERY_MS);
  const ownMs = Math.min(lateMs, nowCpuMs - lastCpuMs);
  seen.turns += 1;
  seen.wallMs = Math.max(seen.wallMs, lateMs);
  seen.longestMs = Math.max(seen.longestMs, ownMs);
  if (ownMs > LONG_MS) seen.long += 1;
  if (ownMs > VERY_LONG_MS) seen.veryLong += 1;
  lastMs = nowMs;
  lastCpuMs = nowCpuMs;
}

new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) {
    seen.collectorMs = Math.max(seen.collectorMs, duration);
  }
}).observe({ entryTypes: ["gc"] });

setInterval(look, EVERY_MS).unref();

process.on("SIGUSR2", () => {
  const report = { probe: "loop", rssBytes: process.memoryUsage.rss(), ...seen };
  seen = nothingSeen();
  writeSync(1, `${JSON.stringify(report)}\n`);
});
