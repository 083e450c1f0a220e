/**
 * The databases 1 to 15 on nodes with the engine `disk`, on each way that a whole state takes: a
 * restart, a snapshot for a follower, a backup, and the journal behind it.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../../clients/index.ts";
import {
  ask,
  type Cluster,
  PATIENCE_MS,
  serverScript,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings, type } from "../support/typing.ts";

const DATABASES = [0, 1, 9, 15];
const SNAPSHOT_ENTRIES = 20;
const FLAGS = [
  "--engine",
  "disk",
  "--log-tail-entries",
  `${SNAPSHOT_ENTRIES}`,
  "--snapshot-every-entries",
  `${SNAPSHOT_ENTRIES}`,
];

/** The same names have other contents in each database. Returns the last revision. */
async function write(kv: KvClient, round: number): Promise<number> {
  for (const db of DATABASES) {
    const there = kv.database(db);
    const value = `${round} in ${db}`;
    await there.put("small", value);
    await there.put("large", value.repeat(300));
    await there.changeElements("hash", { type: "hash", add: [{ name: `${round}`, value }] });
    await there.put(`round/${round}`, value);
    await there.delete(`round/${round - 1}`);
  }
  return (await kv.put("done", `${round}`)).revision;
}

/** Returns the lines of all keys in the node's own state, once that has the revision. */
function stateOf(cluster: Cluster, id: number, revision = 0): Promise<readonly string[]> {
  const read = revision === 0 ? "" : `&consistency=stale&minRevision=${revision}`;
  return until({ what: `node ${id} has revision ${revision}`, limitMs: PATIENCE_MS }, async () => {
    const { status, body } = await ask(cluster, id, `/v1/export?allDatabases=true${read}`);
    return status === 200 ? body.trimEnd().split("\n").slice(1) : undefined;
  });
}

test("all databases survive a snapshot, a kill, a backup and a rewind on the engine disk", async (context) => {
  await withCluster({ nodes: 3, flags: FLAGS }, async (cluster) => {
    const { nodeId: leader } = await cluster.leader();
    const follower = (leader % 3) + 1;
    const kv = new KvClient({ endpoints: cluster.endpoints });
    await cluster.end(follower, "SIGKILL");
    let round = 0;
    let revision = 0;
    const saved = () =>
      cluster.process(leader).lines.filter((line) => line.includes("saved a snapshot"));
    while (saved().length < 3) revision = await write(kv, round++);
    const first = await stateOf(cluster, leader, revision);
    assert.equal(first.length, 4 * DATABASES.length + 1);
    assert.match(first.join("\n"), /^\{"database":15,"key":"hash".*"0 in 15"/mu);

    cluster.start(follower);
    await cluster.settled(PATIENCE_MS);
    assert.deepEqual(await stateOf(cluster, follower, revision), first);
    await untilLogged(cluster, follower, "installed a snapshot");

    const { cwd } = surroundings(cluster);
    const words = ["backup", "--to", "backups", "--every", "1h", "--journal", "1s"];
    const job = execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
    context.after(() => job.kill("SIGKILL"));
    const place = join(cwd, "backups");
    await until({ what: "a backup", limitMs: PATIENCE_MS }, () =>
      existsSync(place) ? readdirSync(place).find((name) => name.endsWith(".backup")) : undefined,
    );
    revision = await write(kv, round);
    const second = await stateOf(cluster, leader, revision);
    await kv.database(9).deleteRange({ all: true, collections: false });
    job.kill("SIGTERM");
    await once(job, "exit");
    await kv.close();

    const { revision: last } = JSON.parse((await ask(cluster, leader, "/v1/keys")).body);
    const third = await stateOf(cluster, leader, last);
    await cluster.endAll("SIGKILL");
    cluster.startAll();
    await cluster.settled(PATIENCE_MS);
    for (const { id } of cluster.nodes) assert.deepEqual(await stateOf(cluster, id, last), third);

    await cluster.endAll("SIGKILL");
    const rewound = await type(cluster, "rewind", "backups", "past", "--revision", `${revision}`);
    assert.equal(rewound.code, 0, rewound.complaint);
    for (const { id, directory } of cluster.nodes) {
      rmSync(directory, { recursive: true });
      cluster.start(id, ["--restore", join(cwd, "past")]);
    }
    await cluster.settled(PATIENCE_MS);
    assert.deepEqual(await stateOf(cluster, follower), second);
  });
});
