/** Values beyond 4 MiB in every protocol, through a follower of a real cluster. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, test } from "node:test";
import { Redis } from "ioredis";
import type { KvClient } from "../../../clients/index.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  startCluster,
  until,
} from "../support/cluster-process.ts";
import { EtcdClient } from "../support/etcd/client.ts";

const MIB = 1024 * 1024;
/** Larger than a frame between members. `LARGE_MIB=32` tries the limit itself. */
const LARGE = randomBytes(Number(process.env["LARGE_MIB"] ?? 9) * MIB);
const TEXT = LARGE.toString("base64").slice(0, LARGE.length);
const ENGINE = process.env["LARGE_ENGINE"] ?? "memory";

let cluster: Cluster;
let leader: number;
let follower: number;
let redis: Redis;
let kv: KvClient;

function redisAt(id: number): Redis {
  return new Redis(`redis://${cluster.node(id).redis}`, { retryStrategy: () => null });
}

/** A failed comparison of such values must not print them. */
function assertLarge(found: unknown, expected: Uint8Array | string = LARGE): void {
  assert.ok(typeof found === "string" || found instanceof Uint8Array, `got ${typeof found}`);
  assert.equal(found.length, expected.length);
  assert.ok(Buffer.from(found).equals(Buffer.from(expected)), "the bytes differ");
}

before(async () => {
  // Other tests share the machine, and after an election the outcome of a write may be unknown.
  const flags = ["--election-timeout-ms", "3000", "--engine", ENGINE];
  cluster = await startCluster({ nodes: 3, etcd: true, flags });
  leader = (await cluster.settled(PATIENCE_MS)).nodeId;
  follower = (leader % 3) + 1;
  redis = redisAt(follower);
  kv = clientOf(cluster);
});

after(async () => {
  redis.disconnect();
  await kv.close();
  await cluster.endAll("SIGKILL");
  cluster.dispose();
});

test("a string may have exactly 32 MiB, and a refusal keeps the connection", async () => {
  const largest = Buffer.alloc(32 * MIB, LARGE);
  assert.equal(await redis.set("k".repeat(2_000), largest, "EX", 600), "OK");
  await assert.rejects(redis.append("k".repeat(2_000), "x"), /exceeds maximum allowed size/u);
  const refusal = /33554433 bytes, and the limit is 33554432.*command-bytes/u;
  await assert.rejects(redis.set("k", Buffer.alloc(32 * MIB + 1)), refusal);
  assertLarge(await redis.getdelBuffer("k".repeat(2_000)), largest);
});

test("Redis clients write and read large elements, in MULTI and scripts too", async () => {
  await redis.multi().hset("hash", "field", LARGE).expire("hash", 600).exec();
  assertLarge(await redis.hgetBuffer("hash", "field"));
  await redis.eval("return redis.call('rpush', 'list', ARGV[1])", 0, LARGE);
  assertLarge(await redis.callBuffer("EVAL", "return redis.call('lpop', 'list')", 0));
  await redis.xadd("stream", "*", "field", LARGE);
  assertLarge((await redis.xrangeBuffer("stream", "-", "+"))[0]?.[1][1]);
  await redis.set("string", LARGE);
  await redis.restore("restored", 0, await redis.dumpBuffer("string"));
  for (const value of await redis.mgetBuffer("string", "restored")) assertLarge(value);
  await redis.flushall();
});

test("a large message reaches a subscriber of another node, and so does the next", async () => {
  const subscriber = redisAt(leader);
  const heard: Buffer[] = [];
  subscriber.on("messageBuffer", (_channel, message) => heard.push(message));
  try {
    await subscriber.subscribe("news");
    const counts = [redis.publish("news", LARGE), redis.publish("news", "next")];
    assert.deepEqual(await Promise.all(counts), [1, 1]);
    await until({ what: "both messages arrive", limitMs: PATIENCE_MS }, () => heard[1]);
    assertLarge(heard[0]);
  } finally {
    subscriber.disconnect();
  }
});

test("a large HTTP write is executed once, and watches and etcd clients see it", async () => {
  const put = { method: "PUT", body: LARGE, headers: { "Idempotency-Key": "large" } };
  const first = await ask(cluster, follower, "/v1/kv/large?explain=true", put);
  assert.equal(first.status, 200, first.body);
  assert.equal((await ask(cluster, leader, "/v1/kv/large?explain=true", put)).body, first.body);
  assertLarge((await kv.get("large"))?.value);
  assertLarge((await kv.list({ prefix: "large" })).items[0]?.value);
  const from = JSON.parse(first.body).revision - 1;
  for await (const event of kv.watch({ keys: ["large"], from })) {
    const [change] = event.kind === "change" ? event.changes : [];
    assertLarge(change?.type === "put" && change.entry.value);
    break;
  }
  const etcd = new EtcdClient(cluster.node(follower).etcd);
  const key = "large";
  const heard: unknown[] = [];
  const quoted = JSON.stringify(LARGE.toString("latin1"));
  const isShown = (message: unknown) => JSON.stringify(message).includes(quoted);
  try {
    assert.ok(isShown(await etcd.call("Range", { key }, "grpc")));
    const watch = etcd.watch((message) => heard.push(message));
    watch.send({ create_request: { key, start_revision: String(from + 1) } });
    const patience = { what: "the event arrives", limitMs: PATIENCE_MS };
    assert.ok(isShown(await until(patience, () => heard[1])));
    watch.cancel();
  } finally {
    etcd.close();
  }
  await redis.flushall();
});

test("transactions, queues and /v1/redis take large values", async () => {
  await kv.txn().put("text", TEXT.slice(0, -1)).commit();
  await kv.txn().append("text", TEXT.slice(-1)).commit();
  const read = await ask(cluster, follower, "/v1/redis", {
    method: "POST",
    body: '["GET","text"]',
  });
  assertLarge(JSON.parse(read.body).result, TEXT);
  const body = JSON.stringify(["SET", "text", TEXT]);
  assert.equal((await ask(cluster, follower, "/v1/redis", { method: "POST", body })).status, 200);
  const added = await ask(cluster, follower, "/v1/queues/jobs", { method: "POST", body: TEXT });
  assert.ok(added.status < 300, added.body);
  const claimed = await ask(cluster, follower, "/v1/queues/jobs/claim", { method: "POST" });
  assert.ok(claimed.body.includes(TEXT), claimed.body.slice(0, 200));
  await redis.flushall();
});

test("a large job can fail, becomes a dead letter, and is listed", async () => {
  const post = (path: string, body = "") => ask(cluster, follower, path, { method: "POST", body });
  await kv.queue("jobs").add({ text: TEXT.slice(100) });
  const claimed = await post("/v1/queues/jobs/claim?receipts=true");
  const [{ receipt }] = JSON.parse(claimed.body).jobs;
  const failed = await post(`/v1/jobs/jobs/release?receipt=${receipt}&error=no&maxDeliveries=1`);
  assert.equal(failed.status, 200, failed.body);
  const listed = await ask(cluster, follower, "/v1/jobs/jobs/list?state=dead");
  const [{ preview, failure }] = JSON.parse(listed.body).jobs;
  assert.ok(`{"text":"${TEXT.slice(100)}`.startsWith(preview), "the beginning is shown as text");
  assert.equal(failure.error, "no");
  await redis.flushall();
});

test("an export with a large value and a large element is imported whole", async () => {
  await kv.put("value", LARGE);
  await redis.hset("hash", "field", LARGE);
  const file: Uint8Array[] = [];
  for await (const { bytes } of kv.exportLines({ prefix: "" })) file.push(bytes);
  await redis.flushall();
  async function* source() {
    yield* file;
  }
  let written = 0;
  for await (const progress of kv.importLines(source())) ({ written } = progress);
  assert.equal(written, 2);
  assertLarge(await redis.getBuffer("value"));
  assertLarge(await redis.hgetBuffer("hash", "field"));
});

test("an explicit limit binds every command that builds a value", async () => {
  await kv.admin.changeSettings({ valueBytesMax: 2_048 });
  const half = "x".repeat(1_500);
  await redis.set("half", half);
  const built = "return redis.call('rpush', 'built', ARGV[1] .. ARGV[1])";
  await assert.rejects(redis.eval(built, 0, half), /limit is 2048.*settings value=N/u);
  const counted = Array.from({ length: 5_000 }, (_, at) => at);
  await assert.rejects(redis.pfadd("built", ...counted), /limit is 2048/u);
  const commands = [
    ["APPEND", "half", half],
    ["SETRANGE", "built", 2_048, "x"],
    ["SETBIT", "built", 8 * 2_048, 1],
    ["BITFIELD", "built", "SET", "u8", 8 * 2_048, 1],
  ] as const;
  for (const [name, ...words] of commands) {
    await assert.rejects(redis.call(name, ...words), /exceeds maximum/u, name);
    const script = redis.eval("return redis.call(unpack(ARGV))", 0, name, ...words);
    await assert.rejects(script, /exceeds maximum/u, name);
  }
  await assert.rejects(kv.txn().append("half", half).commit(), { code: "WRITE_TOO_LARGE" });
  await assert.rejects(kv.put("built", half + half), /2048 bytes.*settings value=N/u);
  assert.deepEqual([await redis.strlen("half"), await redis.exists("built")], [1_500, 0]);
});
