/**
 * The requests for leases from feature level 4 on, which use a revision only if keys are deleted.
 * The requests of lower levels, and those for locks, are in coordination.ts.
 */
import type { Int64 } from "../../../../storage/index.ts";
import { type Format, INT, UINT, union } from "../../1-store/bytes/format.ts";

export type LeaseRequest =
  /** The sender chooses the id, from 1 to 2^63 - 1. No other lease may have that id. */
  | { readonly kind: "grant"; readonly lease: Int64; readonly ttlMs: number }
  | { readonly kind: "renew"; readonly lease: Int64 }
  /** Also deletes the keys of the lease. */
  | { readonly kind: "revoke"; readonly lease: Int64 };

export const LEASE_REQUEST: Format<LeaseRequest> = union("kind", {
  grant: [0, { lease: INT, ttlMs: UINT }],
  renew: [1, { lease: INT }],
  revoke: [2, { lease: INT }],
});
