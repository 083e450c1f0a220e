/**
 * Tells the operator that the leases run out. A client of etcd cannot, because it reads only "too
 * many requests".
 */
import type { Finding } from "../../../clients/contract.ts";
import { COORDINATION_LIMITS } from "../../kv/index.ts";
import type { Logger } from "../../platform/logger.ts";

const { leasesMax } = COORDINATION_LIMITS;
const ADVISED_FROM = 0.8 * leasesMax;
/** Leases end all the time, so the count of a full cluster is often just below the limit. */
const LOGGED_FROM = 0.99 * leasesMax;
const ADVICE = "Let keys share a lease, revoke unused leases, or shorten their TTL.";

export const LEASE_LIMIT_REACHED = `The cluster has reached its limit of ${leasesMax} leases. ${ADVICE}`;

export function adviceOnLeases(leases: number): readonly Finding[] {
  if (leases < ADVISED_FROM) return [];
  const text = `The cluster has ${leases} of at most ${leasesMax} leases. At the limit, a new lease is refused with NO_ROOM, or with etcd's "too many requests".`;
  return [{ level: "warning", code: "lease-limit", nodeId: null, text, advice: ADVICE }];
}

/** Logs once, and again only after the advice has ended. */
export class LeaseLimitWatch {
  readonly #log: Pick<Logger, "warn">;
  #hasWarned = false;

  constructor(log: Pick<Logger, "warn">) {
    this.#log = log;
  }

  look(leases: number): void {
    if (leases < ADVISED_FROM) this.#hasWarned = false;
    if (leases < LOGGED_FROM || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#log.warn(
      { event: "lease-limit", leases, leasesMax, advice: ADVICE },
      "the cluster is at or near its limit of leases, where new leases are refused",
    );
  }
}
