/**
 * The requests for leases and locks. Each can be retried safely: a duplicate lease expires unused,
 * and the same owner gets the same lock again.
 */

import { type Format, openUnion, UINT } from "../../1-store/bytes/format.ts";
import { UnsupportedCommandError } from "../../1-store/errors.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { NAME } from "./field-formats.ts";

export type Coordination =
  | { readonly kind: "lease-grant"; readonly ttlMs: number }
  | { readonly kind: "lease-renew"; readonly lease: number }
  /** Also deletes the keys of the lease. */
  | { readonly kind: "lease-revoke"; readonly lease: number }
  | LockAcquire
  /** Also confirms a lock that was granted to a waiting client, before the client is told. */
  | {
      readonly kind: "lock-renew";
      readonly name: ByteString;
      readonly token: number;
      /** 0 keeps the previous ttl. */
      readonly ttlMs: number;
    }
  | { readonly kind: "lock-release"; readonly name: ByteString; readonly token: number }
  /** Leaves the queue, unless the owner has asked again since `revision`. */
  | {
      readonly kind: "lock-leave";
      readonly name: ByteString;
      readonly place: number;
      readonly revision: number;
    };

export interface LockAcquire {
  readonly kind: "lock-acquire";
  readonly name: ByteString;
  readonly owner: ByteString;
  readonly ttlMs: number;
  /**
   * How long to stay in the queue if another owner has the lock; 0 for not at all. This is the
   * client's wait plus `keptPlaceMs`.
   */
  readonly waitMs: number;
}

export const COORDINATION: Format<Coordination> = openUnion("kind", unknownRequest, {
  "lease-grant": [1, { ttlMs: UINT }],
  "lease-renew": [2, { lease: UINT }],
  "lease-revoke": [3, { lease: UINT }],
  "lock-acquire": [4, { name: NAME, owner: NAME, ttlMs: UINT, waitMs: UINT }],
  "lock-renew": [5, { name: NAME, token: UINT, ttlMs: UINT }],
  "lock-release": [6, { name: NAME, token: UINT }],
  "lock-leave": [7, { name: NAME, place: UINT, revision: UINT }],
});

function unknownRequest(code: number): UnsupportedCommandError {
  return new UnsupportedCommandError(
    `a committed command asks leases or locks for ${code}, which this build does not know; ` +
      "start the build that the other members run",
  );
}
