/** Redis clients with their default settings, and with their caches. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { createClient } from "redis";
import {
  type Cluster,
  PATIENCE_MS,
  STEADY_LEADER,
  withCluster,
} from "../support/cluster-process.ts";
import { inGo, inJava, inPython } from "../support/redis/libraries.ts";

/** Java compiles its program first. */
const LIMIT_MS = 4 * PATIENCE_MS;

const PROGRAMS = [
  { name: "rueidis", prints: "cached red\ncached blue\n", ...inGo("cache") },
  { name: "redis-py", prints: "python 1 1 1\n".repeat(3), ...inPython("defaults.py", "redis") },
  {
    name: "Redisson and Lettuce",
    prints: "Redisson: 0 stale\nLettuce: 0 stale\n",
    ...inJava("Caches.java"),
  },
];

async function useNodeRedis(cluster: Cluster, id: number): Promise<void> {
  const url = `redis://${cluster.node(id).redis}`;
  const client = await createClient({ url, RESP: 3, clientSideCache: { ttl: 0 } }).connect();
  const hits = (): number => client.clientSideCache?.stats().hitCount ?? 0;
  const untilCached = async (value: string | null): Promise<void> => {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    for (;;) {
      const before = hits();
      if ((await client.get("color")) === value && hits() > before) return;
      await setTimeout(1, undefined, { signal });
    }
  };
  try {
    await untilCached(null);
    await fetch(`http://${cluster.endpoints[id % 3]}/v1/kv/color`, { method: "PUT", body: "red" });
    await untilCached("red");
    for (const value of [..."0123456789", "x".repeat(100_000)]) {
      await client.set("color", value);
      assert.equal(await client.get("color"), value);
    }
    // Packed elements count little, also for the peak.
    await client.rPush("items", Array<string>(1_000).fill("x"));
    await client.del("items");
    await client.pExpire("color", 200);
    await untilCached(null);
    const info = String(await client.info());
    assert.match(info, /used_memory:\d{1,4}\r.*used_memory_peak:1\d{5}\r/su);
    assert.match(info, /arch_bits:64\r.*total_system_memory:\d{9}/su);
  } finally {
    client.destroy();
  }
}

test("clients work with their defaults and their caches", async (context) => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    await cluster.settled(PATIENCE_MS);
    await context.test("node-redis", async () => {
      for (const id of [1, 2, 3]) await useNodeRedis(cluster, id);
    });
    const ports = cluster.nodes.map(({ redis }) => redis.split(":")[1] ?? "");
    for (const { name, prints, command, skip } of PROGRAMS) {
      await context.test(name, { skip }, async () => {
        const [file = "", ...words] = [...command, ...ports];
        const { stdout } = await promisify(execFile)(file, words, { timeout: LIMIT_MS });
        assert.equal(stdout, prints);
      });
    }
  });
});
