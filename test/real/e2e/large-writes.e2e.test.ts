/** A large write that a kill or a full disk interrupts leaves the old value or the new one. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Redis } from "ioredis";
import { RamDisk } from "../runs/chaos/ram-disk.ts";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";

const MIB = 1024 * 1024;
const LENGTH = 6 * MIB;
const EDIT = { offset: 3 * MIB, text: "edited" };

function largeValue(round: number): Buffer {
  return Buffer.alloc(LENGTH, `é ${round}`);
}

async function withRedis<Result>(cluster: Cluster, use: (redis: Redis) => Promise<Result>) {
  const options = { retryStrategy: () => null, lazyConnect: true };
  const redis = new Redis(`redis://${cluster.node(1).redis}`, options);
  // Each command is rejected with the same error.
  redis.on("error", () => {});
  try {
    await redis.connect();
    return await use(redis);
  } finally {
    redis.disconnect();
  }
}

/** Writes and edits a value, and returns it. */
async function write(redis: Redis, round: number): Promise<Buffer> {
  const value = largeValue(round);
  await redis.set("k", value);
  await redis.setrange("k", EDIT.offset, EDIT.text);
  value.write(EDIT.text, EDIT.offset);
  return value;
}

async function readAfterKill(cluster: Cluster): Promise<Buffer> {
  await cluster.end(1, "SIGKILL");
  cluster.startAll();
  await cluster.settled(PATIENCE_MS);
  return (await withRedis(cluster, (redis) => redis.getBuffer("k"))) ?? assert.fail("no value");
}

/** Returns when a file of the node was last written. */
function lastWriteOf(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const times = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return Math.max(...times.map((stat) => stat?.mtimeMs ?? 0));
}

for (const engine of ["memory", "disk"]) {
  const flags = ["--engine", engine];

  test(`a kill during a large write leaves a whole value: ${engine}`, async () => {
    await withCluster({ nodes: 1, flags }, async (cluster) => {
      await cluster.settled(PATIENCE_MS);
      const { directory } = cluster.node(1);
      // The kill follows the first write to the disk, or a later one.
      for (const writes of [1, 3]) {
        const before = await withRedis(cluster, (redis) => write(redis, writes));
        const after = largeValue(100 + writes);
        let outcome = "open";
        const written = withRedis(cluster, (redis) => redis.set("k", after)).then(
          () => (outcome = "acknowledged"),
          () => (outcome = "unknown"),
        );
        const times = new Set<number>();
        await until({ what: "the write begins", limitMs: PATIENCE_MS, everyMs: 1 }, async () => {
          times.add(lastWriteOf(directory));
          return times.size > writes || outcome !== "open" || undefined;
        });
        const found = await readAfterKill(cluster);
        await written;
        const mayBeOld = outcome !== "acknowledged";
        assert.ok(found.equals(after) || (mayBeOld && found.equals(before)), outcome);
      }
    });
  });

  test(`a full disk during a large write leaves a whole value: ${engine}`, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-large-writes-"));
    const disk = RamDisk.mount(join(directory, "node1"), 128);
    try {
      if (disk === undefined) return context.skip("this machine does not permit mounting a tmpfs");
      const small = [...flags, "--segment-bytes", String(2 * MIB)];
      await withCluster({ nodes: 1, flags: small, directory }, async (cluster) => {
        await cluster.settled(PATIENCE_MS);
        let before = await withRedis(cluster, (redis) => write(redis, 0));
        disk.fill();
        let round = 0;
        const isRefused = async (redis: Redis): Promise<true | undefined> => {
          round += 1;
          const reply = await redis.set("k", largeValue(round)).catch((error: Error) => error);
          if (reply instanceof Error) return true;
          before = largeValue(round);
          return undefined;
        };
        const patience = { what: "a write is refused", limitMs: PATIENCE_MS, everyMs: 0 };
        await until(patience, () => withRedis(cluster, isRefused));
        await cluster.end(1, "SIGKILL");
        disk.free();
        const found = await readAfterKill(cluster);
        assert.ok(found.equals(before) || found.equals(largeValue(round)));
        const next = await withRedis(cluster, (redis) => write(redis, 1_000));
        assert.ok((await readAfterKill(cluster)).equals(next));
      });
    } finally {
      disk?.unmount();
      rmSync(directory, { recursive: true, force: true });
    }
  });
}
