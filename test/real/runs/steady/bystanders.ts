/** Small writes and reads beside a load, at a fixed rate, so that a pause counts in full. */
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import type { Cluster } from "../../support/cluster-process.ts";

const EVERY_MS = 20;

/** Returns the 99th percentile of their latencies at all nodes. A failed command rejects. */
export async function bystandersP99Ms(cluster: Cluster, durationMs: number): Promise<number> {
  const clients = cluster.nodes.map(({ redis }) => new Redis.Redis(`redis://${redis}`));
  const timed = async (answer: Promise<unknown>): Promise<number> => {
    const fromMs = performance.now();
    await answer;
    return performance.now() - fromMs;
  };
  const calls: Promise<PromiseSettledResult<number>[]>[] = [];
  try {
    await Promise.all(clients.map((client) => client.ping()));
    const untilMs = performance.now() + durationMs;
    for (let round = 0; performance.now() < untilMs; round += 1) {
      const answers = clients.map((client) =>
        timed(round % 2 === 0 ? client.set("small", round) : client.get("small")),
      );
      calls.push(Promise.allSettled(answers));
      await sleep(EVERY_MS);
    }
    const latencies = (await Promise.all(calls)).flat().map((call) => {
      if (call.status === "rejected") throw call.reason;
      return call.value;
    });
    return latencies.sort((one, other) => one - other)[Math.floor(0.99 * latencies.length)] ?? 0;
  } finally {
    for (const client of clients) client.disconnect();
  }
}
