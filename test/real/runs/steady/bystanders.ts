/**
 * Small writes and reads beside a load, at a fixed rate, so that a pause counts in full. Each call
 * has a connection to itself. On a shared one, a read waits for the write before it, so the calls
 * would measure their own queue.
 */
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import type { Cluster } from "../../support/cluster-process.ts";

const EVERY_MS = 20;
const WITHOUT_HANDSHAKE = {
  enableReadyCheck: false,
  disableClientInfo: true,
  protocol: 2,
} as const;

/** The connections to one node. */
class Bystanders {
  readonly #address: string;
  readonly #idle: Redis.Redis[] = [];

  constructor(address: string) {
    this.#address = address;
  }

  async latencyMs(round: number): Promise<number> {
    const fromMs = performance.now();
    const client =
      this.#idle.pop() ?? new Redis.Redis(`redis://${this.#address}`, WITHOUT_HANDSHAKE);
    try {
      await (round % 2 === 0 ? client.set("small", round) : client.get("small"));
      return performance.now() - fromMs;
    } finally {
      this.#idle.push(client);
    }
  }

  close(): void {
    for (const client of this.#idle) client.disconnect();
  }
}

/** Returns the 99th percentile of their latencies at all nodes. A failed command rejects. */
export async function bystandersP99Ms(cluster: Cluster, durationMs: number): Promise<number> {
  const nodes = cluster.nodes.map(({ redis }) => new Bystanders(redis));
  const calls: Promise<PromiseSettledResult<number>[]>[] = [];
  const untilMs = performance.now() + durationMs;
  for (let round = 0; performance.now() < untilMs; round += 1) {
    calls.push(Promise.allSettled(nodes.map((node) => node.latencyMs(round))));
    await sleep(EVERY_MS);
  }
  const settled = (await Promise.all(calls)).flat();
  for (const node of nodes) node.close();
  const latencies = settled.map((call) => {
    if (call.status === "rejected") throw call.reason;
    return call.value;
  });
  return latencies.sort((one, other) => one - other)[Math.floor(0.99 * latencies.length)] ?? 0;
}
