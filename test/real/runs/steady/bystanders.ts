/**
 * Small writes and reads beside a load, at a fixed rate, so that a pause counts in full. Each call
 * has a connection to itself. On a shared one, a read waits for the write before it, so the calls
 * would measure their own queue.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { Bystander } from "../../support/bystander/bystander.ts";
import type { Cluster } from "../../support/cluster-process.ts";
import { quantile } from "../losses/report.ts";

const EVERY_MS = 20;
const WITHOUT_HANDSHAKE = {
  enableReadyCheck: false,
  disableClientInfo: true,
  protocol: 2,
} as const;

/** Returns the 99th percentile of their latencies at all nodes. A failed command rejects. */
export async function bystandersP99Ms(cluster: Cluster, durationMs: number): Promise<number> {
  const bystander = new Bystander();
  const pools = cluster.nodes.map(({ redis }) => {
    const idle: Redis.Redis[] = [];
    bystander.repeatAtRate(async (round) => {
      const client = idle.pop() ?? new Redis.Redis(`redis://${redis}`, WITHOUT_HANDSHAKE);
      const reply = round % 2 === 0 ? client.set("small", round) : client.get("small");
      await reply.finally(() => idle.push(client));
    }, EVERY_MS);
    return idle;
  });
  await sleep(durationMs);
  const { latenciesMs, errors } = await bystander.stop();
  for (const client of pools.flat()) client.disconnect();
  assert.deepEqual(errors, []);
  return quantile(latenciesMs, 0.99);
}
