/**
 * Causes the problems that `raft-kv doctor` and the alerts in docs/monitoring report, on real
 * nodes, and checks that they do. Problems of links and clocks are in lagging.e2e.test.ts, and
 * those of versions in upgrade.heavy.e2e.test.ts.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { KvClient } from "../../../clients/index.ts";
import { tlsFetch } from "../../../clients/tls.ts";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { RamDisk } from "../runs/chaos/ram-disk.ts";
import { FreezableDisk } from "../runs/drills/freezable-disk.ts";
import { flipBit, flipBitIn } from "../runs/repair/damage.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  ROOT,
  serverScript,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";
import {
  alerts,
  buildWithClock,
  buildWithFastClock,
  complains,
  networkFor,
  scrapeAll,
} from "../support/troubles/causes.ts";
import { withScraper } from "../support/troubles/scraper.ts";

const CERTIFICATES = join(ROOT, "server", "platform", "tls", "testing");
const MIB = 1024 * 1024;

function directoryFor(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-troubles-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test("nodes that die, stand still, or elect again and again", async () => {
  await withScraper(3, async ({ cluster, token, scrape }) => {
    const env = { RAFT_KV_TOKEN: token };
    const calm = await scrape();
    for (let round = 0; round < 12; round += 1) {
      cluster.process(3).signal("SIGSTOP");
      await sleep(200);
      cluster.process(3).signal("SIGCONT");
      await sleep(100);
    }
    await alerts(cluster, calm, "RaftKvStalls", scrape);
    const kv = new KvClient({ endpoints: cluster.endpoints, token });
    for (let round = 0; round < 5; round += 1) await kv.members.transfer();
    await kv.close();
    await alerts(cluster, calm, "RaftKvManyElections", scrape);

    await cluster.end(3, "SIGKILL");
    await complains(cluster.endpoints, "not-heard", env);
    await complains(cluster.endpoints, "unreachable", env);
    await alerts(cluster, calm, "RaftKvNodeDown", scrape);
    await alerts(cluster, calm, "RaftKvMemberMissing", scrape);
    await cluster.end(2, "SIGKILL");
    await complains(cluster.endpoints, "no-quorum", env);
    await alerts(cluster, calm, "RaftKvNoLeader", scrape);
    await alerts(cluster, calm, "RaftKvNotReady", scrape);
    await cluster.end(1, "SIGKILL");
    await alerts(cluster, calm, "RaftKvAllDown", scrape);
    cluster.startAll();
    await cluster.settled(PATIENCE_MS);
  });
});

test("a disk that is slow", async () => {
  const slow = join(ROOT, "dist", "loadtest", "slow-disk.js");
  const nodeFlags = ["--import", `file://${slow}?ms=200`];
  await withCluster({ nodes: 1, nodeFlags }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const kv = clientOf(cluster);
    for (let at = 0; at < 10; at += 1) await kv.put("key", `${at}`);
    await kv.close();
    await complains(cluster.endpoints, "slow-disk");
    await alerts(cluster, calm, "RaftKvSlowDisk");
  });
});

test("clients that write more than the disk takes", async () => {
  const slow = join(ROOT, "dist", "loadtest", "slow-disk.js");
  const nodeFlags = ["--import", `file://${slow}?ms=100`];
  const flags = ["--request-timeout-ms", "60000"];
  await withCluster({ nodes: 1, nodeFlags, flags }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const [endpoint] = cluster.endpoints;
    let isOver = false;
    const writers = Array.from({ length: 40 }, async () => {
      const write = { address: cluster.node(1).redis, count: 4, valueBytes: 200_000, inFlight: 4 };
      while (!isOver) await writeByRedis(write);
    });
    try {
      // The alert's test takes the time between two scrapes for a minute.
      const patience = { what: "half a saturated minute", limitMs: 300_000, everyMs: 500 };
      await until(patience, async () => {
        const [text = ""] = await scrapeAll(cluster);
        const [, seconds] = /^raft_kv_saturated_seconds_total (\S+)$/mu.exec(text) ?? [];
        return Number(seconds) > 31 || undefined;
      });
    } finally {
      isOver = true;
      await Promise.all(writers);
    }
    const view = await fetch(`http://${endpoint}/v1/cluster`);
    assert.match(await view.text(), /"code":"saturated"/u);
    await alerts(cluster, calm, "RaftKvSaturated");
  });
});

test("a disk that fills up", async (context) => {
  const directory = directoryFor(context);
  const home = join(directory, "node1");
  const disk = RamDisk.mount(home, 64);
  if (disk === undefined) return context.skip("this machine does not permit mounting a tmpfs");
  try {
    const flags = ["--segment-bytes", `${MIB}`, "--election-timeout-ms", "600000"];
    await withCluster({ nodes: 1, directory, flags }, async (cluster) => {
      const calm = await scrapeAll(cluster);
      const { bavail, bsize } = statfsSync(home);
      writeFileSync(join(home, "ballast"), Buffer.alloc(bavail * bsize - 4 * MIB));
      await complains(cluster.endpoints, "disk");
      await alerts(cluster, calm, "RaftKvDiskFull");
      rmSync(join(home, "ballast"));

      // An hour passes in a few seconds, and the disk loses some space every minute.
      await cluster.end(1, "SIGTERM");
      cluster.install(1, buildWithFastClock(directory, 600));
      cluster.start(1);
      const eating = setInterval(() => {
        appendFileSync(join(home, "ballast"), Buffer.alloc(MIB / 8));
      }, 100);
      try {
        await complains(cluster.endpoints, "disk-runway");
      } finally {
        clearInterval(eating);
      }
    });
  } finally {
    disk.unmount();
  }
});

test("The disks of both followers are full, and then have room again", async (context) => {
  const directory = directoryFor(context);
  const homes = [2, 3].map((id) => join(directory, `node${id}`));
  const disks = homes.map((home) => RamDisk.mount(home, 16));
  try {
    if (disks.includes(undefined))
      return context.skip("this machine does not permit mounting a tmpfs");
    const flags = ["--segment-bytes", `${MIB}`, "--election-timeout-ms", "2000"];
    await withCluster({ nodes: 3, directory, flags }, async (cluster) => {
      const kv = clientOf(cluster);
      context.after(() => kv.close());
      await kv.members.transfer(1);
      const calm = await scrapeAll(cluster);
      const ballast = Buffer.alloc(16 * MIB);
      for (const home of homes) {
        assert.throws(() => writeFileSync(join(home, "ballast"), ballast), /ENOSPC/u);
      }
      await until({ what: "a write fails", limitMs: 3 * PATIENCE_MS }, async () => {
        const write = { method: "PUT", body: "v".repeat(MIB / 4) };
        return (await ask(cluster, 1, "/v1/kv/key", write)).status !== 200 || undefined;
      });
      await complains(cluster.endpoints, "no-room");
      await alerts(cluster, calm, "RaftKvNoWrites");
      const { quorum, obstacle } = await kv.members.list();
      assert.deepEqual([quorum.reachable, quorum.mayFail, obstacle], [3, 0, "no-room"]);

      rmSync(join(directory, "node2", "ballast"));
      const listed = await until({ what: "node 2 has room", limitMs: PATIENCE_MS }, async () => {
        const now = await kv.members.list();
        return now.obstacle === undefined && now.members[2]?.lacks === "room" ? now : undefined;
      });
      assert.equal(listed.quorum.mayFail, 0);
      const fourth = { id: 4, peerAddress: "127.0.0.1:1", clientAddress: "127.0.0.1:2" };
      const { before, after } = await kv.members.add(fourth, { dryRun: true });
      assert.deepEqual([before?.mayFail, after?.mayFail], [0, 0]);

      rmSync(join(directory, "node3", "ballast"));
      await until({ what: "a voter may fail", limitMs: PATIENCE_MS }, async () => {
        return (await kv.members.list()).quorum.mayFail === 1 || undefined;
      });
      assert.match((await scrapeAll(cluster)).join(), /^raft_kv_cluster_writable 1$/mu);
    });
  } finally {
    for (const disk of disks) disk?.unmount();
  }
});

test("The disk of a cluster of one hangs, and then works again", async (context) => {
  const directory = directoryFor(context);
  const disk = FreezableDisk.mount(join(directory, "node1"));
  if (disk === undefined) return context.skip("this machine does not permit mounting ext4");
  try {
    await withCluster({ nodes: 1, directory }, async (cluster) => {
      const put = () => ask(cluster, 1, "/v1/kv/key", { method: "PUT", body: "v" });
      const calm = await scrapeAll(cluster);
      disk.freeze();
      try {
        assert.ok((await put()).status >= 500);
        await complains(cluster.endpoints, "no-commit");
        await complains(cluster.endpoints, "hanging-disk");
        await alerts(cluster, calm, "RaftKvNoWrites");
      } finally {
        // A node that waits for its disk cannot end.
        disk.thaw();
      }
      assert.ok((await put()).status < 300);
      await until({ what: "the verdict allows writes", limitMs: PATIENCE_MS }, async () => {
        return /^raft_kv_cluster_writable 1$/mu.exec((await scrapeAll(cluster)).join())?.[0];
      });
    });
  } finally {
    disk.unmount();
  }
});

test("damage behind a memory image, on a disk without room for a snapshot", async (context) => {
  const directory = directoryFor(context);
  const home = join(directory, "node1");
  const disk = RamDisk.mount(home, 256);
  if (disk === undefined) return context.skip("this machine does not permit mounting a tmpfs");
  try {
    const flags = ["--segment-bytes", `${MIB}`, "--election-timeout-ms", "1500"];
    await withCluster({ nodes: 1, directory, flags }, async (cluster) => {
      const hasImage = (): boolean => readdirSync(home).includes("image");
      const address = cluster.node(1).redis;
      await writeByRedis({ address, count: 130_000, valueBytes: 32, keyOf: (n) => `key:${n}` });
      await until({ what: "an image", limitMs: 3 * PATIENCE_MS }, () => hasImage() || undefined);
      await cluster.end(1, "SIGTERM");
      for (const name of readdirSync(home)) {
        if (name.endsWith(".snap")) flipBit(join(home, name), 100_000);
      }
      const { bavail, bsize } = statfsSync(home);
      writeFileSync(join(home, "ballast"), Buffer.alloc(bavail * bsize - 3 * MIB));
      cluster.start(1);
      await complains(cluster.endpoints, "damaged");
      assert.ok(hasImage(), "the only copy is kept");

      rmSync(join(home, "ballast"));
      await untilLogged(cluster, 1, "replaced the damaged files");
      await cluster.end(1, "SIGKILL");
      rmSync(join(home, "image"), { force: true });
      cluster.start(1);
      await cluster.settled(3 * PATIENCE_MS);
      assert.equal((await ask(cluster, 1, "/v1/kv/key:777")).status, 200);
    });
  } finally {
    disk.unmount();
  }
});

test("nobody leads while most are there", async (context) => {
  const { standBefore, network } = networkFor(context);
  await withCluster({ nodes: 3, standBefore }, async (cluster) => {
    const { nodeId } = await cluster.leader();
    await cluster.end(nodeId, "SIGKILL");
    // One of them hears the other, but gets no vote from it.
    const [from = 0, to = 0] = [1, 2, 3].filter((id) => id !== nodeId);
    network.set([{ from, to }], { kind: "held" });
    await complains([cluster.node(to).client], "no-leader");
    network.heal();
    cluster.start(nodeId);
    await cluster.settled(PATIENCE_MS);
  });
});

test("a quota that is nearly used up, and a backup that failed", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const kv = clientOf(cluster);
    await kv.admin.setQuota("shop/", { keysWarn: 1 });
    for (const key of ["shop/a", "shop/b"]) await kv.put(key, "");
    await complains(cluster.endpoints, "quota");
    await kv.admin.setQuota("cache/", { bytesMax: 2 ** 40, evict: "allkeys" });
    await complains(cluster.endpoints, "cache-room");
    await kv.admin.setQuota("cache/", undefined);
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
      if (deadLetter === "failed") await kv.delete(deadLetter);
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

test("an address of another cluster", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await withCluster({ nodes: 1 }, async (other) => {
      await complains([...other.endpoints, ...cluster.endpoints], "other-cluster");
    });
  });
});

test("an update that removes the folder of a running node", async (context) => {
  const folder = join(directoryFor(context), "release");
  cpSync(join(ROOT, "dist", "bin"), join(folder, "dist", "bin"), { recursive: true });
  cpSync(join(ROOT, "package.json"), join(folder, "package.json"));
  const script = join(folder, "dist", "bin", "raft-kv.cjs");
  const cluster = await createCluster({ nodes: 1, script });
  context.after(() => cluster.dispose());
  cluster.startAll();
  await cluster.settled();
  rmSync(folder, { recursive: true });
  await complains(cluster.endpoints, "program-gone");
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

test("first members that wait for one another", async () => {
  const cluster = await createCluster({ nodes: 3, script: serverScript() });
  const nobodyLeads = ["--election-timeout-ms", "600000"];
  try {
    for (const id of [1, 2]) cluster.start(id, nobodyLeads);
    for (const id of [1, 2]) await complains([cluster.node(id).client], "not-begun");
    cluster.start(3, nobodyLeads);
    // A member answers questions before its link is up, so only the finding shows that they met.
    for (const id of [1, 2]) {
      await until({ what: `node ${id} has met the others`, limitMs: PATIENCE_MS }, async () => {
        const { findings } = JSON.parse((await ask(cluster, id, "/v1/cluster")).body);
        return findings.every(({ code }: { code: string }) => code !== "not-begun") || undefined;
      });
    }
    await cluster.endAll("SIGTERM");

    // Two of three nodes can elect a leader, but the third one's supported feature level is
    // unknown.
    for (const id of [1, 2]) cluster.start(id);
    for (const id of [1, 2]) await untilLogged(cluster, id, "waiting to reach these members (3)");
    await complains([cluster.node(1).client, cluster.node(2).client], "not-begun");
    const put = { method: "PUT", body: "v" };
    assert.equal((await ask(cluster, 1, "/v1/kv/early", put)).status, 503);

    await cluster.endAll("SIGTERM");
    for (const id of [1, 2]) cluster.start(id, ["--absent-founders", "3"]);
    await cluster.settled();
    assert.equal((await ask(cluster, 1, "/v1/kv/early", put)).status, 200);
  } finally {
    cluster.dispose();
  }
});

/**
 * A node closes connections that are silent for five seconds, and on a busy machine the doctor may
 * take longer to start. So this node has longer timeouts.
 */
function patientNode(context: TestContext): readonly string[] {
  const path = join(directoryFor(context), "patient.cjs");
  const script = `
    const http = require("node:http");
    const { createServer } = http;
    http.createServer = (options, ...others) =>
      createServer({ ...options, headersTimeout: 600_000, requestTimeout: 600_000 }, ...others);`;
  writeFileSync(path, script);
  return ["--require", path];
}

test("nearly no open files left", async (context) => {
  const hosts = {
    address: () => "127.0.0.1",
    enter: () => ["sh", "-c", 'ulimit -n 3000 && exec "$@"', "sh"],
  };
  const flags = ["--max-connections", "4000"];
  const nodeFlags = patientNode(context);
  await withCluster({ nodes: 1, hosts, flags, nodeFlags }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const { client, redis } = cluster.node(1);
    const dial = (address: string): Socket =>
      connect(Number(address.split(":")[1]), "127.0.0.1").on("error", () => {});
    const callers: Socket[] = [];
    try {
      // Linux drops connections that the node has not accepted when its queue of them is full, and
      // the caller still takes them for open. A node accepts in order: when it answers on a new
      // connection, the queue is empty.
      while (callers.length < 2_720) {
        // The two ports share the files. A request that has begun has the longer timeouts.
        for (let count = 0; count < 136; count += 1) {
          callers.push(dial(redis), dial(client));
          callers.at(-1)?.write("GET /");
        }
        await ask(cluster, 1, "/livez", { headers: { connection: "close" } });
      }
      await complains(cluster.endpoints, "open-files");
      await alerts(cluster, calm, "RaftKvOpenFiles");
    } finally {
      for (const caller of callers) caller.destroy();
    }
  });
});

test("a certificate and its authority that end soon", async (context) => {
  const endsAt = Date.parse("2126-11-27T05:24:32Z");
  const script = buildWithClock(directoryFor(context), endsAt - 2 * 86_400_000 - Date.now());
  const chain = join(directoryFor(context), "chain.pem");
  for (const name of ["first.pem", "authority.pem"]) {
    appendFileSync(chain, readFileSync(join(CERTIFICATES, name)));
  }
  const certificate = ["--tls-cert", chain];
  const flags = [...certificate, "--tls-key", join(CERTIFICATES, "first-key.pem")];
  const cluster = await createCluster({ nodes: 1, flags, script });
  context.after(() => cluster.dispose());
  cluster.startAll();
  const secure = cluster.endpoints.map((endpoint) => `https://${endpoint}`);
  const env = { NODE_EXTRA_CA_CERTS: join(CERTIFICATES, "authority.pem") };
  await complains(secure, "certificate", env);
  const send = tlsFetch({ ca: readFileSync(env.NODE_EXTRA_CA_CERTS, "utf8") });
  const init = { method: "GET", headers: {}, body: null, redirect: "manual" } as const;
  const scrape = async () => [
    await (await send(`${secure[0]}/metrics`, { ...init, signal: context.signal })).text(),
  ];
  await alerts(cluster, [], "RaftKvCertificate", scrape);
  await alerts(cluster, [], "RaftKvCertificateExpires", scrape);
  await alerts(cluster, [], "RaftKvAuthority", scrape);
});

test("a port that turns clients away", async () => {
  await withCluster({ nodes: 1, flags: ["--max-watches", "1"] }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const watch = () => fetch(`http://${cluster.node(1).client}/v1/watch?key=a`);
    const first = await watch();
    const second = await watch();
    assert.deepEqual([first.status, second.status], [200, 503]);
    await Promise.all([first.body?.cancel(), second.text()]);
    await complains(cluster.endpoints, "clients-refused");
    await alerts(cluster, calm, "RaftKvClientsRefused");
  });
});

test("requests that fail, requests that are slow, and an audit log that cannot be written", async (context) => {
  const audit = join(directoryFor(context), "audit.log");
  await withCluster({ nodes: 1, flags: ["--audit-log", audit] }, async (cluster) => {
    const kv = clientOf(cluster);
    const redis = new Redis(`redis://${cluster.node(1).redis}`);
    context.after(() => redis.disconnect());
    await kv.admin.setQuota("app:", { keysMax: 1 });
    await kv.close();
    await redis.set("app:first", 1);
    await assert.rejects(redis.set("app:second", 1), /OOM/u);
    const calm = await scrapeAll(cluster);
    await until(
      { what: "the refusal is audited", limitMs: PATIENCE_MS },
      () =>
        /"keys":\["app:second"\],"outcome":"full"/u.exec(readFileSync(audit, "utf8")) ?? undefined,
    );
    rmSync(audit);
    mkdirSync(audit);
    for (let count = 0; count < 10; count += 1) await assert.rejects(redis.set("app:second", 1));
    await alerts(cluster, calm, "RaftKvRequestsFail");
    await alerts(cluster, calm, "RaftKvAuditLog");
    await assert.rejects(redis.eval("while true do end", 0));
    const slow = await scrapeAll(cluster);
    await assert.rejects(redis.eval("while true do end", 0));
    await alerts(cluster, slow, "RaftKvSlowRequests");
  });
});

test("certificates that can name an admin", async (context) => {
  const token = newToken();
  const tokenFile = join(directoryFor(context), "token");
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const file = (name: string): string => join(CERTIFICATES, `${name}.pem`);
  const flags = [
    "--tls-cert",
    file("first"),
    "--tls-key",
    file("first-key"),
    "--tls-client-ca",
    file("authority"),
    "--admin-token-file",
    tokenFile,
    "--etcd-certificate-tokens",
    "all",
    "--etcd-listen",
    "127.0.0.1:0",
  ];
  const cluster = await createCluster({ nodes: 1, flags, script: serverScript() });
  context.after(() => cluster.dispose());
  cluster.startAll();
  const endpoints = [`https://${cluster.node(1).client}`];
  const certificates = {
    RAFT_KV_CLIENT_CA: file("authority"),
    RAFT_KV_CLIENT_CERT: file("client"),
    RAFT_KV_CLIENT_KEY: file("client-key"),
  };
  await complains(endpoints, "admin-certificate", { ...certificates, RAFT_KV_TOKEN: token });
  await complains(endpoints, "refused", { ...certificates, RAFT_KV_TOKEN: newToken() });
});

/** Leaves only node 1 running, with a damaged log. */
async function damageAlone(cluster: Cluster, kv: KvClient): Promise<void> {
  for (let at = 0; at < 50; at += 1) await kv.put(`key/${at}`, "x".repeat(1_000));
  // The others may have acknowledged the writes without node 1.
  const { revision } = await kv.put("last", "x");
  await kv.close();
  await until({ what: "node 1 has the writes", limitMs: PATIENCE_MS }, async () => {
    return ((await cluster.status(1))?.revision ?? 0) >= revision || undefined;
  });
  await cluster.endAll("SIGKILL");
  flipBitIn(cluster.node(1).directory, "key/25");
  cluster.start(1);
}

test("a node that repairs its log", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    await damageAlone(cluster, clientOf(cluster));
    await complains([cluster.node(1).client], "state");
    await alerts(cluster, calm, "RaftKvNeedsAttention");
    for (const id of [2, 3]) cluster.start(id);
    await cluster.settled(PATIENCE_MS);
  });
});

test("A node that repairs its log raises the alert, although it cannot check tokens", async () => {
  await withScraper(3, async ({ cluster, token, scrape }) => {
    const calm = await scrape();
    await damageAlone(cluster, new KvClient({ endpoints: cluster.endpoints, token }));
    await alerts(cluster, calm, "RaftKvNeedsAttention", scrape);
    const { body } = await ask(cluster, 1, "/metrics");
    assert.equal(body, 'raft_kv_state{state="repairing"} 1\n');
    assert.equal((await ask(cluster, 1, "/v1/cluster")).status, 503);
  });
});

test("a member that cannot be dialled is named with the error, in the log and the advice", async (context) => {
  const cluster = await createCluster({ nodes: 2, script: serverScript() });
  context.after(() => cluster.dispose());
  cluster.start(1);
  const refused = `ECONNREFUSED ${cluster.node(2).peer}`;
  await untilLogged(cluster, 1, refused);
  await untilLogged(cluster, 1, "serving");
  const { body } = await ask(cluster, 1, "/v1/cluster");
  const advice = `at ${cluster.node(1).peer}, and cannot connect to node 2 (connect ${refused})`;
  assert.ok(body.includes(advice), body);
});
