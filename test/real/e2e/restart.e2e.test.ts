/** A node with many keys saves an image of its state, and its next start continues with it. */
import assert from "node:assert/strict";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import {
  ask,
  type Cluster,
  PATIENCE_MS,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";

const KEYS = 130_000;
const FLAGS = ["--election-timeout-ms", "1500"];

function hasLogged(cluster: Cluster, text: string): boolean {
  return cluster.process(1).lines.some((line) => line.includes(text));
}

async function savesImage(cluster: Cluster): Promise<void> {
  await until({ what: "the node saves an image", limitMs: 3 * PATIENCE_MS }, () => {
    cluster.assertAlive();
    return hasLogged(cluster, "saved an image of the state") || undefined;
  });
}

/** Returns the revision and the keys around the last write. */
async function view(cluster: Cluster): Promise<string> {
  const { status, body } = await ask(cluster, 1, "/v1/kv?prefix=key:777&limit=200");
  assert.equal(status, 200);
  return body;
}

async function restart(cluster: Cluster, between = (): void => {}): Promise<void> {
  const before = await view(cluster);
  await cluster.end(1, "SIGKILL");
  between();
  cluster.start(1);
  await cluster.settled(3 * PATIENCE_MS);
  assert.equal(await view(cluster), before);
}

test("a start uses the image of a pause and the later log, but no damaged image", async () => {
  await withCluster({ nodes: 1, flags: FLAGS }, async (cluster) => {
    const { redis: address, directory } = cluster.node(1);
    const path = join(directory, "image");
    const keyOf = (n: number): string => `key:${(n * 7_919) % KEYS}`;
    await writeByRedis({ address, count: KEYS, valueBytes: 4, keyOf });
    await savesImage(cluster);
    assert.equal(statSync(path).mode & 0o777, 0o600);
    await writeByRedis({ address, count: 1, valueBytes: 4, keyOf: () => "key:777-later" });
    assert.match(await view(cluster), /key:777-later/u);
    await restart(cluster);
    await untilLogged(cluster, 1, "continuing with the saved state");

    await savesImage(cluster);
    await restart(cluster, () => {
      const bytes = readFileSync(path);
      const middle = bytes.length >> 1;
      writeFileSync(path, bytes.fill(~bytes.readUInt8(middle), middle, middle + 1));
    });
    await untilLogged(cluster, 1, "ignoring the image of the state");

    assert.equal((await cluster.end(1, "SIGTERM")).code, 0);
    assert.ok(hasLogged(cluster, "saved an image of the state"), "a stop saves an image, too");
  });
});
