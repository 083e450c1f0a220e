/**
 * The measurements of the last five minutes, one for each second, for the charts of the dashboard.
 * Times are in milliseconds.
 */
import type { Sample } from "../../../clients/contract.ts";
import { type Histogram, quantile } from "./histogram.ts";
import type { Meters } from "./meters.ts";

const SAMPLES_MAX = 300;

export interface TrendSources {
  readonly meters: Meters;
  readonly flushes: Histogram;
  readonly revision: () => number;
  readonly wallTimeMs: () => number;
}

/** The counters at the time of the last sample. */
interface Before {
  readonly nowMs: number;
  readonly reads: number;
  readonly revision: number;
  readonly writes: Float64Array;
  readonly flushes: Float64Array;
}

export class Trend {
  readonly #sources: TrendSources;
  readonly #samples: Sample[] = [];
  #before: Before;

  constructor(sources: TrendSources, nowMs: number) {
    this.#sources = sources;
    this.#before = this.#count(nowMs);
  }

  sample(nowMs: number, lateMs: number): void {
    const before = this.#before;
    const counted = this.#count(nowMs);
    const { flushes, wallTimeMs } = this.#sources;
    const { bounds } = flushes;
    const seconds = (nowMs - before.nowMs) / 1000;
    const rate = (count: number): number => Math.round(count / seconds);
    const writes = { bounds, counts: counted.writes };
    this.#samples.push({
      time: Math.max(wallTimeMs(), (this.#samples.at(-1)?.time ?? 0) + 1),
      reads: rate(counted.reads - before.reads),
      writes: rate(sumOf(counted.writes) - sumOf(before.writes)),
      // The counter restarts if the state was abandoned.
      changes: rate(Math.max(0, counted.revision - before.revision)),
      writeP50Ms: inMs(quantile(writes, 0.5, before.writes)),
      writeP99Ms: inMs(quantile(writes, 0.99, before.writes)),
      flushP99Ms: inMs(quantile(flushes, 0.99, before.flushes)),
      lateMs: Math.round(lateMs),
    });
    this.#before = counted;
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  }

  after(time: number): readonly Sample[] {
    return this.#samples.filter((sample) => sample.time > time);
  }

  #count(nowMs: number): Before {
    const { meters, flushes, revision } = this.#sources;
    const writes = new Float64Array(flushes.counts.length);
    let reads = 0;
    for (const { effect, count: all, seconds } of meters.of()) {
      if (effect === "read") reads += all;
      else if (effect === "write" && all > 0)
        for (const [at, count] of seconds.counts.entries()) writes[at] = (writes[at] ?? 0) + count;
    }
    const counts = Float64Array.from(flushes.counts);
    return { nowMs, reads, revision: revision(), writes, flushes: counts };
  }
}

function sumOf(counts: Float64Array): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

function inMs(seconds: number): number {
  return Math.round(seconds * 10_000) / 10;
}
