/** Tests clusters with the same settings, which keep their backups in the same place. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { encodePut, KvStateMachine } from "../../kv/index.ts";
import { LogWriter } from "../../kv/testing/entries.ts";
import { backupFiles } from "./backup-files.ts";
import { journalName } from "./journal.ts";
import { archiveBytes } from "./testing/archives.ts";

const LOST = "0123456789abcdef-f00000000001";
const PRESENT = "0123456789abcdef-f00000000002";
const START_MS = Date.parse("2026-01-31T12:00:00Z");
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "raft-kv-keep-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Cluster time is that of the clock, unless the cluster was restored later. */
function archive(
  cluster: string,
  second: number,
  revision = second,
  leap = 0,
  clusterSecond = second,
): Buffer {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  for (let write = 1; write <= revision; write += 1) {
    log.apply(encodePut({ key: "revision", value: `${write}`, type: "text" }));
  }
  if (leap > 0) machine.leap(leap);
  const time = new Date(START_MS + second * 1_000).toISOString();
  return archiveBytes(machine, {
    cluster,
    time,
    index: revision,
    clusterTime: clusterSecond * 1_000,
  });
}

async function backUp(...of: Parameters<typeof archive>): Promise<string> {
  const writer = backupFiles.directory(directory).begin();
  await writer.write(archive(...of));
  return (await writer.finish()).name;
}

/**
 * Writes a backup with its name in earlier versions, which had only the first digits of the cluster
 * id.
 */
function backUpAsBefore(cluster: string, second: number): string {
  const path = join(directory, `raft-kv-01234567-20260131T12000${second}Z.backup`);
  writeFileSync(path, archive(cluster, second));
  return path;
}

/** Keeps the newest backups. The last one is from `second`. */
async function keep(count: number, cluster: string, second: number, index = second) {
  const newest = { cluster, index, clusterTime: second * 1_000 };
  return await backupFiles.directory(directory).keepNewest(count, newest);
}

function paths(): ReadonlySet<string> {
  return new Set(readdirSync(directory).map((name) => join(directory, name)));
}

test("a cluster removes its own old backups, and those of no other", async () => {
  const lost = [backUpAsBefore(LOST, 1), await backUp(LOST, 2)];
  const own = [backUpAsBefore(PRESENT, 3), await backUp(PRESENT, 4), await backUp(PRESENT, 5)];
  assert.deepEqual(await keep(1, PRESENT, 5), own.slice(0, 2));
  assert.deepEqual(paths(), new Set([...lost, ...own.slice(2)]));
});

test("two clusters make a backup in the same second", async () => {
  const names = [await backUp(LOST, 1), await backUp(PRESENT, 1)];
  assert.deepEqual(paths(), new Set(names));
});

test("a cluster that is founded anew under its old id leaves the backups of the lost one", async () => {
  const full = await backUp(LOST, 1, 9);
  const first = await backUp(LOST, 2, 1);
  assert.deepEqual(await keep(1, LOST, 2, 1), []);
  const next = await backUp(LOST, 3, 2);
  assert.deepEqual(await keep(1, LOST, 3, 2), []);
  // The new cluster is ahead of the lost one by now.
  const last = await backUp(LOST, 4, 20);
  assert.deepEqual(await keep(1, LOST, 4, 20), [next]);
  assert.deepEqual(paths(), new Set([full, first, last]));
});

test("a cluster that is restored again from the same backup leaves what it had saved", async () => {
  const full = await backUp(LOST, 5, 9);
  // Its time and its log begin again with those of the backup.
  const own = [await backUp(LOST, 7, 2, 0, 2), await backUp(LOST, 8, 3, 0, 3)];
  assert.deepEqual(await keep(1, LOST, 3), own.slice(0, 1));
  assert.ok(paths().has(full));
});

test("of a file that is no backup nobody knows whose it is", async () => {
  const path = join(directory, "raft-kv-01234567-20260131T120000Z.backup");
  writeFileSync(path, "torn");
  await backUp(PRESENT, 1);
  assert.deepEqual(await keep(1, PRESENT, 1), []);
  assert.ok(paths().has(path));
});

test("a moment is looked for in one cluster, or the caller has to name it", async () => {
  await backUp(LOST, 1);
  await backUp(LOST, 3);
  await backUp(PRESENT, 5);
  const file = join(directory, "then");
  const rewind = (moment: { revision: number } | { timeMs: number }) =>
    backupFiles.rewind(directory, moment, file);
  // Both clusters have a third revision.
  await assert.rejects(rewind({ revision: 3 }), /several clusters/u);
  assert.equal((await rewind({ revision: 5 })).cluster, PRESENT);
});

test("revisions from before a restore lead to the cluster that was lost", async () => {
  await backUp(LOST, 1);
  await backUp(PRESENT, 5, 1, 100_000_000_001);
  const then = join(directory, "then");
  assert.equal((await backupFiles.rewind(directory, { revision: 1 }, then)).cluster, LOST);
});

test("The latest state is not that of an empty cluster that has followed a restored one", async () => {
  const latest = (from = directory) =>
    backupFiles.rewind(from, { timeMs: Number.POSITIVE_INFINITY }, join(directory, "then"));
  await backUp(LOST, 1);
  await backUp(PRESENT, 5, 1, 100_000_000_001);
  const last = await backUp(PRESENT, 6, 2, 100_000_000_001);
  assert.equal((await latest()).cluster, PRESENT);
  const empty = await backUp(LOST, 9, 1);
  await assert.rejects(latest(), new RegExp(`${last} .* name that backup.* name ${empty}$`, "u"));
  assert.deepEqual([(await latest(last)).cluster, (await latest(empty)).cluster], [PRESENT, LOST]);
  const restored = "0123456789abcdef-f00000000003";
  await backUp(restored, 12, 2, 200_000_000_001);
  assert.equal((await latest()).cluster, restored);
});

test("The latest state is not a later backup of a member that lagged", async () => {
  const complete = await backUp(PRESENT, 5);
  await backUp(PRESENT, 9, 2, 0, 2);
  const latest = { timeMs: Number.POSITIVE_INFINITY };
  const rewinding = backupFiles.rewind(directory, latest, join(directory, "then"));
  await assert.rejects(rewinding, new RegExp(`${complete} has a higher revision`, "u"));
});

test("a single backup that is replaced remains under another name", async () => {
  const path = join(directory, "today.backup");
  const save = async (second: number) => {
    const writer = backupFiles.file(path).begin();
    await writer.write(archive(LOST, second));
    return await writer.finish();
  };
  assert.equal((await save(1)).previous, undefined);
  assert.equal((await save(2)).previous, `${path}.previous`);
  assert.equal((await backupFiles.verify(path)).revision, 2);
  assert.equal((await backupFiles.verify(`${path}.previous`)).revision, 1);
  await save(3);
  assert.equal((await backupFiles.verify(`${path}.previous`)).revision, 2);
  assert.equal(paths().size, 2);
});

test("Several backups are kept, with all of the journal since the oldest of them", async () => {
  const backups: string[] = [];
  for (const second of [2, 4, 6, 8]) backups.push(await backUp(PRESENT, second));
  const piece = (cluster: string, after: number): string => {
    const path = join(directory, journalName(cluster, after));
    writeFileSync(path, "");
    return path;
  };
  const foreign = [1, 2].map((after) => piece(LOST, after));
  const pieces = [2, 3, 5, 7, 8].map((after) => piece(PRESENT, after));
  assert.deepEqual(await keep(5, PRESENT, 8), []);
  assert.deepEqual(await keep(3, PRESENT, 8), backups.slice(0, 1));
  // The piece after entry 3 has entry 5, with which the oldest backup continues.
  assert.deepEqual(paths(), new Set([...backups.slice(1), ...pieces.slice(1), ...foreign]));
});

test("A backup that arrives without its end gets no name, and replaces nothing", async () => {
  const path = await backUp(LOST, 1);
  const writer = backupFiles.file(path).begin();
  await writer.write(archive(LOST, 2).subarray(0, -1));
  await assert.rejects(writer.finish(), /ends too early/u);
  await writer.abandon();
  assert.deepEqual(paths(), new Set([path]));
  assert.equal((await backupFiles.verify(path)).revision, 1);
});
