/** Judges what a set-up saw of a fault, beside what it saw with Redis, and shows both. */
import type { Fault } from "./machines.ts";

export interface Result {
  /** The longest time without a write that lasted. Undefined if the set-up did not recover. */
  readonly pauseMs: number | undefined;
  readonly errors: readonly string[];
  /** Calls that were applied more than once. */
  readonly doubled: number;
  /** Acknowledged calls that the surviving machines do not have. */
  readonly lost: number;
}

export interface Compared {
  readonly here: Result;
  readonly redis: Result;
}

/** A set-up has recovered once it has written for this long without a longer gap than `GAP_MS`. */
export const STEADY_MS = 3_000;
const GAP_MS = 1_500;
const LIMITS_MS: Readonly<Record<Fault, number>> = {
  kill: 5_000,
  hang: 10_000,
  cut: 10_000,
  restart: 10_000,
};
/** A library whose own timeouts exceed the limit needs about as long with Redis. */
const BEYOND_REDIS_MS = 2_000;

/** `timesMs` are those of the writes since the fault. Returns undefined until they are steady. */
export function longestPauseMs(
  timesMs: readonly number[],
  faultMs: number,
  nowMs: number,
): number | undefined {
  const moments = [faultMs, ...timesMs, nowMs];
  const gaps = moments.slice(1).map((endMs, at) => ({ endMs, ms: endMs - (moments[at] ?? 0) }));
  const steadySinceMs = gaps.findLast(({ ms }) => ms > GAP_MS)?.endMs ?? faultMs;
  return nowMs - steadySinceMs < STEADY_MS ? undefined : Math.max(...gaps.map(({ ms }) => ms));
}

export function problemsOf(
  name: string,
  fault: Fault,
  { here, redis }: Compared,
  anySpeed: boolean,
): readonly string[] {
  const problems: string[] = [];
  if (here.lost > 0) problems.push(`${here.lost} acknowledged writes are lost`);
  if (redis.pauseMs !== undefined) {
    const limitMs = Math.max(LIMITS_MS[fault], redis.pauseMs + BEYOND_REDIS_MS);
    if (here.pauseMs === undefined)
      problems.push(`recovers with Redis, but not here; last error: ${here.errors.at(-1)}`);
    else if (here.pauseMs > limitMs && !anySpeed)
      problems.push(`needs ${seconds(here.pauseMs)}, and the limit is ${seconds(limitMs)}`);
  }
  if (fault === "restart" && name.startsWith("ioredis") && here.errors.length + here.doubled > 0)
    problems.push(`notices the restart: ${cellOf(here)}; first error: ${here.errors[0]}`);
  return problems.map((problem) => `${name}, ${fault}: ${problem}`);
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function cellOf({ pauseMs, errors, doubled, lost }: Result): string {
  return [
    pauseMs === undefined ? "stuck" : seconds(pauseMs),
    ...(errors.length === 0 ? [] : [`${errors.length} failed`]),
    ...(doubled === 0 ? [] : [`${doubled} twice`]),
    ...(lost === 0 ? [] : [`${lost} lost`]),
  ].join(", ");
}

/** Returns a table in Markdown, with a result for each fault in a row. */
export function tableOf(
  system: string,
  faults: readonly Fault[],
  rows: readonly (readonly [title: string, results: readonly Result[]])[],
): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const body = rows.map(([title, results]) => line([title, ...results.map(cellOf)]));
  return [line([system, ...faults]), `${"|---".repeat(faults.length + 1)}|`, ...body].join("\n");
}
