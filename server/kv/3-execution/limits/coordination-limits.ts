/** These limits affect the meaning of the log, so no setting changes them. */

import type { Int64 } from "../../../../storage/index.ts";
import type { Refused } from "../../2-commands/results/result.ts";
export const COORDINATION_LIMITS = {
  leasesMax: 100_000,
  /** A lease's keys are deleted in one revision. From feature level 4 on, the limit is higher. */
  keysPerLeaseMax: 2_000,
  /** Holders and waiting clients of all locks. */
  locksMax: 100_000,
  waitersPerLockMax: 10_000,
  /** How long a client has to claim a lock. */
  claimMs: 5_000,
  /** How long a client keeps its place in the queue after its wait has ended. */
  keptPlaceMs: 2_000,
} as const;

/** The leases that keys can be attached to. */
export interface Leases {
  /** Returns why this many more keys cannot be attached. */
  refusalOf(lease: Int64, more: number): Refused["reason"] | undefined;
}
