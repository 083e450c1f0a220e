/** What one row of the table is tried on, and by which limits it is judged. */
import type { Target } from "./load.ts";
import type { Protocol } from "./pool.ts";
import type { Data, Store } from "./store.ts";

export interface Limits {
  readonly readySeconds: number;
  readonly voteSeconds: number;
  /** How many snapshots a new member may need. */
  readonly snapshots: number;
  readonly backupSeconds: number;
  /** The share of the capacity that must succeed when twice the capacity is offered. */
  readonly share: number;
  /** From the end of an overload until a write is answered within `promptMs`. */
  readonly normalSeconds: number;
  readonly promptMs: number;
  /** Of the leases, the lock and the claim. */
  readonly ttlSeconds: number;
}

export const REQUIRED: Limits = {
  readySeconds: 45,
  voteSeconds: 90,
  snapshots: 1,
  backupSeconds: 90,
  share: 0.7,
  normalSeconds: 5,
  promptMs: 250,
  ttlSeconds: 5,
};

/** These only tell whether something comes to an end, on any machine. */
export const WIDE: Limits = {
  readySeconds: 120,
  voteSeconds: 120,
  snapshots: 3,
  backupSeconds: 120,
  share: 0.1,
  normalSeconds: 30,
  promptMs: Number.POSITIVE_INFINITY,
  ttlSeconds: 15,
};

export interface Trial {
  readonly store: Store;
  readonly data: Data;
  readonly limits: Limits;
  readonly protocol: Protocol;
  /** The length of a measurement, and of a follower's absence. */
  readonly seconds: number;
  /** The writes per second that earlier rows have measured on this cluster. */
  readonly capacities: Map<Protocol, number>;
  readonly leader: number;
  /** The node that gets the writes. */
  readonly loaded: number;
  /** A follower that gets no writes from clients. */
  readonly follower: number;
  /** Is aborted when the time is up. */
  readonly signal: AbortSignal;
}

export interface Finding {
  /** The cell of the table. */
  readonly figure: string;
  readonly details: readonly string[];
  readonly faults: readonly string[];
}

/** A node at its limit would close the idle connections of other clients. */
const SPARE_CONNECTIONS = 100;

export function targetOf({ store, protocol, data, loaded, signal }: Trial): Target {
  const httpConnectionsMax = store.connectionsMax - SPARE_CONNECTIONS;
  return { protocol, data, httpConnectionsMax, signal, address: store.address(loaded, protocol) };
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const fromMs = performance.now();
  await work();
  return (performance.now() - fromMs) / 1_000;
}
