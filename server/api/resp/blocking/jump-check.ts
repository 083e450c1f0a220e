/** With `clock=wall` at level 12, an outage can make the log forget a request's name at once. */
import { featuresAt } from "../../../platform/features.ts";
import { countsOutages } from "../../access/settings.ts";
import type { TakeParts } from "./takes.ts";

/** Returns a function that says whether the cluster time may have jumped `ms` beyond now. */
export function jumpCheck({ store }: TakeParts, ms: number): () => boolean {
  const { clusterTime, wallTimeMs } = store.clocks;
  return () => {
    const { clocks, reader } = store;
    // This node may hear of the jump only later.
    const passedMs = Math.max(clocks.clusterTime - clusterTime, clocks.wallTimeMs - wallTimeMs);
    return (
      passedMs >= ms && countsOutages(reader.system) && !featuresAt(reader.featureLevel).hasUptime
    );
  };
}
