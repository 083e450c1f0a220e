/**
 * Tests libraries for Redis channels on a real cluster. Each publishes and subscribes at different
 * nodes.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createAdapter } from "@socket.io/redis-adapter";
import { RedisPubSub } from "graphql-redis-subscriptions";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { inPython } from "../support/redis/libraries.ts";

const NODES = [1, 2, 3] as const;
const PATIENCE = { what: "a message arrives", limitMs: PATIENCE_MS };

function portOf(cluster: Cluster, id: number): number {
  return Number(cluster.node(id).redis.split(":")[1]);
}

/** How to end the clients of a test. One that is left keeps the process alive. */
type Ends = (() => unknown)[];

/** Ends the clients before the nodes, also if the test fails, beginning with the last one. */
async function withClients(run: (cluster: Cluster, ends: Ends) => Promise<void>): Promise<void> {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const ends: Ends = [];
    try {
      await cluster.settled(PATIENCE_MS);
      await run(cluster, ends);
    } finally {
      for (const end of ends.reverse()) await end();
    }
  });
}

function ioredisOf(cluster: Cluster, id: number, ends: Ends): Redis {
  const redis = new Redis(portOf(cluster, id), { retryStrategy: () => 100 });
  // It reports each failed attempt to connect to the killed node.
  redis.on("error", () => {});
  ends.push(() => redis.disconnect());
  return redis;
}

test("subscribers at all nodes get each message, also after a node was killed", async () => {
  await withClients(async (cluster, ends) => {
    const heard = new Map<string, string[]>();
    const subscribers = NODES.map((id) => ioredisOf(cluster, id, ends));
    for (const [at, subscriber] of subscribers.entries()) {
      const texts: string[] = [];
      heard.set(`ioredis ${at + 1}`, texts);
      subscriber.on("message", (_channel, text) => texts.push(text));
      await subscriber.subscribe("news");
    }
    await Promise.all(
      ([2, 3] as const).map(async (RESP) => {
        const url = `redis://${cluster.node(RESP).redis}`;
        const client = createClient({ url, RESP, socket: { reconnectStrategy: () => 100 } });
        client.on("error", () => {});
        ends.push(() => client.destroy());
        await client.connect();
        const texts: string[] = [];
        heard.set(`node-redis ${RESP}`, texts);
        await client.pSubscribe("n*", (text) => texts.push(text));
      }),
    );
    const publishers = NODES.map((id) => ioredisOf(cluster, id, ends));
    for (const count of [1, 2, 3]) {
      for (const [at, publisher] of publishers.entries()) {
        assert.equal(await publisher.publish("news", `node ${at + 1}: ${count}`), 5);
      }
    }
    await until(PATIENCE, async () =>
      [...heard.values()].every(({ length }) => length === 9) ? true : undefined,
    );
    // Messages of one publisher keep their order. Those of two may overtake each other.
    for (const [who, texts] of heard) {
      for (const id of NODES) {
        const own = texts.filter((text) => text.startsWith(`node ${id}`));
        assert.deepEqual(own, [`node ${id}: 1`, `node ${id}: 2`, `node ${id}: 3`], who);
      }
    }

    cluster.process(2).signal("SIGKILL");
    await cluster.process(2).exited;
    await until({ ...PATIENCE, what: "node 1 forgets the subscribers of node 2" }, async () => {
      const counts = await publishers[0]?.pubsub("NUMSUB", "news");
      return counts?.[1] === 2 || undefined;
    });
    // The other nodes disconnect their subscribers, which may have missed a message of node 2.
    await until({ ...PATIENCE, what: "the three others subscribe again" }, async () =>
      (await publishers[0]?.publish("news", "while it is down")) === 3 ? true : undefined,
    );
    cluster.start(2);
    await until({ ...PATIENCE, what: "all subscribe again" }, async () =>
      (await publishers[0]?.publish("news", "again")) === 5 ? true : undefined,
    );
    await until(PATIENCE, async () =>
      [...heard.values()].every((texts) => texts.includes("again")) ? true : undefined,
    );
    await cluster.settled(PATIENCE_MS);
  });
});

test("servers of socket.io reach each other's clients", async () => {
  await withClients(async (cluster, ends) => {
    const servers = await Promise.all(
      [1, 2].map(async (id) => {
        const publisher = ioredisOf(cluster, id, ends);
        const subscriber = ioredisOf(cluster, id, ends);
        const http = createServer();
        const server = new Server(http, { adapter: createAdapter(publisher, subscriber) });
        await new Promise<void>((resolve) => {
          http.listen(0, "127.0.0.1", resolve);
        });
        ends.push(async () => {
          await server.close();
          // The adapter still unsubscribes, and a command is answered after all earlier ones.
          await subscriber.ping();
        });
        return { server, port: (http.address() as AddressInfo).port };
      }),
    );
    const [here, there] = servers;
    assert.ok(here !== undefined && there !== undefined);
    there.server.on("connection", (socket) => void socket.join("room"));
    const browser = io(`http://127.0.0.1:${there.port}`, { transports: ["websocket"] });
    ends.push(() => browser.close());
    const greeting = new Promise((resolve) => {
      browser.on("greeting", resolve);
    });
    // This counts the servers with PUBSUB NUMSUB, and collects their answers.
    await until({ ...PATIENCE, what: "both servers know the client" }, async () =>
      (await here.server.in("room").fetchSockets()).length === 1 ? true : undefined,
    );
    here.server.to("room").emit("greeting", "hello");
    assert.equal(await greeting, "hello");
  });
});

test("subscriptions of GraphQL get what another node publishes", async () => {
  await withClients(async (cluster, ends) => {
    const [here, there] = [1, 2].map((id) => {
      const connection = { host: "127.0.0.1", port: portOf(cluster, id) };
      const channels = new RedisPubSub({ connection });
      ends.push(() => channels.close());
      return channels;
    });
    assert.ok(here !== undefined && there !== undefined);
    const events = here.asyncIterableIterator<{ readonly text: string }>("messages");
    const next = events.next();
    await until({ ...PATIENCE, what: "it subscribes" }, async () => {
      const [, count] = (await there.getPublisher().call("PUBSUB", "NUMSUB", "messages")) as [
        string,
        number,
      ];
      return count === 1 ? true : undefined;
    });
    // The library drops a message that arrives together with the reply to SUBSCRIBE.
    await here.getSubscriber().ping();
    await there.publish("messages", { text: "hello" });
    assert.deepEqual(await next, { done: false, value: { text: "hello" } });
    await events.return?.();
  });
});

const redisPy = inPython("channels.py", "redis");

test("redis-py subscribes and publishes", { skip: redisPy.skip }, async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await cluster.settled(PATIENCE_MS);
    const ports = [1, 2].map((id) => String(portOf(cluster, id)));
    const options = { encoding: "utf8", timeout: PATIENCE_MS } as const;
    const [python = "", ...words] = redisPy.command;
    assert.deepEqual(execFileSync(python, [...words, ...ports], options).split("\n"), [
      "1 1",
      "message:hello pmessage:fire",
      "[('news', 1)] ['news'] 1",
      "",
    ]);
  });
});
