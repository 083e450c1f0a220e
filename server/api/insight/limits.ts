/**
 * Tells the operator about the limits that months of use can reach. A limit that is near is advice,
 * and a limit that refuses is a finding. The reader may not be an admin, so no text names a key.
 */
import type { Finding } from "../../../clients/contract.ts";
import { COORDINATION_LIMITS, type Limit, type LimitUse, NEAR_LIMIT } from "../../kv/index.ts";
import type { Logger } from "../../platform/logger.ts";

interface Texts {
  readonly owner: string;
  readonly counted: string;
  readonly refused: string;
  readonly advice: string;
}

const TEXTS: Readonly<Record<Limit, Texts>> = {
  leases: {
    owner: "The cluster",
    counted: "leases",
    refused: `a new lease is refused with NO_ROOM, or with etcd's "too many requests"`,
    advice: "Let keys share a lease, revoke unused leases, or shorten their TTL.",
  },
  leasedKeys: {
    owner: "A lease",
    counted: "keys",
    refused: "a further key of that lease is refused",
    advice:
      "Spread the keys over several leases, or raise the limit: raft-kv settings command-elements=N",
  },
  locks: {
    owner: "The cluster",
    counted: "holders and waiters of locks",
    refused: "a new holder or waiter is refused",
    advice: "Release each lock after use, or shorten the TTL of locks.",
  },
  waiters: {
    owner: "A lock",
    counted: "waiters",
    refused: "a new waiter for that lock is refused",
    advice: "Check the holder of that lock, or let fewer clients wait.",
  },
  groups: {
    owner: "A stream",
    counted: "groups",
    refused: "a new group of that stream is refused",
    advice:
      "Find the stream with SCAN 0 TYPE stream and XINFO STREAM, and remove unused groups with XGROUP DESTROY.",
  },
  consumers: {
    owner: "A group of a stream",
    counted: "consumers",
    refused: "a worker with a new name is refused",
    advice:
      "Find the group with SCAN 0 TYPE stream and XINFO GROUPS, and remove consumers without pending entries with XGROUP DELCONSUMER.",
  },
};

const { leasesMax } = COORDINATION_LIMITS;
/** Leases end all the time, so the count of a full cluster is often just below the limit. */
const LOGGED_FROM = 0.99 * leasesMax;

export const LEASE_LIMIT_REACHED = `The cluster has reached its limit of ${leasesMax} leases. ${TEXTS.leases.advice}`;

export function findingsOnLimits(uses: readonly LimitUse[]): readonly Finding[] {
  return uses.filter(isReached).map((use) => ({ ...toldOf(use), code: "limit-reached" }));
}

/** Programs know the code for leases, and expect that advice at the limit, too. */
export function adviceOnLimits(uses: readonly LimitUse[]): readonly Finding[] {
  return uses.flatMap((use) => {
    if (use.used < NEAR_LIMIT * use.most) return [];
    if (use.limit === "leases") return { ...toldOf(use), code: "lease-limit" };
    return isReached(use) ? [] : { ...toldOf(use), code: "limit-near" };
  });
}

function isReached({ used, most }: LimitUse): boolean {
  return used >= most;
}

function toldOf({ limit, used, most }: LimitUse): Omit<Finding, "code"> {
  const { owner, counted, refused, advice } = TEXTS[limit];
  const text = `${owner} has ${used} of at most ${most} ${counted}. At the limit, ${refused}.`;
  return { level: "warning", nodeId: null, text, advice };
}

/**
 * A client of etcd reads only "too many requests", so the log names the limit: once, and again only
 * after the advice has ended.
 */
export class LeaseLimitWatch {
  readonly #log: Pick<Logger, "warn">;
  #hasWarned = false;

  constructor(log: Pick<Logger, "warn">) {
    this.#log = log;
  }

  look(leases: number): void {
    if (leases < NEAR_LIMIT * leasesMax) this.#hasWarned = false;
    if (leases < LOGGED_FROM || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#log.warn(
      { event: "lease-limit", leases, leasesMax, advice: TEXTS.leases.advice },
      "the cluster is at or near its limit of leases, where new leases are refused",
    );
  }
}
