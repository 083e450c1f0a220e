import assert from "node:assert/strict";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { chooseEngine } from "./choose-engine.ts";
import { BlockFile } from "./durable/block-file.ts";
import type { EngineFiles } from "./durable/durable-engines.ts";
import { bytesOf, type Change, DELETED } from "./durable/layer.ts";
import { copyEntries } from "./durable/shrinking.ts";
import { retryingFiles } from "./retrying-files.ts";

const CHANGES: readonly Change[] = Array.from({ length: 5_000 }, (_, n) => [
  `key ${String(n).padStart(5, "0")}`,
  bytesOf(`value ${n}`),
]);

function filesIn(directory: string): EngineFiles {
  const choice = chooseEngine("disk", directory);
  assert.ok(choice.kind === "durable");
  return choice.files;
}

function open(files: EngineFiles, number: number): BlockFile {
  return new BlockFile(files.open(number), () => {});
}

test("A node that has lost its directory neither changes nor removes a file", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lmdb-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  let hasLock = true;
  const choice = chooseEngine("disk", directory, () => hasLock);
  assert.ok(choice.kind === "durable");
  const map = choice.files.open(1);
  const key = Buffer.from("key");
  map.writeSync([[key, Buffer.from("kept")]], true);
  hasLock = false;
  assert.throws(() => map.writeSync([[key, undefined]], true), /is lost/u);
  assert.match(
    String(await new Promise((done) => map.write([[key, undefined]], done))),
    /is lost/u,
  );
  assert.throws(() => choice.files.open(2), /is lost/u);
  choice.files.remove(1);
  assert.equal(String(map.get(key)), "kept");
  assert.deepEqual(choice.files.numbers, [1]);
  map.close();
});

test("An I/O error on a disk with room is reported, and the write is not repeated", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lmdb-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const files = filesIn(directory);
  const inner = files.open(1);
  const failure = Object.assign(new Error("Input/output error"), { code: 5 });
  t.mock.method(files, "open", () => inner);
  t.mock.method(inner, "write", (_: unknown, done: (error: Error) => void) => done(failure));
  const free = (): boolean => assert.fail("the reserve is asked");
  const map = retryingFiles(files, { free, spareBytes: 0 }).open(1);
  assert.equal(await new Promise((done) => map.write([], done)), failure);
  map.close();
});

test("An optional file does not get the reserve for starts", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lmdb-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const inner = filesIn(directory);
  const failure = Object.assign(new Error("no space left"), { code: "ENOSPC", errno: -28 });
  t.mock.method(inner, "open", () => assert.fail(failure));
  const free = t.mock.fn((_cause: Error, _need: string) => false);
  const files = retryingFiles(inner, { free, spareBytes: 0 });
  assert.throws(() => files.open(1, "optional"), failure);
  assert.throws(() => files.open(1), failure);
  assert.deepEqual(
    free.mock.calls.map((call) => call.arguments[1]),
    ["optional", "start"],
  );
});

test("A truncated or foreign file is refused without crashing the process", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lmdb-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  open(filesIn(directory), 1).absorbSync(CHANGES.values());
  /** LMDB opens a file only once per process, so each test needs a new copy. */
  const copy = (number: number): string => {
    const path = join(directory, String(number), "data.mdb");
    mkdirSync(dirname(path));
    copyFileSync(join(directory, "1", "data.mdb"), path);
    return path;
  };
  copy(2);
  assert.ok(open(filesIn(directory), 2).isProvenWithin(10_000));
  truncateSync(copy(3), statSync(copy(4)).size / 2);
  assert.throws(() => open(filesIn(directory), 3), /the end of the file is missing/u);
  writeFileSync(copy(5), Buffer.alloc(100_000, "something else"));
  assert.throws(() => open(filesIn(directory), 5), Error);
});

test("A file knows its used part, and its copy has about that size and values of any length", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-lmdb-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const lengths = [0, 1, 1_301, 10_000, 20_000, 2_000_000, 70_000, 5];
  const kept = lengths.map((length, at): Change => [`key ${at}`, Buffer.alloc(length, at)]);
  const file = open(filesIn(directory), 1);
  file.load([...kept, ["old", Buffer.alloc(4_000_000)] as const].values());
  file.load([["old", DELETED] as const].values());
  const copy = open(filesIn(directory), 2);
  copyEntries(file, copy);
  assert.deepEqual(
    kept.map(([key]) => [key, copy.get(bytesOf(key))]),
    kept,
  );
  const sizes = [file.space.fileBytes, file.space.usedBytes, copy.space.fileBytes];
  assert.deepEqual(
    sizes.map((bytes) => Math.round(bytes / 1e6)),
    [6, 2, 2],
  );
});
