/** Tests the ways from a file or a bucket to a real data directory, and from there to a file. */
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { Member } from "../../../raft/index.ts";
import {
  FileSystemError,
  findIdentity,
  hasRestoreMark,
  LockLostError,
  NodeFileSystem,
  openStorage,
  type StorageOptions,
} from "../../../storage/index.ts";
import { encodePut, KvStateMachine, openMemoryStore } from "../../kv/index.ts";
import { commandEntry, LogWriter } from "../../kv/testing/entries.ts";
import { SystemClock } from "../../platform/clock.ts";
import { RESTORED_LEVEL } from "../../platform/features.ts";
import { readSurvivor } from "../repair/survivor-state.ts";
import { backupFiles } from "./backup-files.ts";
import { journalName } from "./journal.ts";
import { recover } from "./recover.ts";
import { holdsOtherData, restoreBackup } from "./restore.ts";
import { runRecover } from "./run-recover.ts";
import { archiveBytes } from "./testing/archives.ts";
import { FakeBucket } from "./testing/fake-bucket.ts";

const CLUSTER = "0123456789abcdef";
const INDEX = 9;
const CLUSTER_TIME = 5_000;
const LEAP = 100_000_000_000;
const MEMBERS: readonly Member[] = [1, 2].map((id) => ({
  id,
  role: "voter",
  incarnation: 0,
  peerAddress: `n${id}:700${id}`,
  clientAddress: `n${id}:800${id}`,
}));

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "raft-kv-restore-"));
});
afterEach(() => rmSync(home, { recursive: true }));

/** A backup with one key, which was written `revision` times. */
function archive(revision: number, changes: Parameters<typeof archiveBytes>[1] = {}): Buffer {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  for (let write = 1; write <= revision; write += 1) {
    log.apply(encodePut({ key: "key", value: `${write}`, type: "text" }));
  }
  const time = `2026-01-31T12:00:0${revision}.000Z`;
  return archiveBytes(machine, { time, index: INDEX, clusterTime: CLUSTER_TIME, ...changes });
}

function saved(name: string, bytes: Uint8Array | string): string {
  writeFileSync(join(home, name), bytes);
  return join(home, name);
}

function storageAt(name = "data"): StorageOptions {
  return {
    directory: join(home, name),
    fileSystem: new NodeFileSystem(),
    clock: new SystemClock(),
    clusterId: "new",
    nodeId: 2,
    mintIncarnation: () => 1,
    segmentBytes: [64 * 1024],
    onFailure: assert.fail,
  };
}

/** Resolves with the events of the log. */
async function restore(file: string, storage = storageAt(), restoreClock?: "off") {
  const events: string[] = [];
  const note = ({ event }: { readonly event: string }) => void events.push(event);
  const log = { info: note, warn: note };
  storage.fileSystem.makeDirectorySync(storage.directory);
  const openStore = openMemoryStore;
  await restoreBackup({ file, restoreClock, storage, members: MEMBERS, openStore, log });
  return events;
}

function stateOf(storage = storageAt()) {
  const identity = findIdentity(storage.fileSystem, storage.directory) ?? assert.fail("no data");
  return readSurvivor({ ...storage, clusterId: identity.clusterId });
}

/** Points the usual variables of S3 at a bucket of this test, and at nothing else. */
async function serveBucket(context: TestContext): Promise<FakeBucket> {
  const bucket = new FakeBucket();
  const server = createServer((request, response) => void bucket.serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { env } = process;
  const actual = Object.entries(env).filter(([name]) => name.startsWith("AWS_"));
  const own = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${Object(server.address()).port}`,
    AWS_REGION: "eu-central-1",
    AWS_ACCESS_KEY_ID: "somebody",
    AWS_SECRET_ACCESS_KEY: "not-a-secret",
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: join(home, "nothing"),
    AWS_SHARED_CREDENTIALS_FILE: join(home, "nothing"),
  };
  for (const [name] of actual) delete env[name];
  Object.assign(env, own);
  context.after(() => {
    for (const name of Object.keys(own)) delete env[name];
    Object.assign(env, Object.fromEntries(actual));
    server.close().closeAllConnections();
  });
  return bucket;
}

test("A restored directory has the backup's index and time, and the new members", async () => {
  assert.deepEqual(await restore(saved("a.backup", archive(2))), ["restored"]);
  const { survey, machine } = stateOf();
  assert.deepEqual([machine.reader.get("key")?.value, machine.revision], ["2", LEAP + 2]);
  const { index, term, time, configuration } = survey.snapshot?.metadata ?? assert.fail();
  assert.deepEqual([index, term, time], [INDEX, 0, CLUSTER_TIME]);
  assert.deepEqual(configuration.members, MEMBERS);
});

test("An older backup gets its dates from its time, unless the restore turns the clock off", async () => {
  const file = saved("a.backup", archive(2));
  await restore(file);
  const { machine } = stateOf();
  assert.equal(machine.featureLevel, RESTORED_LEVEL);
  assert.equal(machine.wallClock.offsetMs, Date.parse("2026-01-31T12:00:02Z") - CLUSTER_TIME);
  await restore(file, storageAt("off"), "off");
  assert.equal(stateOf(storageAt("off")).machine.wallClock.offsetMs, Number.POSITIVE_INFINITY);
});

test("Members share an id and a log only if they restore the same backup alike", async () => {
  const foundingOf = async (name: string, file: string, restoreClock?: "off") => {
    await restore(file, storageAt(name), restoreClock);
    const { identity, snapshot } = stateOf(storageAt(name)).survey;
    return { id: identity.clusterId, checksum: snapshot?.metadata.entryChecksum };
  };
  const file = saved("a.backup", archive(2));
  const first = await foundingOf("first", file);
  assert.deepEqual(await foundingOf("same", file), first);
  const other = await foundingOf("other", saved("b.backup", archive(3)));
  for (const { id, checksum } of [other, await foundingOf("off", file, "off")]) {
    assert.notEqual(id, first.id);
    assert.notEqual(checksum, first.checksum);
  }
});

test("A later start needs neither the mode of the clock nor the backup", async () => {
  const file = saved("a.backup", archive(2));
  await restore(file, storageAt(), "off");
  assert.deepEqual(await restore(file), ["restored-before"]);
  assert.equal(await holdsOtherData({ file }, storageAt()), false);
  saved("a.backup", "This is no backup, and it is long enough to tell.");
  await assert.rejects(restore(file), /a\.backup/u);
  rmSync(file);
  assert.deepEqual(await restore(file), ["restored-before"]);
});

test("A backup that is damaged, or lacks its end, is neither verified nor restored", async () => {
  const flipped = archive(2);
  flipped.writeUInt8(flipped.readUInt8(flipped.length - 40) ^ 1, flipped.length - 40);
  for (const bytes of [archive(2).subarray(0, -1), flipped]) {
    const file = saved("a.backup", bytes);
    await assert.rejects(backupFiles.verify(file), /a\.backup/u);
    await assert.rejects(restore(file), /a\.backup/u);
    assert.deepEqual(readdirSync(storageAt().directory), []);
  }
});

test("A restore through a link finds the journal, and quotes the path in its advice", async () => {
  saved(journalName(CLUSTER, INDEX), "damaged");
  mkdirSync(join(home, "links"));
  const link = join(home, "links", "latest.backup");
  symlinkSync(saved("a b.backup", archive(2, { stateBytes: 1 })), link);
  await assert.rejects(restore(link), /later writes.*rewind '[^']+\/a b\.backup' chosen/u);
});

test("A restore looks at the journal beside the backup, and warns of etcd's users", async () => {
  saved(journalName(CLUSTER, INDEX), "damaged");
  const backup = saved("a.backup", archive(2, { stateBytes: 1 }));
  await assert.rejects(restore(backup), /may have later writes.*--revision 2/u);
  assert.deepEqual(readdirSync(storageAt().directory), []);
  await backupFiles.rewind(backup, { revision: 2 }, join(home, "chosen.backup"));
  assert.deepEqual(await restore(join(home, "chosen.backup")), ["restored"]);
  const snapshot = gunzipSync(readFileSync("server/node/backup/etcd/testing/3.6-users.db.gz"));
  const file = saved("etcd.db", snapshot);
  assert.deepEqual(await restore(file, storageAt("etcd")), ["restored", "etcd-users-left-out"]);
  assert.deepEqual(await restore(file, storageAt("etcd")), ["restored-before"]);
});

test("Backups in a bucket are written, removed, rewound and restored", async (context) => {
  const bucket = await serveBucket(context);
  const address = "s3://bucket/of/kv";
  const write = async (place: ReturnType<typeof backupFiles.file>, revision: number) => {
    const writer = place.begin();
    await writer.write(archive(revision));
    return await writer.finish();
  };
  const place = backupFiles.directory(address);
  const old = await write(place, 1);
  const newest = await write(place, 2);
  const single = await write(backupFiles.file(`${address}/single.backup`), 3);
  assert.deepEqual(await place.keepNewest(1, newest), [old.name]);
  const names = [...bucket.objects.keys()].map((key) => `s3://bucket/${key}`);
  assert.deepEqual(names, [newest.name, `${address}/single.backup`]);
  assert.equal((await backupFiles.verify(single.name)).revision, 3);
  const latest = { timeMs: Number.POSITIVE_INFINITY };
  assert.equal((await backupFiles.rewind(address, latest, join(home, "then"))).revision, 2);

  const chosen = await backupFiles.rewind(newest.name, latest, `${newest.name}.rewound`);
  assert.equal((await backupFiles.verify(chosen.name)).revision, 2);

  assert.deepEqual(await restore(newest.name), ["restored"]);
  assert.equal(stateOf().machine.reader.get("key")?.value, "2");
  bucket.objects.clear();
  assert.deepEqual(await restore(newest.name), ["restored-before"]);
});

test("Recover makes a backup of a directory, and keeps the file that it replaces", async () => {
  const file = saved("a.backup", archive(2));
  await restore(file);
  const { directory } = storageAt();
  const previous = `${file}.previous`;
  const state = { keys: 1, revision: LEAP + 2, lastIndex: INDEX, lastTerm: 0, doubtful: 0 };
  const { backup, ...found } = await recover(directory, file);
  assert.deepEqual(found, { ...state, damage: [], own: MEMBERS[1] });
  assert.equal(backup.previous, previous);
  assert.equal((await backupFiles.verify(previous)).revision, 2);
  const { cluster, node, index, revision, keys, consistency } = await backupFiles.verify(file);
  assert.equal(cluster, stateOf().survey.identity.clusterId);
  assert.deepEqual([node, index, revision, keys, consistency], [2, INDEX, LEAP + 2, 1, "survivor"]);
  // Each restore must leave the revisions of all earlier clusters behind.
  await restore(file, storageAt("again"));
  assert.equal(stateOf(storageAt("again")).machine.revision, 2 * LEAP + 2);
});

test("Recover tells the last entry, by which one of several disks is chosen", async () => {
  await restore(saved("a.backup", archive(2)));
  const storage = openStorage({ ...storageAt(), clusterId: stateOf().survey.identity.clusterId });
  const entries = [1, 2, 3].map((count) => {
    const put = encodePut({ key: `later${count}`, value: "", type: "text" });
    return { ...commandEntry(INDEX + count, CLUSTER_TIME, put), term: count };
  });
  const hardState = { term: 4, vote: 1, commitIndex: INDEX + 1 };
  await new Promise<void>((done) => {
    storage.persist({ hardState, mustSyncHardState: true, entries }, done);
  });
  await new Promise((closed) => storage.close(() => closed(undefined)));
  const file = join(home, "rescued.backup");
  const { keys, lastIndex, lastTerm, doubtful } = await recover(storageAt().directory, file);
  assert.deepEqual([keys, lastIndex, lastTerm, doubtful], [4, INDEX + 3, 3, 2]);
  assert.equal((await backupFiles.verify(file)).index, INDEX + 3);
});

test("Recover fails without a data directory, and then writes no file", async (context) => {
  const { mock } = context.mock.method(process.stderr, "write", () => true);
  const file = join(home, "a.backup");
  assert.equal(await runRecover([home, file]), 1);
  assert.match(String(mock.calls.at(-1)?.arguments[0]), /is not a data directory/u);
  assert.equal(await runRecover([join(home, "missing"), file]), 1);
  assert.equal(await runRecover([home]), 2);
  assert.deepEqual(readdirSync(home), []);
});

test("Rewind keeps the file that it replaces, and the doubt about a survivor's data", async () => {
  const from = saved("a.backup", archive(2, { consistency: "survivor", node: 3 }));
  const file = saved("then", "earlier");
  const { previous, consistency, node } = await backupFiles.rewind(from, { revision: 2 }, file);
  assert.deepEqual([previous, consistency, node], [`${file}.previous`, "survivor", 3]);
  assert.equal(readFileSync(`${file}.previous`, "utf8"), "earlier");
  await assert.rejects(backupFiles.rewind(from, { revision: 1 }, file), /after that moment/u);
});

/** Starts a node of this cluster, and appends `commands` writes to its log. */
async function startIn(clusterId: string, commands: number): Promise<void> {
  const storage = openStorage({ ...storageAt(), clusterId });
  const hardState = { term: 1, vote: 1, commitIndex: 0 };
  for (let index = 1; index <= commands; index += 1) {
    const put = encodePut({ key: `key${index}`, value: `<${index}>`.repeat(9), type: "text" });
    const entries = [{ ...commandEntry(index, CLUSTER_TIME, put), term: 1 }];
    await new Promise<void>((done) => {
      storage.persist({ hardState, mustSyncHardState: true, entries }, done);
    });
  }
  await new Promise((closed) => storage.close(() => closed(undefined)));
}

test("A restore takes the directory of a start that has stored nothing", async () => {
  await startIn("forgot-the-flag", 0);
  const file = saved("a.backup", archive(2));
  assert.equal(await holdsOtherData({ file }, storageAt()), false);
  assert.deepEqual(await restore(file), ["restored"]);
});

test("A missing backup does not let other data pass for a restored cluster", async () => {
  await startIn("new", 1);
  const file = join(home, "missing.backup");
  assert.equal(await holdsOtherData({ file }, storageAt()), true);
  await assert.rejects(restore(file), { name: "DirectoryInUseError" });
});

test("A restore that was interrupted is done again", async () => {
  const file = saved("a.backup", archive(2));
  const { fileSystem, directory } = storageAt();
  await restore(file);
  writeFileSync(join(directory, "unfinished-restore"), "");
  assert.deepEqual(await restore(file), ["restored"]);
  assert.ok(!hasRestoreMark(fileSystem, directory));
});

test("A restore fails if its snapshot cannot be written", async (context) => {
  const storage = storageAt();
  const { open } = storage.fileSystem;
  context.mock.method(storage.fileSystem, "open", (...given: Parameters<typeof open>) => {
    const [path, , done] = given;
    if (!path.includes("snapshot")) open.apply(storage.fileSystem, given);
    else setImmediate(done, new FileSystemError("open", path, "ENOSPC"), undefined);
  });
  await assert.rejects(restore(saved("a.backup", archive(2)), storage), /ENOSPC/u);
  assert.ok(hasRestoreMark(storage.fileSystem, storage.directory));
});

test("A backup is refused if its revisions would leave the safe integers", async () => {
  const machine = new KvStateMachine();
  machine.leap(2 ** 47 + 1);
  await assert.rejects(restore(saved("a.backup", archiveBytes(machine))), /restored too often/u);
});

test("Recover names the damage before which its backup ends", async () => {
  await startIn("new", 3);
  const segment = join(storageAt().directory, "wal-0000000000000001.log");
  const bytes = readFileSync(segment);
  const at = bytes.indexOf("<2><2>");
  writeFileSync(segment, bytes.fill("!", at, at + 1));
  const { keys, damage } = await recover(storageAt().directory, join(home, "rescued.backup"));
  assert.deepEqual([keys, damage.map(({ file }) => file)], [1, [segment]]);
});

test("Recover writes no file if its lock was lost while it read", async (context) => {
  await startIn("new", 1);
  const { directory } = storageAt();
  context.mock.method(KvStateMachine.prototype, "apply", () => {
    rmSync(directory, { recursive: true });
    // A lock that was renewed a moment ago is not checked.
    const laterMs = new SystemClock().now() + 3_600_000;
    context.mock.method(SystemClock.prototype, "now", () => laterMs);
  });
  await assert.rejects(recover(directory, join(home, "rescued.backup")), LockLostError);
  assert.deepEqual(readdirSync(home), []);
});
