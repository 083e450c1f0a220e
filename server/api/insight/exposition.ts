/**
 * Formats the metrics for Prometheus. It is loaded by the first scrape, so that a start does not
 * wait for it.
 */
import { Gauge, type MetricObjectWithValues, type MetricValue, Registry } from "prom-client";
import { FIGURES } from "./figures.ts";
import type { Histogram } from "./histogram.ts";
import type { Figure, Samples, Sources } from "./sources.ts";

type Value = MetricValue<string> & { readonly metricName?: string };

/** Reads current values on request, unlike the metrics of the library, which count themselves. */
class ReadMetric extends Gauge<string> {
  readonly #figure: Figure;
  readonly #read: () => Samples;

  constructor(figure: Figure, read: () => Samples) {
    super({ name: figure.name, help: figure.help, registers: [] });
    this.#figure = figure;
    this.#read = read;
  }

  override async get(): Promise<MetricObjectWithValues<Value>> {
    const { name, type } = this.#figure;
    const own = await super.get();
    // The text of a scrape and the library use the same names for types.
    return Object.assign(own, { type, values: valuesOf(name, this.#read()) });
  }
}

/** Returns the text of a scrape. Each has its own registry, since callers see different queues. */
export function exposition(sources: Sources): Promise<string> {
  const registry = new Registry();
  const status = sources.gateway.status();
  for (const figure of FIGURES) {
    registry.registerMetric(new ReadMetric(figure, () => figure.read(sources, status)));
  }
  return registry.metrics();
}

function valuesOf(name: string, samples: Samples): Value[] {
  if (samples === undefined) return [];
  if (typeof samples === "number") return [{ labels: {}, value: samples }];
  return samples.flatMap(([labels, value]) =>
    typeof value === "number" ? [{ labels, value }] : bucketsOf(name, labels, value),
  );
}

/** Each bucket includes the previous ones. */
function bucketsOf(name: string, labels: Value["labels"], histogram: Histogram): Value[] {
  const { bounds, counts, sum } = histogram;
  let below = 0;
  const buckets = Array.from(counts, (count, at) => {
    below += count;
    const le = at < bounds.length ? String(bounds[at]) : "+Inf";
    return { labels: { ...labels, le }, value: below, metricName: `${name}_bucket` };
  });
  return [
    ...buckets,
    { labels, value: sum, metricName: `${name}_sum` },
    { labels, value: below, metricName: `${name}_count` },
  ];
}
