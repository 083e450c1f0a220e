/**
 * Gives real nodes each form of the data that record-data.ts saved, and compares their contents
 * with those that the release reported. A node that serves may have raised the level, and with it
 * the hash, so only a survivor is asked for that. hashes.e2e.test.ts compares the other hashes.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import {
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  until,
  untilLogged,
} from "../real/support/cluster-process.ts";
import { outputOf } from "./commands.ts";
import {
  type Contents,
  directoryHashOf,
  LEASED,
  LEVEL_WITHOUT_EXPORTED_COLLECTIONS,
  plainContents,
  RECORDED,
  repliesTo,
  reportedIn,
  verified,
  WITHOUT_USABLE_ENGINE,
} from "./reported.ts";
import {
  extract,
  RELEASES_FOLDER,
  restoring,
  scratchFolder,
  storedCluster,
  unpack,
} from "./stored-node.ts";

function databasesIn({ values }: Contents): readonly number[] {
  return [...new Set(Object.keys(values).map((name) => Number.parseInt(name, 10)))];
}

async function contentsOf(cluster: Cluster, like: Contents): Promise<Contents> {
  await everybodyReady(cluster);
  const plain = await plainContents(cluster.urlOf(1), databasesIn(like));
  const collections = await repliesTo(
    cluster.urlOf(1),
    cluster.node(1).redis,
    Object.keys(like.collections),
  );
  return { ...plain, collections };
}

/** An import gives new versions, and leaves out the keys with a lease. */
async function assertImports(cluster: Cluster, lines: string, contents: Contents): Promise<void> {
  cluster.start(1);
  await everybodyReady(cluster);
  await outputOf(["import", "-e", cluster.node(1).client], lines);
  const { values, collections } = await contentsOf(cluster, contents);
  const unleased = Object.entries(contents.values).filter(([, text]) => !text.endsWith(LEASED));
  assert.deepEqual(values, Object.fromEntries(unleased));
  assert.deepEqual(collections, contents.collections);
}

for (const folder of RECORDED) {
  const { moments, contents } = reportedIn(folder);
  const last = moments.at(-1) ?? assert.fail(`${folder} has no moment`);

  test(`A node serves all data of the directory in ${folder}`, async (context) => {
    const cluster = await storedCluster(context);
    unpack(cluster, folder);
    cluster.start(1, ["--engine", "disk"]);
    assert.deepEqual(await contentsOf(cluster, contents), contents);
    // A node that cannot use the engine's files would fill new ones from its snapshot.
    await untilLogged(cluster, 1, WITHOUT_USABLE_ENGINE[folder] ?? '"state-kept"');
  });

  test(`A survivor shows, backs up and exports the directory in ${folder}`, async (context) => {
    const cluster = await storedCluster(context);
    unpack(cluster, folder);
    cluster.start(1, ["--survivor"]);
    await until({ what: "the survivor answers", limitMs: PATIENCE_MS }, async () => {
      cluster.assertAlive();
      return (await cluster.status(1))?.state === "survivor" || undefined;
    });
    const shown = await plainContents(
      cluster.urlOf(1),
      databasesIn(contents),
      "&consistency=stale",
    );
    assert.deepEqual(shown, { values: contents.values, versions: contents.versions });
    const file = join(scratchFolder(context), "survivor.backup");
    await outputOf(["backup", file, "--stale", "-e", cluster.node(1).client]);
    assert.deepEqual(await verified(file), directoryHashOf(folder));
    // A survivor serves no export, so a side node takes its backup, as in docs/backup.md.
    const side = await storedCluster(context);
    side.start(1, restoring(file));
    assert.deepEqual(await contentsOf(side, contents), contents);
    const lines = await outputOf(["export", "-e", side.node(1).client]);
    await assertImports(await storedCluster(context), lines, contents);
  });

  if (!existsSync(join(RELEASES_FOLDER, folder, "backups.tar.gz"))) continue;

  test(`A node restores all data of the journal in ${folder}`, async (context) => {
    const home = scratchFolder(context);
    extract(home, `${folder}/backups.tar.gz`);
    const file = join(home, "newest.backup");
    await outputOf(["rewind", join(home, "backups"), file, "--time", "latest"]);
    const cluster = await storedCluster(context);
    cluster.start(1, restoring(file));
    assert.deepEqual(await contentsOf(cluster, contents), contents);
  });

  test(`A node imports all data of the export in ${folder}`, async (context) => {
    const lines = gunzipSync(readFileSync(join(RELEASES_FOLDER, folder, "export.ndjson.gz")));
    const isLimited = last.featureLevel === LEVEL_WITHOUT_EXPORTED_COLLECTIONS;
    const exported = isLimited ? { ...contents, collections: {} } : contents;
    await assertImports(await storedCluster(context), lines.toString(), exported);
  });
}
