/** Calls to one node. None is repeated, so that no write outlives the fault that interrupts it. */
import { z } from "zod";
import { listResponseSchema } from "../../../../clients/contract.ts";
import { until } from "../../support/cluster-process.ts";
import type { Changes, State } from "./ledger.ts";
import { GUEST_PATIENCE_MS } from "./rig.ts";

/** qemu accepts a connection even if the guest never answers it. */
const PROBE_TIMEOUT_MS = 5_000;
const writtenSchema = z.object({ revision: z.number() });

export async function call(url: string, method = "GET", body?: string): Promise<unknown> {
  const signal = AbortSignal.timeout(GUEST_PATIENCE_MS);
  const response = await fetch(url, { method, body: body ?? null, signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text}`);
  return JSON.parse(text);
}

/** `assertAlive` ends the wait for a node that has exited. */
export async function untilReady(url: string, assertAlive?: () => void): Promise<void> {
  await until({ what: "the node is ready", limitMs: GUEST_PATIENCE_MS }, async () => {
    assertAlive?.();
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    const response = await fetch(`${url}/readyz`, { signal }).catch(() => undefined);
    await response?.body?.cancel();
    return response?.ok || undefined;
  });
}

/** Sends a put, a delete or a transaction, and returns its revision. */
export async function write(url: string, changes: Changes): Promise<number> {
  const then = [...changes].map(([key, value]) => {
    return { op: value === undefined ? "delete" : "put", key, value };
  });
  const single = then.length === 1 ? then[0] : undefined;
  const answer = await (single === undefined
    ? call(`${url}/v1/txn`, "POST", JSON.stringify({ then }))
    : call(`${url}/v1/kv/${single.key}`, single.op.toUpperCase(), single.value));
  return writtenSchema.parse(answer).revision;
}

export async function readState(url: string): Promise<State> {
  const values = new Map<string, unknown>();
  let query = "";
  for (;;) {
    const { items, revision, cursor } = listResponseSchema.parse(
      await call(`${url}/v1/kv${query}`),
    );
    for (const { key, value } of items) values.set(key, value);
    if (cursor === undefined) return { revision, values };
    query = `?cursor=${encodeURIComponent(cursor)}`;
  }
}

/** A short history keeps snapshots small, and so makes them frequent. */
export async function shortenHistory(url: string): Promise<void> {
  await call(`${url}/v1/cluster/settings`, "PATCH", JSON.stringify({ historyMs: 1000 }));
}
