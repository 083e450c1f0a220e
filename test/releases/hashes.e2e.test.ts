/**
 * Reads the stored data of every release without a node, so that the data stays at its own feature
 * level, and compares the state with the hash that the release reported. Each state is also written
 * as a backup and read again, which computes the hash from all records.
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { chooseEngine } from "../../server/kv/1-store/engines/choose-engine.ts";
import { DurableEngines } from "../../server/kv/1-store/engines/durable/durable-engines.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../server/kv/index.ts";
import { recover } from "../../server/node/backup/recover.ts";
import { saveState } from "../../server/node/backup/save-state.ts";
import { durableStore, KeptState } from "../../server/node/kept-state.ts";
import { findIdentity, NodeFileSystem, surveyDamage } from "../../storage/index.ts";
import { outputOf } from "./commands.ts";
import {
  directoryHashOf,
  hashesOf,
  type Moment,
  RECORDED,
  reportedIn,
  verified,
  WITHOUT_USABLE_ENGINE,
} from "./reported.ts";
import {
  backupOf,
  extract,
  RELEASES,
  RELEASES_FOLDER,
  scratchFolder,
  storedFilesOf,
  unpackInto,
} from "./stored-node.ts";

/** The first build knew level 1, but never rose from 0. The levels 2 and 4 came with 3 and 5. */
const LEVELS_WITHOUT_RELEASE = [1, 2, 4];

test("Data is recorded for each feature level that a release had", () => {
  const levels = RECORDED.map((folder) => reportedIn(folder).moments[0]?.featureLevel);
  const released = RELEASES.flatMap((release) => Object.values(hashesOf(release)));
  const newest = Math.max(...released.map(({ featureLevel }) => featureLevel));
  assert.ok(newest >= FEATURE_LEVEL_MAX - 1, "a release adds at most one level");
  const missing = Array.from({ length: newest + 1 }, (_, level) => level).filter(
    (level) => !levels.includes(level),
  );
  assert.deepEqual(missing, LEVELS_WITHOUT_RELEASE);
});

for (const release of RELEASES) {
  test(`The directories and backups of ${release} have the recorded hashes`, async (context) => {
    const found: Record<string, Moment> = {};
    for (const file of storedFilesOf(release)) {
      const backup = await backupOf(`${release}/${file}`, scratchFolder(context), recover);
      found[file] = await verified(backup);
    }
    assert.deepEqual(found, hashesOf(release));
  });
}

test("The directory of the first build has the hash that its node reported", () => {
  // The versions of the hash differ only for sessions, and that node had closed its sessions.
  const folder = "754346d/formats";
  const [{ hash, ...numbers } = assert.fail()] = reportedIn(folder).moments;
  assert.deepEqual(directoryHashOf(folder), { ...numbers, hash: { ...hash, version: 2 } });
});

for (const folder of RECORDED) {
  if (!existsSync(join(RELEASES_FOLDER, folder, "backups.tar.gz"))) continue;
  test(`The journal in ${folder} leads to the recorded hashes`, async (context) => {
    const home = scratchFolder(context);
    extract(home, `${folder}/backups.tar.gz`);
    // The first build of 0.1.0 kept no journal.
    for (const moment of reportedIn(folder).moments.filter(({ hash }) => hash.version > 1)) {
      const file = join(home, `${moment.revision}.backup`);
      await outputOf(["rewind", join(home, "backups"), file, "--revision", `${moment.revision}`]);
      assert.deepEqual(await verified(file), moment);
    }
  });
}

for (const folder of RECORDED.filter((each) => !(each in WITHOUT_USABLE_ENGINE))) {
  test(`The disk engine's files in ${folder} lead to the recorded hash`, async (context) => {
    const home = scratchFolder(context);
    unpackInto(home, folder);
    const file = join(home, "engine.backup");
    await saveFromEngine(join(home, "node1"), file);
    assert.deepEqual(await verified(file), directoryHashOf(folder));
  });
}

/**
 * Continues with the engine's files and the log after them, as a start does, but raises no level.
 */
async function saveFromEngine(data: string, file: string): Promise<void> {
  const fileSystem = new NodeFileSystem();
  const { clusterId, nodeId } = findIdentity(fileSystem, data) ?? assert.fail("no identity");
  const directory = join(data, "engine");
  const choice = chooseEngine("disk", directory);
  assert.ok(choice.kind === "durable");
  const engines = new DurableEngines({
    fileSystem,
    directory,
    writer: { clusterId, nodeId, incarnation: 0 },
    files: choice.files,
    mintMark: () => "unused",
    spilling: { layerBytesMax: Number.POSITIVE_INFINITY, onFailed: assert.ifError },
    onPassedOver: assert.fail,
    fail: assert.ifError,
  });
  try {
    const machine = new KvStateMachine({ openStore: durableStore(engines) });
    const kept = new KeptState(machine, engines);
    const { index: keptIndex } = kept.found ?? assert.fail("the engine has no saved state");
    kept.resume();
    assert.ok(machine.reader.withCollections.keyCount > 0, "the engine has keys");
    const { prefix } = surveyDamage({ fileSystem, directory: data, clusterId, nodeId });
    const entries = prefix.filter(({ index }) => index > keptIndex);
    machine.apply(entries, () => {});
    const index = entries.at(-1)?.index ?? keptIndex;
    const time = new Date(0).toISOString();
    const source = { cluster: clusterId, node: nodeId, index, time, consistency: "survivor" };
    await saveState(machine, source, file);
  } finally {
    await new Promise<void>((done) => engines.close(done));
  }
}
