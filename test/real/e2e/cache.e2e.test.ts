/** Quotas that evict, on real nodes: as operators see them, and beside sessions and a job queue. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { assertAccessible, browse, skip as skipBrowser } from "../support/browser.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { inPython, LIBRARIES, skipWithout } from "../support/redis/libraries.ts";

const LIMIT_MS = 15 * PATIENCE_MS;

/** Returns what the command prints, also if it fails. */
async function type(cluster: Cluster, ...words: readonly string[]): Promise<string> {
  const line = [serverScript(), ...words, "--endpoint", cluster.urlOf(1)];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, line).catch(
    (failed: { readonly stdout: string; readonly stderr: string }) => failed,
  );
  return stdout + stderr;
}

async function evictOverHttp(cluster: Cluster): Promise<void> {
  const kv = clientOf(cluster);
  assert.equal(await type(cluster, "quota", "c/", "--max-keys", "1", "--evict", "volatile"), "");
  await kv.put("c/ending", "v", { ttl: "1h" });
  const { revision } = await kv.put("c/forever", "v");
  for await (const event of kv.watch({ prefix: "c/", from: revision })) {
    if (event.kind !== "change") continue;
    assert.deepEqual(event.changes, [{ type: "delete", key: "c/ending", cause: "evicted" }]);
    assert.match(await type(cluster, "undo", `${event.revision}`), /evicted.*nothing changed/u);
    break;
  }
  await assert.rejects(kv.put("c/more", "v"), { code: "QUOTA_EXCEEDED" });
  for (const key of ["c/forever", "c/ending", "other"]) await ask(cluster, 2, `/v1/kv/${key}`);
  const { body } = await ask(cluster, 2, "/metrics");
  for (const name of ["cache_hits", "cache_misses", "evicted_keys"]) {
    assert.match(body, new RegExp(`^raft_kv_${name}_total(\\{.*\\})? 1$`, "mu"));
  }
  for (const wrong of ['{"evict":"allkeys"}', '{"keysMax":1,"evict":"lru"}']) {
    const { status } = await ask(cluster, 1, "/v1/quotas", { method: "PUT", body: wrong });
    assert.equal(status, 400, wrong);
  }
  await kv.admin.setQuota("c/", { keysMax: 2 });
  assert.equal((await kv.admin.quotas())[0]?.evict, undefined, "a change replaces the policy");
  await kv.close();
}

async function evictOverRedis(cluster: Cluster): Promise<void> {
  const kv = clientOf(cluster);
  await kv.admin.setQuota("", { bytesMax: 50_000_000, evict: "allkeys" }, { db: 1 });
  await kv.admin.setQuota("part:", { keysMax: 1, evict: "allkeys" }, { db: 2 });
  await kv.close();
  const redis = new Redis(`redis://${cluster.node(2).redis}/1`);
  try {
    await redis.get("page");
    const policy = async () => String(await redis.config("GET", "maxmemory-policy"));
    assert.match(await policy(), /allkeys-lfu/u);
    assert.match(await redis.info(), /maxmemory_policy:allkeys-lfu.*evicted_keys:1\r/su);
    await redis.select(2);
    assert.match(await policy(), /noeviction/u);
    assert.match(await redis.info(), /maxmemory_policy:noeviction/u);
    await assert.rejects(
      redis.config("SET", "maxmemory", "1gb", "maxmemory-policy", "volatile-lru"),
      /raft-kv quota '' --db 2 --max-bytes BYTES --evict volatile/u,
    );
  } finally {
    redis.disconnect();
  }
}

function evictInDashboard(cluster: Cluster): Promise<void> {
  return browse(async (page) => {
    await page.setViewportSize({ width: 1_280, height: 800 });
    await page.goto(`${cluster.urlOf(1)}/#/quotas`);
    await page.getByRole("row", { name: "Node 2 1 2 33.3 % 1" }).waitFor();
    await page.getByRole("button", { name: "Change: c/" }).click();
    await page.getByLabel("Max keys").fill("7");
    await page.getByLabel("When full").selectOption("allkeys");
    await page.getByRole("button", { name: "Set the quota and evict" }).click();
    await page.getByRole("row", { name: /^c\/ .* 1 of 7 Evict any key/u }).waitFor();
    await assertAccessible(page);
    const folder = process.env["SHOTS"];
    if (folder !== undefined) await page.screenshot({ path: `${folder}/quotas.png` });
    // The header must keep its one row with the longest verdict, too.
    const { nodeId } = await cluster.leader(PATIENCE_MS);
    const follower = nodeId === 2 ? 3 : 2;
    await cluster.end(follower, "SIGKILL");
    await page.locator(".bar").getByText("Worth a look").waitFor();
    const { height } = (await page.locator(".bar").boundingBox()) ?? assert.fail();
    assert.ok(height < 60, `the header is ${height} px high`);
  });
}

test("a quota evicts, and every interface says so", async (context) => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await context.test("HTTP and the command line", () => evictOverHttp(cluster));
    await context.test("Redis", () => evictOverRedis(cluster));
    await context.test("the dashboard", { skip: skipBrowser }, () => evictInDashboard(cluster));
  });
});

/**
 * Adds and does jobs until its input ends, and then waits until all of them are completed. Each
 * kill can cost a job one attempt (docs/redis-queues.md).
 */
const JOBS = `
import { Queue, Worker } from "bullmq";
import { setTimeout as sleep } from "node:timers/promises";

const sentinels = process.argv.slice(1).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const connection = { name: "mymaster", sentinels, maxRetriesPerRequest: null };
const stalling = { lockDuration: 3_000, stalledInterval: 1_000, maxStalledCount: 100 };
const attempts = 3;
const queue = new Queue("mails", { connection, defaultJobOptions: { attempts } });
const worker = new Worker("mails", async () => {}, { connection, runRetryDelay: 500, ...stalling });
const giveUp = (reason) => {
  console.log(reason);
  process.exit(1);
};
const failed = (error) => {
  if (String(error).includes("OOM")) giveUp(String(error));
};
for (const one of [queue, worker]) one.on("error", failed);
worker.on("failed", (job, error) => {
  if (job?.attemptsMade >= attempts) giveUp(job.id + " has failed: " + error.message);
});
worker.once("completed", () => console.log("working"));
process.stdin.resume();
let added = 0;
while (added < 20 || !process.stdin.readableEnded) {
  if (await queue.add("mail", {}, { jobId: "job-" + added }).catch(failed)) added += 1;
  await sleep(50);
}
while ((await queue.getCompletedCount().catch(failed)) !== added) await sleep(100);
console.log("all jobs");
process.exit();
`;

const QUOTA_BYTES = 500_000;
const PAGE_BYTES = 2_000;
const django = inPython("django-eviction.py", "django", "redis");

function start(cluster: Cluster, [file = "", ...words]: readonly string[]) {
  const ports = cluster.nodes.map(({ redis }) => redis.split(":")[1] ?? "");
  const child = spawn(file, [...words, ...ports], {
    cwd: LIBRARIES,
    stdio: ["pipe", "pipe", "inherit"],
    timeout: LIMIT_MS,
  });
  let last = "";
  createInterface(child.stdout).on("line", (line) => {
    last = line;
  });
  const said = (what: string, isIt: (line: string) => boolean) =>
    until({ what, limitMs: LIMIT_MS }, () => {
      assert.ok(isIt(last) || child.stdout.readable, `the program has ended: ${last}`);
      return isIt(last) || undefined;
    });
  return { child, said, last: () => last };
}

test("Django's cache at ten times its quota loses no session or job, through kills of the leader", {
  skip: django.skip || skipWithout("bullmq"),
}, async () => {
  await withCluster({ nodes: 3, flags: ["--state-bytes-max", "4MiB"] }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.admin.setQuota("", { bytesMax: QUOTA_BYTES, evict: "allkeys" }, { db: 1 });
    const cache = start(cluster, django.command);
    const jobs = start(cluster, [process.execPath, "--input-type=module", "-e", JOBS]);
    const writePages = (timesQuota: number) => {
      const wanted = Number(cache.last()) + (timesQuota * QUOTA_BYTES) / PAGE_BYTES;
      return cache.said(`${wanted} pages are written`, (line) => Number(line) >= wanted);
    };
    try {
      await jobs.said("the first job is completed", (line) => line === "working");
      for (let kill = 0; kill < 2; kill += 1) {
        await writePages(3);
        const { nodeId } = await cluster.leader(PATIENCE_MS);
        await cluster.end(nodeId, "SIGKILL");
        await writePages(1);
        cluster.start(nodeId);
      }
      await writePages(2);
      for (const { child } of [cache, jobs]) child.stdin.end();
      await cache.said("the sessions are counted", (line) => line.includes("sessions"));
      assert.equal(cache.last(), "all sessions");
      await jobs.said("all jobs are completed", (line) => line === "all jobs");
    } finally {
      for (const { child } of [cache, jobs]) child.kill("SIGKILL");
    }
    await cluster.settled(PATIENCE_MS);
    await until(
      { what: "the quota is kept, and the hashes are equal", limitMs: LIMIT_MS },
      async () => {
        const answers = await Promise.all(
          cluster.nodes.map(({ id }) => ask(cluster, id, "/v1/status")),
        );
        const hashes = new Set(answers.map(({ body }) => JSON.stringify(JSON.parse(body).hash)));
        const [quota] = await kv.admin.quotas();
        return (hashes.size === 1 && (quota?.bytes ?? Infinity) <= QUOTA_BYTES) || undefined;
      },
    );
    await kv.close();
  });
});
