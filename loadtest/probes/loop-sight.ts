/** Gets the measurements of the event loop from a process that runs `loop-probe.ts`. */
import { fileURLToPath } from "node:url";
import type { ServiceProcess } from "../processes/service-process.ts";
import { until } from "../processes/until.ts";

export const PROBE = fileURLToPath(new URL("loop-probe.js", import.meta.url));
const ANSWER_LIMIT_MS = 60_000;

interface LoopSight {
  /** The longest turn of the event loop, in CPU time of its thread. */
  readonly longestMs: number;
  /** The longest turn in wall-clock time. */
  readonly wallMs: number;
  /** The longest pause of the garbage collector, without its concurrent phases. */
  readonly collectorMs: number;
  /** The number of turns above 20 ms. `veryLong` counts those above 50 ms. */
  readonly long: number;
  readonly veryLong: number;
  readonly rssBytes: number;
}

/** Returns the measurements since the previous call. */
export async function loopSightOf(service: ServiceProcess): Promise<LoopSight> {
  service.signal("SIGUSR2");
  const patience = { what: "a node reports its turns", limitMs: ANSWER_LIMIT_MS };
  const line = await until(patience, () => {
    const index = service.lines.findLastIndex((text) => text.includes('"probe":"loop"'));
    return index < 0 ? undefined : service.takeLine(index);
  });
  return JSON.parse(line) as LoopSight;
}
