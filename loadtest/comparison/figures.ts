/** Calculates medians over rounds, and ratios of the values of each round. */
import type { Sample } from "../loads/load.ts";
import type { MeasuredRow, MeasuredTable } from "./run.ts";

export type Measure = (sample: Sample) => number | undefined;

export const perSecond: Measure = ({ requests, failed, seconds }) => (requests - failed) / seconds;

export function perRequest(
  field: "cpuMicros" | "leaderMicros" | "followerMicros" | "flushes",
): Measure {
  return ({ [field]: total, requests }) => (total === undefined ? undefined : total / requests);
}

/**
 * Returns the median, or the lower one of two. Undefined if there are no values, or if one is
 * unknown.
 */
export function medianOf(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  if (known.length < values.length) return undefined;
  return known.toSorted((a, b) => a - b)[Math.floor((known.length - 1) / 2)];
}

export function median({ samples }: MeasuredRow, measure: Measure): number | undefined {
  return medianOf(samples.map(measure));
}

export function rowOf(table: MeasuredTable | undefined, name: string): MeasuredRow | undefined {
  return table?.rows.find((row) => row.name === name);
}

export interface Ratio {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/**
 * Returns the spread of the ratios of each round. Other load on the machine affects both rows of a
 * round alike, but not all rounds.
 */
export function ratio(
  row: MeasuredRow | undefined,
  beside: MeasuredRow | undefined,
  measure: Measure,
): Ratio | undefined {
  if (row === undefined || beside === undefined) return undefined;
  const ratios = row.samples.map((sample, round) => {
    const other = beside.samples[round];
    const value = measure(sample);
    const otherValue = other === undefined ? undefined : measure(other);
    return value === undefined || !otherValue ? undefined : value / otherValue;
  });
  return spreadOf(ratios);
}

/** Returns undefined if there are no values, or if one is unknown. */
export function spreadOf(values: readonly (number | undefined)[]): Ratio | undefined {
  const median = medianOf(values);
  if (median === undefined) return undefined;
  const known = values.filter((value) => value !== undefined);
  return { median, min: Math.min(...known), max: Math.max(...known) };
}

export function spreadText({ median, min, max }: Ratio): string {
  if (min === max) return median.toFixed(2);
  return `${median.toFixed(2)} (${min.toFixed(2)} to ${max.toFixed(2)})`;
}
