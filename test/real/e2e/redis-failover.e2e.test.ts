/**
 * Clients with Sentinels survive a node that hangs, and a rolling restart. The nodes' messages are
 * delayed, since a change of the leader is otherwise over before a second write meets it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import {
  ask,
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  STEADY_LEADER,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { between } from "../support/proxy/peer-network.ts";
import { networkFor } from "../support/troubles/causes.ts";

const NODES = [1, 2, 3];
const DELAY_MS = 10;
/** A node holds a write for about this long while it has no leader. */
const LEADER_PATIENCE_MS = 900;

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

/** The Redis port would repeat a refused write, so these clients use plain HTTP. */
async function stopRefusesNothing(cluster: Cluster): Promise<void> {
  const { nodeId: leader } = await cluster.settled(PATIENCE_MS);
  const early: string[] = [];
  let written = 0;
  let isOver = false;
  const write = async (id: number): Promise<void> => {
    for (let turn = 0; !isOver; turn += 1) {
      const sinceMs = performance.now();
      const { status, body } = await ask(cluster, id, "/v1/kv/plain", { method: "PUT", body: "v" });
      if (status === 200) written += 1;
      else if (performance.now() - sinceMs < LEADER_PATIENCE_MS) early.push(body);
      await setTimeout((written + turn) % 20);
    }
  };
  const flow = async (): Promise<void> => {
    const enough = written + 100;
    await until(
      { what: "writes succeed", limitMs: PATIENCE_MS },
      () => written > enough || undefined,
    );
  };
  const stop = async (): Promise<void> => {
    await flow();
    await cluster.end(leader, "SIGTERM");
    await flow();
  };
  const writers = NODES.flatMap((id) =>
    id === leader ? [] : Array.from({ length: 16 }, () => id),
  );
  const stopping = stop().finally(() => {
    isOver = true;
  });
  await Promise.all([stopping, ...writers.map(write)]);
  assert.deepEqual(early, []);
}

test("Redis clients with Sentinels go on", async (context) => {
  const { network, standBefore } = networkFor(context);
  network.set(between(NODES, NODES), { kind: "slow", delayMs: DELAY_MS });
  const options = { nodes: NODES.length, sentinel: true, flags: STEADY_LEADER, standBefore };
  await withCluster(options, async (cluster) => {
    await everybodyReady(cluster);
    await context.test("node-redis, when its node hangs", () => nodeRedisSurvivesHang(cluster));
    await context.test("a rolling restart fails no INCR, and counts none twice", () =>
      restartsFailNothing(cluster),
    );
    await context.test("a clean stop of the leader refuses no write at the other nodes", () =>
      stopRefusesNothing(cluster),
    );
  });
});
