/**
 * Why a leadership has ended: the reason for programs, as in the log and the metrics, and its cause
 * for people. The last six are the replica's reasons for a transfer. A released reason stays.
 */
export const STEP_DOWNS = {
  backlog: "writes kept timing out on the full links of this node",
  "no-quorum": "this node did not hear from a majority",
  "slow-links": "a majority answered this node too late",
  "slow-disk": "the disk of this node was slow",
  removed: "this node was removed as a voter",
  "later-term": "another node started an election",
  requested: "this node transferred leadership on request",
  "member-change": "this node transferred leadership before a change of its own membership",
  stopping: "this node transferred leadership before it stopped",
  "no-room": "this node transferred leadership because it had no room",
  outvoted: "this node transferred leadership because its state differs from the majority's",
  "old-cluster": "this node transferred leadership because only older members serve the cluster",
} as const;

export type StepDown = keyof typeof STEP_DOWNS;
