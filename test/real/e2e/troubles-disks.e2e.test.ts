/**
 * Checks on real nodes that `raft-kv doctor` and the alerts report disks that are slow, full,
 * hanging or damaged.
 */
import assert from "node:assert/strict";
import { appendFileSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../../clients/index.ts";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { RamDisk } from "../runs/chaos/ram-disk.ts";
import { FreezableDisk } from "../runs/drills/freezable-disk.ts";
import { flipBit, flipBitIn } from "../runs/repair/damage.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  ROOT,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";
import {
  alerts,
  buildWithFastClock,
  complains,
  directoryFor,
  scrapeAll,
} from "../support/troubles/causes.ts";
import { withScraper } from "../support/troubles/scraper.ts";

const MIB = 1024 * 1024;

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
