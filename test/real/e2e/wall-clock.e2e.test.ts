/** Dates across a restore, with a real process and the commands that an operator types. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import { type Cluster, clientOf, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";
import { type } from "../support/typing.ts";

const TTL_MS = 3_600_000;

async function dateOfToken(cluster: Cluster): Promise<number> {
  const response = await fetch(`http://${cluster.node(1).client}/v1/kv/token`);
  return z.object({ expiresAt: z.number() }).parse(await response.json()).expiresAt;
}

test("A restore counts the time since the backup, unless it turns the clock off", async () => {
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const { directory } = cluster.node(1);
    const file = join(dirname(directory), "old.backup");
    const writer = clientOf(cluster);
    await writer.put("token", "ann", { ttlMs: TTL_MS });
    const dueMs = await dateOfToken(cluster);
    await writer.close();
    assert.equal((await type(cluster, "backup", file)).code, 0);
    await sleep(2_000);

    const restored = async (...flags: readonly string[]) => {
      await cluster.endAll("SIGKILL");
      rmSync(directory, { recursive: true });
      cluster.start(1, ["--restore", file, ...flags]);
      const { clusterId } = await cluster.settled(PATIENCE_MS);
      const lateMs = (await dateOfToken(cluster)) - dueMs;
      return { clusterId, lateMs };
    };
    const kept = await restored();
    assert.ok(Math.abs(kept.lateMs) < 1_000, `the token is late by ${kept.lateMs} ms`);
    const off = await restored("--restore-clock", "off");
    assert.ok(off.lateMs >= 2_000, `the token is late by ${off.lateMs} ms`);
    assert.notEqual(off.clusterId, kept.clusterId, "members with different modes must not mix");
  });
});
