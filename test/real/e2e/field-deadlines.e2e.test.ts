/** The deadlines of fields on real nodes, on each way that a whole state takes. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { storedCluster, unpack } from "../../releases/stored-node.ts";
import {
  ask,
  type Cluster,
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings, type } from "../support/typing.ts";

const HOUR_MS = 3_600_000;

/** Each field is named after the hours that it has left. */
async function write(cluster: Cluster, hours: readonly number[]): Promise<number> {
  const kv = clientOf(cluster);
  const add = hours.map((left) => ({
    name: `${left}`,
    value: "",
    ttlMs: left * HOUR_MS || undefined,
  }));
  const changed = await kv.changeElements("h", { type: "hash", add });
  await kv.close();
  return changed.ok ? changed.revision : assert.fail();
}

async function hoursLeft(cluster: Cluster): Promise<readonly number[]> {
  const kv = clientOf(cluster);
  const page = await kv.elements("h");
  await kv.close();
  assert.ok(page?.type === "hash");
  return page.elements.map(({ ttlMs = 0 }) => Math.round(ttlMs / HOUR_MS));
}

for (const engine of ["memory", "disk"]) {
  test(`deadlines survive a kill, a backup and a rewind on the engine ${engine}`, (context) =>
    withCluster({ nodes: 1, flags: ["--engine", engine] }, async (cluster) => {
      await write(cluster, [0, 1, 2]);
      const { cwd } = surroundings(cluster);
      const words = ["backup", "--to", "backups", "--every", "1h", "--journal", "1s"];
      const job = execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
      context.after(() => job.kill("SIGKILL"));
      const place = join(cwd, "backups");
      const backup = await until({ what: "a backup", limitMs: PATIENCE_MS }, () =>
        existsSync(place) ? readdirSync(place).find((name) => name.endsWith(".backup")) : undefined,
      );
      const revision = await write(cluster, [3]);
      await write(cluster, [4]);
      job.kill("SIGTERM");
      await once(job, "exit");
      const rewound = await type(cluster, "rewind", "backups", "past", "--revision", `${revision}`);
      assert.equal(rewound.code, 0, rewound.complaint);
      // Beside its journal, a restore would refuse the backup.
      copyFileSync(join(place, backup), join(cwd, backup));

      for (const [file, hours] of [
        [undefined, [0, 1, 2, 3, 4]],
        [join(cwd, backup), [0, 1, 2]],
        [join(cwd, "past"), [0, 1, 2, 3]],
      ] as const) {
        await cluster.end(1, "SIGKILL");
        if (file !== undefined) rmSync(cluster.node(1).directory, { recursive: true });
        cluster.start(1, file === undefined ? [] : ["--restore", file]);
        await cluster.settled(PATIENCE_MS);
        assert.deepEqual(await hoursLeft(cluster), hours);
      }
    }));
}

test("a snapshot of Redis with such a hash is imported into a cluster of 1.0.0 once it has risen", async (context) => {
  const cluster = await storedCluster(context);
  unpack(cluster, "1.0.0/retries");
  cluster.start(1);
  await everybodyReady(cluster);
  const input = gunzipSync(readFileSync("clients/rdb/testing/valkey-9.1.rdb.gz"));
  const importing = (...flags: readonly string[]) => {
    const words = [serverScript(), "import", "--database", "5", "--db", "7", ...flags];
    const settings = { ...surroundings(cluster), input, timeout: PATIENCE_MS };
    const { status, stderr } = spawnSync(process.execPath, words, settings);
    return `${status} ${stderr}`;
  };
  assert.match(importing("--dry-run"), /^0 .*3 keys; nothing was written/u);
  assert.deepEqual(JSON.parse((await ask(cluster, 1, "/v1/keys?db=7")).body).items, []);
  assert.match(importing(), /^0 .*3 keys written/su);
  const { output } = await type(cluster, "get", "--collections", "--db", "7", "expiring");
  assert.match(output, /^a\t1\t\(expires in \d{13} ms\)\nb\t2\n$/u);
});
