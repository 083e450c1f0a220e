/**
 * A histogram of durations as plain numbers: an observation costs a few nanoseconds and allocates
 * nothing. Times are in seconds, as in Prometheus.
 */

/** From a tenth of a millisecond to ten seconds. */
const SECONDS_BOUNDS: readonly number[] = [
  0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10,
];

export class Histogram {
  readonly bounds: Float64Array;
  /** One count for each limit, and one for longer durations. */
  readonly counts: Float64Array;
  sum = 0;

  constructor(bounds: readonly number[] = SECONDS_BOUNDS) {
    this.bounds = Float64Array.from(bounds);
    this.counts = new Float64Array(bounds.length + 1);
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }

  observe(seconds: number): void {
    const { bounds } = this;
    let at = 0;
    while (at < bounds.length && seconds > (bounds[at] ?? 0)) at++;
    this.counts[at] = (this.counts[at] ?? 0) + 1;
    this.sum += seconds;
  }
}

/**
 * Returns the duration below which this share of the observations lies, optionally since `before`;
 * 0 without observations. Durations above all limits count as twice the last limit.
 */
export function quantile(
  { bounds, counts }: Pick<Histogram, "bounds" | "counts">,
  share: number,
  before?: Float64Array,
): number {
  const since = counts.map((count, at) => count - (before?.[at] ?? 0));
  const wanted = share * since.reduce((sum, count) => sum + count, 0);
  if (wanted === 0) return 0;
  let seen = 0;
  for (const [at, count] of since.entries()) {
    const from = at === 0 ? 0 : (bounds[at - 1] ?? 0);
    const to = bounds[at] ?? 2 * from;
    // Assumes that the observations are spread evenly within a bucket.
    if (seen + count >= wanted) return from + ((to - from) * (wanted - seen)) / count;
    seen += count;
  }
  return 0;
}
