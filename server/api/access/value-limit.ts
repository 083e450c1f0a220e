/** The limit on the size of a value, and how to raise it. */
import { LEVEL_6 } from "../../kv/index.ts";
import { VALUE_BYTES_CEILING } from "../../platform/limits.ts";

/** Says what to do about a value beyond the limit `most`. */
export function valueAdvice(most: number, cluster: { readonly featureLevel: number }): string {
  if (most >= VALUE_BYTES_CEILING) return "Split the value";
  if (cluster.featureLevel < LEVEL_6) return "For larger values, run raft-kv upgrade finish";
  return "Raise the limit: raft-kv settings value=N, or --value-bytes-max";
}
