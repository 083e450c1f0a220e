/** The entry point of server/api/insight: metrics, events, findings, and what clients do. */

export { Activity, Client, type Finished, SLOW_ENTRIES_MAX } from "./activity.ts";
export type { Advice } from "./advice.ts";
export { policyOf } from "./cache.ts";
export type { ClusterView } from "./cluster-view.ts";
export { Insight } from "./insight.ts";
export { LEASE_LIMIT_REACHED } from "./limits.ts";
export type { Effect, Failure, Meter } from "./meters.ts";
export { canLead } from "./verdict.ts";
