/** Finds the tables in which this build has become slower than another one. */
import { perRequest, perSecond, ratio, rowOf, spreadText } from "./figures.ts";
import type { MeasuredTable } from "./run.ts";
import { BUILD, OURS } from "./tables.ts";

/** A busy machine takes this much from a single round, but not from one side of all rounds. */
const RATE_KEPT_MIN = 0.75;

/** Returns no line unless the table has both builds. */
export function cpuLinesOf(table: MeasuredTable): readonly string[] {
  const times = ratio(rowOf(table, OURS), rowOf(table, BUILD), perRequest("cpuMicros"));
  return times === undefined ? [] : [`${spreadText(times)} times the CPU time of ${BUILD}`];
}

/** Returns a line for each table in which the other build was much faster in every round. */
export function regressionsOf(tables: readonly MeasuredTable[]): readonly string[] {
  return tables.flatMap((table) => {
    const kept = ratio(rowOf(table, OURS), rowOf(table, BUILD), perSecond);
    if (kept === undefined || kept.max >= RATE_KEPT_MIN) return [];
    return [`SLOWER: ${table.title}: ${spreadText(kept)} of the rate of ${BUILD}`];
  });
}
