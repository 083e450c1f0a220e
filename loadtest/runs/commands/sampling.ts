/**
 * Measures the CPU time that a server needs for a row. Lengths are counted in that time, so a busy
 * machine makes a run longer, but not its samples shorter.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { encoded, type RedisLine } from "../../loads/redis-line.ts";
import { isRunnable, scheduledMicrosOf } from "../../processes/cpu-time.ts";
import { type Draws, times } from "./data.ts";
import type { Row } from "./rows.ts";

export interface Server {
  readonly pid: number;
  readonly address: string;
  readonly line: RedisLine;
}

export const PIPELINE_MAX = 64;
/** A pipeline has only as many repetitions as it needs to take this time. */
const PIPELINE_MICROS = 8_000;
const PIPELINES_UNTIMED_MAX = 16;
/** A server that uses less of a core than this is idle. */
const IDLE_SHARE = 0.05;

interface Sample {
  readonly server: Server;
  readonly row: Row;
  readonly draws: Draws;
  /** The CPU time to spend. */
  readonly micros: number;
  /** The time of one repetition, if it is known. */
  readonly expectedMicros?: number;
}

/** Repeats a row, and returns the microseconds of one repetition. */
export async function sample(
  { server, row, draws, micros, expectedMicros = Infinity }: Sample,
  pipelineMax = PIPELINE_MAX,
): Promise<number> {
  const count = Math.max(1, Math.min(pipelineMax, Math.ceil(PIPELINE_MICROS / expectedMicros)));
  const before = scheduledMicrosOf(server.pid);
  let done = 0;
  let used = 0;
  while (used < micros) {
    const missing = done === 0 ? 1 : ((micros - used) * done) / used / count;
    for (let left = Math.min(PIPELINES_UNTIMED_MAX, missing); left > 0; left -= 1) {
      await server.line.send(encoded(times(count, () => row.commands(draws)).flat()));
      done += count;
    }
    used = Math.max(1, scheduledMicrosOf(server.pid) - before);
  }
  return used / done;
}

/** Waits until the server has no work left, such as a snapshot or compiling, or for `seconds`. */
export async function untilIdle({ pid }: Server, seconds: number): Promise<void> {
  const lookMs = 5 * seconds;
  for (const endMs = performance.now() + 1_000 * seconds; performance.now() < endMs; ) {
    const before = scheduledMicrosOf(pid);
    await sleep(lookMs);
    if (scheduledMicrosOf(pid) - before < IDLE_SHARE * 1_000 * lookMs && !isRunnable(pid)) return;
  }
}
