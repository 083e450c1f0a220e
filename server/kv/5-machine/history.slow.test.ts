import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import type { Bytes } from "../1-store/bytes/byte-range.ts";
import type { Operation } from "../2-commands/command/operation.ts";
import { encodeSystemWrite, encodeTransaction } from "../2-commands/command/wide-command.ts";
import { HISTORY_MS } from "../3-execution/system/system-space.ts";
import type { KvReader, RevisionReader } from "../4-read-only/reader/reader.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";
import { KvStateMachine } from "./kv-state-machine.ts";

const EVERYTHING = { start: "", end: undefined, limit: 1_000, bytesMax: 2 ** 20 } as const;

function start(level = 3) {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(level);
  const run = (...whenMet: readonly Operation<Bytes>[]): void => {
    log.apply(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
  };
  return { machine, log, run };
}

function put(key: string, value: string, ttlMs = 0): Operation<Bytes> {
  const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  const condition = { kind: "none" } as const;
  return { kind: "put", key, value, type: "text", condition, expiry, wantPrevious: false };
}

const remove = (key: string): Operation<Bytes> => ({
  kind: "delete",
  key,
  condition: { kind: "none" },
  wantPrevious: false,
});

function itemsOf(reader: RevisionReader | "compacted" | "ahead"): readonly string[] {
  assert.ok(typeof reader === "object", String(reader));
  return reader.list(EVERYTHING).items.map(({ key, record }) => `${key}=${record.value}`);
}

function changesOf(reader: KvReader, revision: number): readonly string[] {
  const changes: string[] = [];
  reader.changesAfter(revision, (change) => {
    const { key, previous } = change;
    const what =
      change.kind === "put" ? `=${change.record.copy().value.toString()}` : ` ${change.cause}`;
    const name = key.bytes.toString("latin1", key.from, key.to);
    changes.push(`${change.revision} ${name}${what} after ${previous?.copy().value.toString()}`);
    return true;
  });
  return changes;
}

test("every past revision can be read, and so can the changes after it", () => {
  const { machine, log, run } = start();
  run(put("a", "1"), put("b", "1"));
  run(put("a", "2"), remove("b"));
  run(put("soon", "x", 10));
  log.wait(10);
  log.tick();
  assert.deepEqual(itemsOf(machine.reader.at(0)), []);
  assert.deepEqual(itemsOf(machine.reader.at(1)), ["a=1", "b=1"]);
  assert.deepEqual(itemsOf(machine.reader.at(2)), ["a=2"]);
  assert.deepEqual(itemsOf(machine.reader.at(3)), ["a=2", "soon=x"]);
  assert.deepEqual(itemsOf(machine.reader), ["a=2"]);
  assert.equal(machine.reader.at(5), "ahead");
  assert.deepEqual(changesOf(machine.reader, 1), [
    "2 a=2 after 1",
    "2 b write after 1",
    "3 soon=x after undefined",
    "4 soon expired after x",
  ]);
  const versions: (readonly [string, number])[] = [];
  machine.reader.versionsOf("a", 9, ({ kind, revision }) => versions.push([kind, revision]) > 0);
  machine.reader.versionsOf("b", 9, ({ kind, revision }) => versions.push([kind, revision]) > 0);
  assert.deepEqual(versions, [
    ["put", 2],
    ["put", 1],
    ["delete", 2],
    ["put", 1],
  ]);
});

test("a range without writes is known to be unchanged", () => {
  const { machine, run } = start();
  run(put("a", "1"), put("b", "1"));
  run(remove("b"));
  run(put("flash", "x"), remove("flash"), put("z", "1"));
  assert.equal(machine.reader.isUnchanged("", undefined, 2), false);
  assert.equal(machine.reader.isUnchanged("b", "c", 1), false);
  assert.equal(machine.reader.isUnchanged("b", "c", 2), true);
  assert.equal(machine.reader.isUnchanged("f", "g", 2), true, "nobody ever saw it");
  assert.equal(machine.reader.isUnchanged("a", "b", 1), true);
});

test("isUnchanged is exact if either the range or the number of changes is small", () => {
  const { machine, run } = start();
  for (let first = 0; first < 5_000; first += 500) {
    run(...Array.from({ length: 500 }, (_, at) => put(`large/${first + at}`, "1")));
  }
  run(put("small/1", "1"));
  const { revision } = machine;
  for (let round = 0; round < 500; round += 1) run(put("other", String(round)));
  assert.equal(machine.reader.isUnchanged("large/", "large0", revision), true);
  for (let round = 0; round < 600; round += 1) run(put("other", String(round)));
  assert.equal(machine.reader.isUnchanged("small/", "small0", revision), true);
  assert.equal(
    machine.reader.isUnchanged("large/", "large0", revision),
    false,
    "that would take long",
  );
  run(remove("large/7"));
  assert.equal(machine.reader.isUnchanged("large/", "large0", machine.revision - 1), false);
  assert.equal(machine.reader.isUnchanged("large/", "large0", machine.revision), true);
});

test("a pinned revision stays as it was while others write", () => {
  const { machine, run } = start();
  run(put("a", "1"));
  run(put("a", "2"));
  const past = machine.reader.at(1);
  assert.ok(typeof past === "object");
  const pinned = past.pin();
  run(remove("a"));
  assert.equal(pinned.revision, 1);
  assert.equal(pinned.get("a")?.value, "1");
  assert.equal(pinned.list(EVERYTHING).items.length, 1);
  pinned.release();
});

test("history begins where the log reached feature level 3", () => {
  const { machine, log, run } = start(2);
  run(put("a", "1"));
  run(put("a", "2"));
  assert.equal(machine.reader.at(1), "compacted");
  log.raiseLevel(3);
  run(put("a", "3"));
  assert.equal(machine.reader.compactedRevision, 2);
  assert.equal(machine.reader.at(1), "compacted");
  assert.deepEqual(itemsOf(machine.reader.at(2)), ["a=2"]);
  assert.equal(machine.reader.isUnchanged("", undefined, 1), false);
});

/** Returns the complete history as readers see it. */
function pastOf(machine: KvStateMachine): readonly unknown[] {
  const { compactedRevision, revision } = machine.reader;
  const lists: unknown[] = [compactedRevision, ...changesOf(machine.reader, compactedRevision)];
  for (let at = compactedRevision; at <= revision; at += 1)
    lists.push(itemsOf(machine.reader.at(at)));
  return lists;
}

function busy(seed: number) {
  const started = start(2);
  const { log, run } = started;
  const random = new SeededRandom(seed);
  const write = (count: number): void => {
    for (let n = 0; n < count; n += 1) {
      const key = `key ${random.below(10)}`;
      const value = "v".repeat(random.below(random.below(9) === 0 ? 40_000 : 20));
      if (random.below(4) === 0) run(remove(key));
      else run(put(key, value, random.below(3) * 40), put(`key ${random.below(10)}+`, value));
      log.wait(random.below(20));
    }
  };
  write(20);
  log.raiseLevel(3);
  return { ...started, write };
}

test("a restored node has the same history", () => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const { machine, write } = busy(seed);
    write(150);
    const chunks = captureChunks(machine);
    const restored = new KvStateMachine();
    restoreFrom(restored, chunks);
    assert.deepEqual(pastOf(restored), pastOf(machine));
    assert.deepEqual({ ...restored.hash }, { ...machine.hash });
    assert.deepEqual(Buffer.concat(captureChunks(restored)), Buffer.concat(chunks));
  }
});

test("a snapshot has the history up to its capture, whatever is written meanwhile", () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    const { machine, write } = busy(seed);
    write(300);
    const past = pastOf(machine);
    const restored = new KvStateMachine();
    const restore = restored.beginRestore();
    const capture = machine.capture();
    for (const chunk of capture.chunks()) {
      restore.chunk(chunk);
      write(20);
    }
    restore.end();
    capture.release();
    assert.deepEqual(pastOf(restored), past);
  }
});

test("the maximum age of history is a cluster setting, and survives a restore", () => {
  const { machine, log, run } = start();
  const minutes = (count: number): void => log.wait(count * 60_000);
  const set = (value: string | undefined): void => {
    const changes = [{ name: HISTORY_MS, value, ttlMs: 0 }];
    log.apply(encodeSystemWrite({ compares: [], changes }));
  };
  const write = (): void => {
    run(put("a", "x"));
    minutes(1);
  };
  set("3600000");
  for (let count = 0; count < 50; count += 1) write();
  assert.deepEqual(machine.wanted(log.time), [], "within the hour");
  for (let count = 0; count < 20; count += 1) write();
  assert.equal(machine.wanted(log.time).length, 1);
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.equal(restored.reader.system.setting(HISTORY_MS), 3_600_000);
  set(undefined);
  assert.equal(machine.reader.system.setting(HISTORY_MS), undefined);
});
