/** Clients with Sentinels survive a node that hangs, and a rolling restart. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import {
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  STEADY_LEADER,
  until,
  withCluster,
} from "../support/cluster-process.ts";

function portsOf({ nodes }: Cluster, kind: "redis" | "sentinel"): readonly number[] {
  return nodes.map((node) => Number(node[kind].split(":")[1]));
}

function addressesOf(cluster: Cluster, kind: "redis" | "sentinel") {
  return portsOf(cluster, kind).map((port) => ({ host: "127.0.0.1", port }));
}

async function nodeRedisSurvivesHang(cluster: Cluster): Promise<void> {
  const sentinelRootNodes = addressesOf(cluster, "sentinel");
  const client = createSentinel({ name: "mymaster", sentinelRootNodes });
  // The library reports each lost connection, and goes on.
  await client.on("error", () => {}).connect();
  await client.set("greeting", "hello");
  const port = client.getMasterNode()?.port ?? 0;
  const hanging = cluster.process(portsOf(cluster, "redis").indexOf(port) + 1);
  hanging.signal("SIGSTOP");
  try {
    await until({ what: "the client has another node", limitMs: PATIENCE_MS }, () => {
      const now = client.getMasterNode();
      return now?.port === port ? undefined : now;
    });
    assert.equal(await client.get("greeting"), "hello");
  } finally {
    hanging.signal("SIGCONT");
    await client.destroy();
  }
  await everybodyReady(cluster);
}

/** Several commands of each connection are under way, so that some wait when the node stops. */
async function restartsFailNothing(cluster: Cluster): Promise<void> {
  const clients = (["sentinel", "redis"] as const).map((kind) =>
    new Redis({ name: "mymaster", sentinels: addressesOf(cluster, kind) }).on("error", () => {}),
  );
  let isOver = false;
  const count = async (client: Redis, key: string): Promise<void> => {
    for (let next = 1; !isOver; next += 1) {
      assert.equal(await client.incr(key), next);
      // The pause leaves the processor to the node that starts.
      await setTimeout(next % 10);
    }
  };
  const restart = async (): Promise<void> => {
    for (const { id } of cluster.nodes.toReversed()) {
      await Promise.all(clients.map((client) => client.ping()));
      await cluster.end(id, "SIGTERM");
      cluster.start(id);
      await everybodyReady(cluster);
    }
  };
  const counting = clients.flatMap((client, at) =>
    ["a", "b", "c"].map((key) => count(client, `${key}${at}`)),
  );
  const restarting = restart().finally(() => {
    isOver = true;
  });
  try {
    await Promise.all([restarting, ...counting]);
  } finally {
    for (const client of clients) client.disconnect();
  }
}

test("Redis clients with Sentinels go on", async (context) => {
  await withCluster({ nodes: 3, sentinel: true, flags: STEADY_LEADER }, async (cluster) => {
    await everybodyReady(cluster);
    await context.test("node-redis, when its node hangs", () => nodeRedisSurvivesHang(cluster));
    await context.test("a rolling restart fails no INCR, and counts none twice", () =>
      restartsFailNothing(cluster),
    );
  });
});
