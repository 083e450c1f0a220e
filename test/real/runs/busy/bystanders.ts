/**
 * The clients that an overload must not harm: the holders of a lease, a lock and a claim, and a
 * health check. Each has a connection of its own to the node that has the load.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import {
  HttpCaller,
  holdGrpcLease,
  holdLock,
  RefusedError,
  type Renew,
} from "../../support/bystander/calls.ts";
import { EtcdClient } from "../../support/etcd/client.ts";
import type { Store } from "./store.ts";

const RETRY_MS = 250;

interface Holder {
  readonly name: string;
  readonly renew: Renew;
  readonly client: { close(): void };
}

const OVER_HTTP = {
  "the lease over HTTP": holdLease,
  "the lock": holdLock,
  "the claim": holdClaim,
  "the health check": checkHealth,
} as const;

export interface Harm {
  readonly faults: readonly string[];
  readonly slowestMs: number;
}

/** Returns a function that ends the calls. A last call then shows that nothing has been lost. */
export async function startBystanders(
  store: Store,
  node: number,
  ttlSeconds: number,
): Promise<() => Promise<Harm>> {
  const ttlMs = 1_000 * ttlSeconds;
  const holders = await hold(store, node, ttlMs);
  const faults: string[] = [];
  let slowestMs = 0;
  let endMs = Number.POSITIVE_INFINITY;
  const keepCalling = async ({ renew }: Holder): Promise<void> => {
    for (let doneAtMs = performance.now(); doneAtMs < endMs; ) {
      await sleep(Math.max(RETRY_MS, doneAtMs + ttlMs / 3 - performance.now()));
      const fromMs = performance.now();
      const isHeld = await Promise.race([renew().catch(unlessRefused), sleep(ttlMs, undefined)]);
      if (isHeld === false) throw new Error("it has expired");
      slowestMs = Math.max(slowestMs, performance.now() - fromMs);
      // A holder must assume the loss, even if the cluster has not got around to it.
      if (performance.now() - doneAtMs > ttlMs) throw new Error(`no success in ${ttlMs} ms`);
      if (isHeld) doneAtMs = fromMs;
    }
  };
  const calling = holders.map((holder) =>
    keepCalling(holder)
      .catch((error: unknown) => void faults.push(`${holder.name}: ${String(error)}`))
      .finally(() => holder.client.close()),
  );
  return async () => {
    endMs = performance.now();
    await Promise.all(calling);
    return { faults, slowestMs };
  };
}

function unlessRefused(error: unknown): undefined {
  if (!(error instanceof RefusedError)) throw error;
}

async function hold(store: Store, node: number, ttlMs: number): Promise<readonly Holder[]> {
  const client = new EtcdClient(store.address(node, "grpc"));
  const holders: Holder[] = [
    { name: "the lease over gRPC", client, renew: await holdGrpcLease(client, ttlMs) },
  ];
  for (const [name, begin] of store.kind === "etcd" ? [] : Object.entries(OVER_HTTP)) {
    const client = new HttpCaller(`http://${store.address(node, "http")}`);
    holders.push({ name, client, renew: await begin(client, ttlMs) });
  }
  return holders;
}

async function holdLease(caller: HttpCaller, ttlMs: number): Promise<Renew> {
  const { id } = z.object({ id: z.int() }).parse(await caller.post("/v1/leases", { ttlMs }));
  return caller.renewal(`/v1/leases/${id}/keepalive`);
}

async function holdClaim(caller: HttpCaller, ttlMs: number): Promise<Renew> {
  const path = `/v1/queues/${randomUUID()}`;
  await caller.post(path, {});
  const claimed = await caller.post(`${path}/claim?receipts&visibilityMs=${ttlMs}`);
  const [job] = z
    .object({ jobs: z.tuple([z.object({ receipt: z.string() })]) })
    .parse(claimed).jobs;
  return caller.renewal(`${path}/renew?receipt=${job.receipt}&visibilityMs=${ttlMs}`);
}

async function checkHealth(caller: HttpCaller): Promise<Renew> {
  const check: Renew = async () => {
    for (const path of ["/livez", "/readyz"]) {
      // A health check is not tried again, so even a refusal is a fault.
      await caller.ask("GET", path).catch((error: unknown) => assert.fail(String(error)));
    }
    // Like the probes of Kubernetes, the next check needs a new connection.
    caller.close();
    return true;
  };
  await check();
  return check;
}
