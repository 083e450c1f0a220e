/**
 * Tests each part of the product once on a real cluster. These are the end-to-end tests of `npm
 * test`.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { constants, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Redis } from "ioredis";
import type { KvClient } from "../../../clients/index.ts";
import { newToken } from "../../../server/api/access/token.ts";
import {
  ask,
  type Cluster,
  type ClusterNode,
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  readOwnRecord,
  STEADY_LEADER,
  serverScript,
  startCluster,
  until,
  withCluster,
} from "../support/cluster-process.ts";

/** The number of acknowledged writes before the leader is killed, and again after it. */
const WRITES = 50;
/** A busy cluster may have used so many revisions after its last backup. */
const LOST_REVISIONS = 1_000_000_000;

let cluster: Cluster;
let kv: KvClient;

before(async () => {
  cluster = await startCluster({ nodes: 3, flags: STEADY_LEADER });
  kv = clientOf(cluster);
  await cluster.settled(PATIENCE_MS);
});

after(async () => {
  await kv.close();
  cluster.dispose();
});

/** Runs `raft-kv` on the cluster. Resolves with its exit code and its output. */
function raftKv(...words: readonly string[]): Promise<readonly [code: number, output: string]> {
  const env = { ...process.env, RAFT_KV_ENDPOINTS: cluster.endpoints.join() };
  return new Promise((resolve) => {
    execFile(process.execPath, [serverScript(), ...words], { env }, (error, output) => {
      resolve([error === null ? 0 : Number(error.code ?? -1), output]);
    });
  });
}

/** Checks a node's replies to commands that a Redis client sends together. */
async function redis(node: ClusterNode, lines: readonly string[], replies: string): Promise<void> {
  const [host = "", port] = node.redis.split(":");
  const socket = connect(Number(port), host);
  let answer = "";
  socket.on("data", (bytes) => {
    answer += bytes.toString("latin1");
    if (answer.length >= replies.length || !replies.startsWith(answer)) socket.end();
  });
  socket.write(lines.map((line) => `${line}\r\n`).join(""));
  await once(socket, "close");
  assert.equal(answer, replies);
}

/** Returns the flags with which a process has opened the segments of its log. */
function segmentFlagsOf(pid: number): readonly number[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      if (!/\/wal-\d+\.log$/u.test(readlinkSync(`/proc/${pid}/fd/${fd}`))) return [];
      const info = readFileSync(`/proc/${pid}/fdinfo/${fd}`, "utf8");
      return [Number.parseInt(/^flags:\s+(\d+)/mu.exec(info)?.[1] ?? "", 8)];
    } catch (error) {
      // The descriptor was closed meanwhile.
      if (Object(error).code === "ENOENT") return [];
      throw error;
    }
  });
}

test("what one node takes by HTTP, all nodes answer", async () => {
  const put = { method: "PUT", body: "hello", headers: { "if-none-match": "*" } };
  assert.equal((await ask(cluster, 1, "/v1/kv/greeting", put)).status, 200);
  assert.equal((await ask(cluster, 2, "/v1/kv/greeting", put)).status, 412);
  for (const { id } of cluster.nodes) {
    assert.equal((await ask(cluster, id, "/v1/kv/greeting?raw")).body, "hello");
  }
});

test("Each node writes its log through descriptors with O_DSYNC", {
  skip: process.platform !== "linux" && "needs /proc",
}, () => {
  for (const { id } of cluster.nodes) {
    const { pid } = cluster.process(id);
    const writers = segmentFlagsOf(pid).filter((flags) => (flags & constants.O_RDWR) !== 0);
    assert.ok(writers.length > 0, "a segment is open");
    for (const flags of writers) assert.equal(flags & constants.O_DSYNC, constants.O_DSYNC);
  }
});

test("Redis clients and HTTP share the keys", async () => {
  await redis(
    cluster.node(1),
    ["SET stock 41", "INCR stock", "GET stock"],
    "+OK\r\n:42\r\n$2\r\n42\r\n",
  );
  assert.equal((await kv.get("stock"))?.value, "42");
});

test("A Redis message reaches the subscribers of another node", async (context) => {
  const subscriber = new Redis(cluster.node(2).redis);
  const publisher = new Redis(cluster.node(1).redis);
  context.after(() => {
    for (const client of [subscriber, publisher]) client.disconnect();
  });
  const messages: string[] = [];
  subscriber.on("message", (_channel, message) => messages.push(message));
  await subscriber.subscribe("news");
  // The other nodes hear of a subscription a little later.
  const first = await until({ what: "a message arrives", limitMs: PATIENCE_MS }, async () => {
    await publisher.publish("news", "hello");
    return messages[0];
  });
  assert.equal(first, "hello");
});

test("a transaction does all that it says, or nothing", async () => {
  const { succeeded } = await kv.txn().ifAbsent("a").put("a", "1").put("b", "2").commit();
  assert.ok(succeeded);
  assert.ok(!(await kv.txn().ifAbsent("a").put("b", "3").commit()).succeeded);
  assert.equal((await kv.get("b"))?.value, "2");
});

test("a watch tells each change once", async () => {
  const { revision } = await kv.put("job/1", "waiting");
  await kv.put("job/1", "done");
  await kv.delete("job/1");
  const seen: string[] = [];
  for await (const event of kv.watch({ prefix: "job/", from: revision })) {
    if (event.kind === "change") seen.push(...event.changes.map(({ type }) => type));
    if (seen.includes("delete")) break;
  }
  assert.deepEqual(seen, ["put", "delete"]);
});

test("a lock has one holder, and who wrote under an older one is refused", async () => {
  const first = await kv.elect("leader", { ttlMs: 5_000 });
  await kv.put("config", "by the first", { lock: first });
  const next = kv.elect("leader", { ttlMs: 5_000 });
  await first.release();
  const second = await next;
  assert.ok(second.token > first.token);
  await assert.rejects(kv.put("config", "too late", { lock: first }));
  assert.equal((await kv.get("config"))?.value, "by the first");
  await second.release();
});

test("a key with a time to live expires", async () => {
  await kv.put("session", "ana", { ttlMs: 3_000 });
  assert.equal((await kv.get("session"))?.value, "ana");
  const patience = { what: "the key expires", limitMs: PATIENCE_MS };
  await until(patience, async () => ((await kv.get("session")) === undefined ? true : undefined));
});

test("the command line writes, reads, and says by its exit code what became of it", async () => {
  assert.equal((await raftKv("put", "color", "blue"))[0], 0);
  assert.deepEqual(await raftKv("get", "color"), [0, "blue\n"]);
  assert.deepEqual(await raftKv("get", "colour"), [1, ""]);
});

test("each node shows its dashboard, its API and its figures", async () => {
  const html = { headers: { accept: "text/html" } };
  assert.match((await ask(cluster, 3, "/", html)).body, /<title>/u);
  assert.match((await ask(cluster, 3, "/openapi.json")).body, /"\/v1\/kv\/\{key\}"/u);
  assert.match((await ask(cluster, 3, "/metrics")).body, /^raft_kv_\w+/mu);
});

test("a new cluster begins with a backup of this one, and repeats no revision", async () => {
  const file = join(cluster.node(1).directory, "..", "all.backup");
  assert.equal((await raftKv("backup", file))[0], 0);
  const lost = await kv.put("after the backup", "x");
  await withCluster({ nodes: 1, flags: ["--restore", file] }, async (restored) => {
    assert.equal((await ask(restored, 1, "/v1/kv/greeting?raw")).body, "hello");
    const written = await ask(restored, 1, "/v1/kv/next", { method: "PUT", body: "x" });
    const { revision } = JSON.parse(written.body);
    assert.ok(
      revision > lost.revision + LOST_REVISIONS,
      `${revision} is beyond all lost revisions`,
    );
  });
});

test("a node with an admin's token asks every caller for a token", async () => {
  const token = newToken();
  const file = join(cluster.node(1).directory, "..", "admin-token");
  writeFileSync(file, token, { mode: 0o600 });
  await withCluster({ nodes: 1, token, flags: ["--admin-token-file", file] }, async (guarded) => {
    const put = { method: "PUT", body: "x" };
    const asAdmin = { ...put, headers: { authorization: `Bearer ${token}` } };
    assert.equal((await ask(guarded, 1, "/v1/kv/a", asAdmin)).status, 200);
    assert.equal((await ask(guarded, 1, "/v1/kv/a", put)).status, 401);
    await redis(guarded.node(1), ["GET a"], "-NOAUTH Authentication required.\r\n");
  });
});

test("nothing acknowledged is lost when the leader is killed, and the client goes on", async () => {
  const { nodeId } = await cluster.leader();
  for (let i = 0; i < WRITES; i += 1) await kv.put(`kept/${i}`, "x");
  await cluster.end(nodeId, "SIGKILL");
  let revision = 0;
  for (let i = WRITES; i < 2 * WRITES; i += 1) ({ revision } = await kv.put(`kept/${i}`, "x"));
  assert.equal(await kv.count("kept/"), 2 * WRITES);
  cluster.start(nodeId);
  const last = await readOwnRecord(cluster, nodeId, `kept/${2 * WRITES - 1}`, revision);
  assert.equal(last.revision, revision, "it has what was written while it was away");
  await everybodyReady(cluster);
});

test("all nodes are stopped, started again, and have their data", {
  skip: process.platform === "win32" && "needs SIGTERM",
}, async () => {
  const exits = await cluster.endAll("SIGTERM");
  assert.deepEqual(new Set(exits.map(({ code }) => code)), new Set([0]));
  cluster.startAll();
  await cluster.settled(PATIENCE_MS);
  assert.equal(await kv.count("kept/"), 2 * WRITES);
});
