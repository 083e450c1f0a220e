/**
 * The cluster time at which a linearizable read began, at the earliest. From feature level 13 on,
 * the read may show nothing that was due by then.
 *
 * A leader's time never goes back within its term, so its reading at the read's arrival counts. A
 * follower's time is behind by the delay of a message, which has no limit here. But a follower has
 * applied all committed entries before it answers, so the stamp of the newest one counts for it.
 */
import { featuresAt } from "../../../../server/platform/features.ts";
import type { Process } from "../node/node-parts.ts";
import type { Ledger } from "./ledger.ts";

/** Must be called inside the process. Returns a function to call when the reply has come. */
export function noteReadStart(ledger: Ledger, { replica }: Process): () => number {
  if (!featuresAt(ledger.featureLevel).hasRemovalOnUse) return () => 0;
  const committedTime = ledger.time;
  const { role, term } = replica.raft;
  const leaderTime = role === "leader" ? replica.clusterTime : 0;
  return () => Math.max(committedTime, replica.term === term ? leaderTime : 0);
}
