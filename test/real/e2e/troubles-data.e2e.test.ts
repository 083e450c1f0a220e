/**
 * Checks on real nodes that `raft-kv doctor` and the alerts report data that reaches a limit or
 * waits too long.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { KvClient } from "../../../clients/index.ts";
import { ask, clientOf, serverScript, withCluster } from "../support/cluster-process.ts";
import { alerts, complains, scrapeAll } from "../support/troubles/causes.ts";
import { withScraper } from "../support/troubles/scraper.ts";

const MIB = 1024 * 1024;

test("a quota that is nearly used up, and a backup that failed", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const kv = clientOf(cluster);
    await kv.admin.setQuota("shop/", { keysWarn: 1 });
    for (const key of ["shop/a", "shop/b"]) await kv.put(key, "");
    await complains(cluster.endpoints, "quota");
    await kv.admin.setQuota("cache/", { bytesMax: 2 ** 40, evict: "allkeys" });
    await complains(cluster.endpoints, "cache-room");
    await kv.admin.setQuota("cache/", null);
    await kv.close();
    await alerts(cluster, calm, "RaftKvQuota");
    const [endpoint = ""] = cluster.endpoints;
    const place = join(cluster.node(1).directory, "identity");
    const words = [serverScript(), "backup", "--to", place, "-e", endpoint];
    await assert.rejects(promisify(execFile)(process.execPath, words));
    await complains(cluster.endpoints, "backup");
    await alerts(cluster, calm, "RaftKvBackup");
  });
});

test("a queue that nobody works, and a dead letter", async () => {
  await withScraper(1, async ({ cluster, token, scrape }) => {
    const calm = await scrape();
    const kv = new KvClient({ endpoints: cluster.endpoints, token });
    for (const deadLetter of ["failed", "mails:dead"]) {
      const queue = kv.queue("mails", { maxDeliveries: 1, deadLetter });
      await queue.add("bad");
      const [job] = await queue.receive();
      await job?.release({ error: "no such user" });
      await alerts(cluster, calm, "RaftKvDeadLetters", scrape);
      if (deadLetter === "failed") await kv.delete(deadLetter, { collections: true });
    }
    await kv.close();
    // The id of this job says that it was added in 1970.
    const old = { type: "stream", add: [{ id: "1-0", fields: [["value", "old"]] }] };
    const body = JSON.stringify({ ...old, groups: [{ name: "workers", lastId: "0-0" }] });
    const headers = { "Content-Type": "application/json", Authorization: `Bearer ${token}` };
    const url = `${cluster.urlOf(1)}/v1/collections/forgotten`;
    assert.equal((await fetch(url, { method: "POST", headers, body })).status, 200);
    await alerts(cluster, calm, "RaftKvQueueStuck", scrape);

    // The tests without tokens hold for this one, too, since it lacks only the names of queues.
    const [all = ""] = await scrapeAll(cluster, token);
    const [own = ""] = await scrape();
    const seriesIn = (text: string): readonly string[] => text.match(/^\w\S*/gmu) ?? [];
    const lacking = seriesIn(all).filter((series) => !seriesIn(own).includes(series));
    assert.deepEqual(
      lacking,
      seriesIn(all).filter((series) => series.includes("queue=")),
    );
    assert.ok(lacking.length > 0);
    assert.doesNotMatch(own, /mails|forgotten/u);
  });
});

test("history that no client compacts", async () => {
  await withCluster({ nodes: 1, flags: ["--state-bytes-max", `${8 * MIB}`] }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const kv = clientOf(cluster);
    await kv.admin.changeSettings({ historyKept: true });
    // A small node keeps 32 MiB.
    const value = "v".repeat(MIB / 8);
    for (let version = 0; version < 7 * 32; version += 1) await kv.put("key", value);
    await kv.close();
    await complains(cluster.endpoints, "history");
    await alerts(cluster, calm, "RaftKvHistory");
  });
});

test("sessions that nobody closes", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.admin.changeSettings({ sessionsMax: 10 });
    await kv.close();
    const answers = new Set<number>();
    for (let opened = 0; opened < 10; opened += 1) {
      answers.add((await ask(cluster, 1, "/v1/sessions", { method: "POST" })).status);
    }
    assert.ok(answers.has(429), "one address has less than all places");
    await complains(cluster.endpoints, "sessions");
  });
});

test("workers that read a stream under ever new names", async (context) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const redis = new Redis(`redis://${cluster.node(1).redis}`);
    context.after(() => redis.disconnect());
    await redis.xgroup("CREATE", "jobs", "workers", 0, "MKSTREAM");
    const start = (at: number) => redis.xgroup("CREATECONSUMER", "jobs", "workers", `pod-${at}`);
    await Promise.all(Array.from({ length: 20_000 }, (_, at) => start(at)));
    await assert.rejects(start(20_000), /20,000 consumers/u);
    redis.disconnect();
    await complains(cluster.endpoints, "limit-reached");
    // A node that loads its state has seen no write of the stream.
    await cluster.end(1, "SIGTERM");
    cluster.start(1);
    await complains(cluster.endpoints, "limit-reached");
    await alerts(cluster, [], "RaftKvLimitReached");
  });
});

test("a state near its limit", async () => {
  await withCluster({ nodes: 1, flags: ["--state-bytes-max", `${MIB}`] }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const kv = clientOf(cluster);
    await kv.put("large", "x".repeat(0.95 * MIB));
    await kv.close();
    await complains(cluster.endpoints, "state-limit");
    await alerts(cluster, calm, "RaftKvStateFull");
  });
});
