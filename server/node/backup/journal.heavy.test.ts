/**
 * Tests that the journal restores the exact state at any time since a backup, or gives the reason
 * why it cannot.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { type Entry, encodeCommands, SeededRandom } from "../../../raft/index.ts";
import { encodeEntry, NO_PREVIOUS_ENTRY, nameOf } from "../../../storage/index.ts";
import {
  encodeDelete,
  encodePut,
  encodeRun,
  encodeSystemWrite,
  KvStateMachine,
  type StateHash,
} from "../../kv/index.ts";
import { backupFiles } from "./backup-files.ts";
import { journalName } from "./journal.ts";
import type { Founding } from "./keep.ts";
import { refuseLaterWrites } from "./later-writes.ts";
import { LocalPlace } from "./local-place.ts";
import { backupName } from "./names.ts";
import { loadArchive, readDescription } from "./restore.ts";
import { archiveBytes } from "./testing/archives.ts";

const CLUSTER = "0123456789abcdef";
const START_MS = Date.parse("2026-01-31T12:00:00Z");
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "raft-kv-journal-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** The log of a leader, with the state after each entry. */
class History {
  readonly machine = new KvStateMachine();
  readonly entries: Entry[] = [];
  readonly states: { readonly revision: number; readonly hash: StateHash }[] = [];

  /** The number of seconds by which this history begins after the first one. */
  readonly #beganS: number;

  constructor(beganS = 0) {
    this.#beganS = beganS;
    this.add({ type: "feature-level", level: 3, ...this.#place() });
  }

  /** Adds one entry per second. */
  write(...commands: readonly Uint8Array[]): void {
    const data = encodeCommands(commands, START_MS + (this.#beganS + this.entries.length) * 1_000);
    this.add({ type: "command", data, ...this.#place() });
  }

  add(entry: Entry): void {
    const last = this.entries.at(-1);
    encodeEntry(entry, last === undefined ? NO_PREVIOUS_ENTRY : nameOf(last));
    this.entries.push(entry);
    this.machine.apply([entry], () => {});
    this.states.push({ revision: this.machine.revision, hash: this.machine.hash });
  }

  #place() {
    const index = this.entries.length + 1;
    return { group: 0, term: 1, index, time: index * 1_000 };
  }

  bytes(after: number, end = this.entries.length): Uint8Array {
    const encoded = this.entries.slice(after, end).map((entry) => entry.encoded ?? Buffer.alloc(0));
    return Buffer.concat(encoded);
  }

  /** Writes a backup of the current state into the directory. */
  backUp(): Founding & { readonly name: string } {
    const index = this.entries.length;
    const time = new Date(START_MS + (this.#beganS + index) * 1_000 - 500).toISOString();
    const clusterTime = (this.#beganS + index) * 1_000;
    const bytes = archiveBytes(this.machine, { index, time, clusterTime, stateBytes: 1 });
    const name = backupName({ cluster: CLUSTER, time });
    writeFileSync(join(directory, name), bytes);
    return { name, cluster: CLUSTER, index, clusterTime };
  }
}

function put(key: number, value: string): Uint8Array {
  return encodePut({ key: `k${key}`, value, type: "text" });
}

function fill(history: History, random: SeededRandom, entries: number): void {
  for (let count = 0; count < entries; count += 1) {
    const commands = Array.from({ length: random.below(5) }, (_, at) =>
      random.below(4) === 0
        ? encodeDelete({ key: `k${random.below(20)}` })
        : put(random.below(20), `${count}.${at}`),
    );
    history.write(...commands);
  }
}

async function rewound(moment: { revision: number } | { timeMs: number }, from = directory) {
  const file = join(directory, "then");
  const archive = await backupFiles.rewind(from, moment, file);
  const machine = new KvStateMachine();
  await loadArchive(file, machine);
  return { archive, machine };
}

test("every revision since a backup comes back, with the hash that the state had", async () => {
  const history = new History();
  const random = new SeededRandom(22);
  fill(history, random, 10);
  const place = backupFiles.directory(directory);
  const backup = history.backUp();
  const journal = await place.journal(backup);
  const first = history.machine.revision;
  fill(history, random, 20);
  journal.add(history.bytes(journal.after, 25));
  await journal.publish();
  journal.add(history.bytes(journal.after));
  await journal.publish();
  await journal.publish();
  // A new process continues where the previous one ended.
  const next = await place.journal(backup);
  assert.equal(next.after, history.entries.length);
  history.backUp();
  fill(history, random, 5);
  next.add(history.bytes(next.after));
  await next.publish();
  for (let revision = first; revision <= history.machine.revision; revision += 1) {
    const { machine } = await rewound({ revision });
    assert.equal(machine.revision, revision);
    const past = history.machine.reader.at(revision);
    assert.ok(typeof past === "object");
    for (let key = 0; key < 20; key += 1) {
      assert.deepEqual(
        machine.reader.get(`k${key}`),
        past.get(`k${key}`),
        `k${key} at ${revision}`,
      );
    }
  }
  for (const [at, { revision, hash }] of history.states.entries()) {
    if (at < 10 || history.states[at - 1]?.revision === revision) continue;
    assert.deepEqual((await rewound({ revision })).machine.hash, hash);
  }
});

test("a time leads to the last entry before it", async () => {
  const history = new History();
  const journal = await backupFiles.directory(directory).journal(history.backUp());
  for (let count = 0; count < 9; count += 1) history.write(put(0, `${count}`));
  journal.add(history.bytes(1));
  await journal.publish();
  const { archive, machine } = await rewound({ timeMs: START_MS + 5_999 });
  assert.equal(machine.reader.get("k0")?.value, "4");
  assert.deepEqual([archive.time, archive.index], ["2026-01-31T12:00:05.000Z", 6]);
  const late = rewound({ timeMs: START_MS + 60_000 });
  await assert.rejects(late, /ends before that moment: it reaches revision 9, 2026-01-31T12:00/u);
  await assert.rejects(rewound({ timeMs: START_MS }), /all backups were made later/u);
});

/** Returns the refusal of a restore from this file of the directory, or else its warnings. */
async function objectionTo(name: string): Promise<string> {
  const events: string[] = [];
  const file = join(directory, name);
  const log = { warn: ({ event }: { readonly event: string }) => void events.push(event) };
  const archive = await readDescription(file);
  return await refuseLaterWrites(file, archive, log).then(() => events.join(), String);
}

test("The latest moment is the end of the journal, and a restore of less is refused", async () => {
  const latest = async () => (await rewound({ timeMs: Number.POSITIVE_INFINITY })).machine.hash;
  const history = new History();
  const backup = history.backUp();
  assert.deepEqual([await latest(), await objectionTo(backup.name)], [history.machine.hash, ""]);
  const journal = await backupFiles.directory(directory).journal(backup);
  for (const value of ["a", "b", "c"]) {
    history.write(put(0, value));
    journal.add(history.bytes(journal.after));
    await journal.publish();
  }
  assert.match(await objectionTo(backup.name), /has later writes/u);
  assert.deepEqual([await latest(), await objectionTo("then")], [history.machine.hash, ""]);
  rmSync(join(directory, journalName(CLUSTER, 2)));
  await assert.rejects(latest(), /lacks entries 3 to 3: it reaches revision 1/u);
  history.write(put(0, "only in a backup"));
  const newer = history.backUp();
  assert.deepEqual([await latest(), await objectionTo(newer.name)], [history.machine.hash, ""]);
  writeFileSync(join(directory, journalName(CLUSTER, 5)), "damaged");
  assert.match(await objectionTo(newer.name), /may have later writes.*cannot be read/u);
});

test("What an idle cluster records by itself is no later write, but a setting is", async () => {
  const history = new History();
  const backup = history.backUp();
  const journal = await backupFiles.directory(directory).journal(backup);
  for (const [name, objection] of [
    ["backup/place", /^$/u],
    ["setting/clock-offset-ms", /^$/u],
    ["setting/history-ms", /has later writes/u],
  ] as const) {
    history.write(encodeSystemWrite({ compares: [], changes: [{ name, value: "1", ttlMs: 0 }] }));
    journal.add(history.bytes(journal.after));
    await journal.publish();
    assert.match(await objectionTo(backup.name), objection, name);
  }
});

test("A restore is refused only for later writes, and never for a chosen moment", async () => {
  const history = new History();
  const journal = await backupFiles.directory(directory).journal(history.backUp());
  const save = (): Promise<void> => {
    journal.add(history.bytes(journal.after));
    return journal.publish();
  };
  history.write(put(0, "in the backup"));
  const { name, index } = history.backUp();
  history.write();
  await save();
  assert.equal(await objectionTo(name), "", "the journal has only the time");
  history.write(put(0, "later"));
  await save();
  history.write();
  await save();
  assert.match(await objectionTo(name), /--time latest` keeps.*--revision 1` drops/u);
  await rewound({ revision: 1 }, join(directory, name));
  assert.equal(await objectionTo("then"), "");
  // Each row has the release that wrote a file without `stateBytes`, and the name of the file.
  const unsized = [
    ["0.5.0", name, true],
    ["0.5.0", "then", false],
    ["0.6.0", name, false],
    ["1.1.0", "then", false],
  ] as const;
  for (const [software, file, isRefused] of unsized) {
    writeFileSync(join(directory, file), archiveBytes(history.machine, { index, software }));
    assert.equal((await objectionTo(file)) !== "", isRefused, `${software} ${file}`);
  }
});

test("A place that cannot be listed only causes a warning", async (context) => {
  const { name } = new History().backUp();
  context.mock.method(LocalPlace.prototype, "list", () => Promise.reject(new Error("EACCES")));
  assert.equal(await objectionTo(name), "journal-unchecked");
});

test("a gap is named, and so is what was damaged", async () => {
  const history = new History();
  const place = backupFiles.directory(directory);
  const journal = await place.journal(history.backUp());
  const names: string[] = [];
  for (let piece = 0; piece < 3; piece += 1) {
    const before = new Set(await new LocalPlace(directory).list());
    fill(history, new SeededRandom(piece), 5);
    history.write(put(1, `${piece}`));
    journal.add(history.bytes(journal.after));
    await journal.publish();
    names.push(...(await new LocalPlace(directory).list()).filter((name) => !before.has(name)));
  }
  const { revision } = history.machine;
  const [, second = ""] = names;
  const path = join(directory, second);
  const bytes = readFileSync(path);
  rmSync(path);
  await assert.rejects(rewound({ revision }), /lacks entries 8 to 13: it reaches revision \d+/u);
  const damaged = Buffer.from(bytes);
  damaged.writeUInt8(damaged.readUInt8(300) ^ 1, 300);
  writeFileSync(path, damaged);
  await assert.rejects(rewound({ revision }), /is damaged at byte/u);
  writeFileSync(path, bytes.subarray(0, -1));
  await assert.rejects(rewound({ revision }), /ends too early/u);
  writeFileSync(path, bytes);
  assert.deepEqual((await rewound({ revision })).machine.hash, history.machine.hash);
});

test("what does not follow is not kept, and a gap begins with a backup", async () => {
  const history = new History();
  const other = new History();
  history.write(put(1, "a"));
  other.write(put(1, "b"));
  for (const each of [history, other]) each.write(put(2, "c"));
  const begin = { cluster: CLUSTER, index: 1, clusterTime: 1_000 };
  const journal = await backupFiles.directory(directory).journal(begin);
  journal.add(history.bytes(1, 2));
  assert.throws(() => journal.add(other.bytes(2)), /entry 3 does not follow/u);
  assert.throws(() => journal.add(history.bytes(1)), /entry 2 does not follow/u);
  assert.throws(
    () => journal.add(history.bytes(2).subarray(0, -1)),
    /the last entry is incomplete/u,
  );
  assert.equal(journal.after, 2);
  await journal.publish();
  history.write(put(3, "d"));
  journal.skipTo(history.backUp().index);
  history.write(put(4, "e"));
  journal.add(history.bytes(journal.after));
  await journal.publish();
  const { machine } = await rewound({ revision: history.machine.revision });
  assert.deepEqual(machine.hash, history.machine.hash);
});

test("revisions that one command made together cannot be separated", async () => {
  const history = new History();
  const journal = await backupFiles.directory(directory).journal(history.backUp());
  const none = { kind: "none" } as const;
  const plain = { wantPrevious: false, condition: none, expiry: none };
  const steps = ["a", "b", "c"].map((key) => {
    const operation = { kind: "put", key, value: "1", type: "text", ...plain } as const;
    return { kind: "operation", operation } as const;
  });
  history.write(put(1, "a"), encodeRun(steps, {}));
  journal.add(history.bytes(1));
  await journal.publish();
  await assert.rejects(rewound({ revision: 2 }), /revision 2 was written together .* use 1 or 4/u);
  assert.equal((await rewound({ revision: 4 })).machine.reader.keyCount, 4);
});

test("backups that go take the journal with them that leads to none", async () => {
  const history = new History();
  const place = backupFiles.directory(directory);
  const journal = await place.journal(history.backUp());
  for (let round = 0; round < 4; round += 1) {
    fill(history, new SeededRandom(round), 4);
    journal.add(history.bytes(journal.after));
    await journal.publish();
    if (round === 1) history.backUp();
  }
  const from = history.states[8]?.revision ?? 0;
  const { revision } = history.machine;
  const newest = { cluster: CLUSTER, index: history.entries.length, clusterTime: 100_000 };
  assert.equal((await place.keepNewest(1, newest)).length, 1);
  const names = await new LocalPlace(directory).list();
  assert.equal(names.filter((name) => name.endsWith(".journal")).length, 2);
  for (const moment of [from, revision]) {
    assert.equal((await rewound({ revision: moment })).machine.revision, moment);
  }
});

test("a cluster that is founded anew under its old id mixes with no journal of the lost one", async () => {
  const lost = new History();
  const journal = await backupFiles.directory(directory).journal(lost.backUp());
  fill(lost, new SeededRandom(5), 20);
  journal.add(lost.bytes(1));
  await journal.publish();
  lost.backUp();
  const anew = new History(60);
  anew.write(put(1, "anew"));
  const backup = anew.backUp();
  const founded = /an earlier cluster that was bootstrapped with the same settings/u;
  await assert.rejects(backupFiles.directory(directory).journal(backup), founded);
  const from = join(directory, backup.name);
  await assert.rejects(rewound({ revision: anew.machine.revision + 1 }, from), founded);
  const itself = await rewound({ revision: anew.machine.revision }, from);
  assert.deepEqual(itself.machine.hash, anew.machine.hash, "the backup itself can be chosen");
  fill(anew, new SeededRandom(6), 40);
  await assert.rejects(backupFiles.directory(directory).journal(anew.backUp()), founded);
});

for (const hasJournal of [false, true]) {
  test(`The latest state is not that of an accidental empty cluster; journal: ${hasJournal}`, async () => {
    const lost = new History();
    fill(lost, new SeededRandom(5), 10);
    lost.backUp();
    fill(lost, new SeededRandom(6), 10);
    const last = lost.backUp();
    if (hasJournal) {
      const journal = await backupFiles.directory(directory).journal(last);
      fill(lost, new SeededRandom(7), 10);
      journal.add(lost.bytes(journal.after));
      await journal.publish();
    }
    const latest = { timeMs: Number.POSITIVE_INFINITY };
    assert.deepEqual((await rewound(latest)).machine.hash, lost.machine.hash);
    const anew = new History(60);
    anew.write(put(1, "anew"));
    const { name } = anew.backUp();
    const advice = new RegExp(`${last.name} belongs to an earlier cluster.* name that backup`, "u");
    await assert.rejects(rewound(latest), advice);
    const named = await rewound(latest, join(directory, last.name));
    assert.deepEqual(named.machine.hash, lost.machine.hash);
    if (hasJournal) return;
    // Whoever has begun anew on purpose can choose the new cluster.
    const chosen = await rewound(latest, join(directory, name));
    assert.deepEqual(chosen.machine.hash, anew.machine.hash);
    const { revision } = anew.machine;
    assert.deepEqual((await rewound({ revision })).machine.hash, anew.machine.hash);
  });
}

test("The advice on a journal with later writes holds after the next backup", async () => {
  const lost = new History();
  const backup = lost.backUp();
  const journal = await backupFiles.directory(directory).journal(backup);
  fill(lost, new SeededRandom(5), 10);
  journal.add(lost.bytes(journal.after));
  await journal.publish();
  const advice = await objectionTo(backup.name);
  const restored = { cluster: `${CLUSTER.slice(0, 8)}00000000`, time: "2026-02-01T12:00:00.000Z" };
  writeFileSync(
    join(directory, backupName(restored)),
    archiveBytes(new History().machine, restored),
  );
  const from = /rewind (\S+) \S+ --time latest/u.exec(advice)?.[1] ?? assert.fail(advice);
  const { machine } = await rewound({ timeMs: Number.POSITIVE_INFINITY }, from);
  assert.deepEqual(machine.hash, lost.machine.hash);
});
