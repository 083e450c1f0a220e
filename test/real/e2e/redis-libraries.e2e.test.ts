/**
 * Runs locks, limits, sessions and caches that were made for Redis, as they are. Each program uses
 * all nodes, so most of its scripts go to the leader by way of another node.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { PATIENCE_MS, STEADY_LEADER, withCluster } from "../support/cluster-process.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";

const LOCKS = `
import Redis from "ioredis";
import Redlock from "redlock";
import { Mutex, Semaphore } from "redis-semaphore";

const clients = process.argv.slice(1).map((port) => new Redis(Number(port)));
for (const client of clients) {
  const redlock = new Redlock([client], { retryCount: 5 });
  const lock = await redlock.lock("resource", 600_000);
  await redlock.lock("resource", 600_000).then(() => console.log("two owners"), () => {});
  await (await lock.extend(600_000)).unlock();
  console.log("redlock");
}
let sum = 0;
await Promise.all(clients.map(async (client) => {
  const mutex = new Mutex(client, "sum", { lockTimeout: 600_000, acquireTimeout: 600_000 });
  await mutex.acquire();
  const before = sum;
  await client.ping();
  sum = before + 1;
  await mutex.release();
}));
console.log("mutex", sum);
process.exit();
`;

const LIMITERS = `
import Redis from "ioredis";
import { RedisStore } from "rate-limit-redis";
import { RateLimiterRedis } from "rate-limiter-flexible";

const clients = process.argv.slice(1).map((port) => new Redis(Number(port)));
const refused = (reason) => {
  if (reason instanceof Error) throw reason;
  return "refused";
};
const consumed = [];
for (const storeClient of [...clients, clients[0]]) {
  const limiter = new RateLimiterRedis({ storeClient, points: 3, duration: 600 });
  consumed.push(await limiter.consume("somebody").then(({ consumedPoints }) => consumedPoints, refused));
}
console.log("rate-limiter-flexible", ...consumed);
const hits = [];
for (const client of clients) {
  const store = new RedisStore({ sendCommand: (name, ...words) => client.call(name, ...words) });
  store.init({ windowMs: 600_000 });
  hits.push((await store.increment("somebody")).totalHits);
}
console.log("rate-limit-redis", ...hits);
process.exit();
`;

const STORES = `
import express from "express";
import session from "express-session";
import { RedisStore as SessionStore } from "connect-redis";
import { createClient } from "redis";
import KeyvRedis from "@keyv/redis";
import Keyv from "keyv";

const urls = process.argv.slice(1).map((port) => "redis://127.0.0.1:" + port);
const servers = await Promise.all(urls.map(async (url) => {
  const client = await createClient({ url }).connect();
  const app = express();
  const options = { secret: "none", resave: false, saveUninitialized: false };
  app.use(session({ store: new SessionStore({ client }), ...options }));
  app.get("/", ({ session }, response) => {
    session.visits = (session.visits ?? 0) + 1;
    response.send(String(session.visits));
  });
  return await new Promise((resolve) => {
    const server = app.listen(0, "127.0.0.1", () => resolve(server));
  });
}));
const visits = [];
let cookie = "";
for (const server of servers) {
  const answer = await fetch("http://127.0.0.1:" + server.address().port, { headers: { cookie } });
  cookie ||= answer.headers.get("set-cookie").split(";")[0];
  visits.push(await answer.text());
}
console.log("connect-redis", ...visits);
const [first, second] = urls.map((url) => new Keyv(new KeyvRedis(url), { namespace: "cache" }));
await first.set("color", { name: "blue" }, 600_000);
const { name } = await second.get("color");
await second.clear();
console.log("keyv", name, await first.get("color"));
process.exit();
`;

async function linesOf(words: readonly string[]): Promise<readonly string[]> {
  const child = spawn(process.execPath, words, {
    cwd: LIBRARIES,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 3 * PATIENCE_MS,
  });
  return (await text(child.stdout)).trim().split("\n");
}

test("libraries work as they are", async (context) => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    await cluster.settled(PATIENCE_MS);
    const ports = [1, 2, 3].map((id) => cluster.node(id).redis.split(":")[1] ?? "");
    const run = (program: string): Promise<readonly string[]> =>
      linesOf(["--input-type=module", "-e", program, ...ports]);
    const skip = skipWithout("redlock");
    await context.test("redlock and redis-semaphore", { skip }, async () => {
      assert.deepEqual(await run(LOCKS), ["redlock", "redlock", "redlock", "mutex 3"]);
    });
    await context.test("rate-limiter-flexible and rate-limit-redis", { skip }, async () => {
      assert.deepEqual(await run(LIMITERS), [
        "rate-limiter-flexible 1 2 3 refused",
        "rate-limit-redis 1 2 3",
      ]);
    });
    await context.test("connect-redis and keyv", { skip }, async () => {
      assert.deepEqual(await run(STORES), ["connect-redis 1 2 3", "keyv blue undefined"]);
    });
  });
});
