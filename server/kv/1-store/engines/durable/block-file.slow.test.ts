import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../../raft/index.ts";
import { compareByteStrings } from "../../records/ordered-map.ts";
import { TwinDisk, TwinFiles } from "../testing/twin-files.ts";
import { BlockFile, RottenFileError } from "./block-file.ts";
import type { DiskMap } from "./disk-map.ts";
import { bytesOf, type Change, DELETED, textOf } from "./layer.ts";

type Entries = Map<string, string>;

const disk = (): TwinDisk => new TwinDisk();
const openOn = (on: TwinDisk): BlockFile =>
  new BlockFile(new TwinFiles(on, (run) => run()).open(1), () => {});

function drawKey(random: SeededRandom): string {
  const n = random.below(400);
  const beginning = ["", "queue/", "k".repeat(500)][n % 3] ?? "";
  return `${beginning}${String(n).padStart(3, "0")}`;
}

/** Returns changes in the order of their keys, each key once, as layers provide them. */
function drawChanges(random: SeededRandom, entries: Entries): readonly Change[] {
  const changes = new Map<string, Uint8Array>();
  const from = drawKey(random);
  const deletions = random.below(3) * 45;
  for (let left = random.below(300); left > 0; left -= 1) {
    const key = drawKey(random);
    // Some of the time, many neighbouring keys are deleted.
    const isGone = random.below(100) < deletions || (deletions > 0 && key > from);
    const length = random.below(30) === 0 ? 3_000 : random.below(60);
    changes.set(
      key,
      isGone ? DELETED : bytesOf(String.fromCharCode(random.below(256)).repeat(length)),
    );
  }
  for (const [key, value] of changes) {
    if (value === DELETED) entries.delete(key);
    else entries.set(key, textOf(value));
  }
  return [...changes].sort(([a], [b]) => compareByteStrings(a, b));
}

function contentOf(file: BlockFile, start = "", end = "\xff", reverse = false): string[] {
  const found: string[] = [];
  file.scan({ start: bytesOf(start), end: bytesOf(end), reverse }, (key, value) => {
    return found.push(`${textOf(key)}=${textOf(value)}`) > 0;
  });
  return found;
}

function expected(entries: Entries, start = "", end = "\xff"): string[] {
  const pairs = [...entries].filter(([key]) => key >= start && key < end);
  return pairs
    .sort(([a], [b]) => compareByteStrings(a, b))
    .map(([key, value]) => `${key}=${value}`);
}

test("A block file returns any changes that were written to it", () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new SeededRandom(seed);
    const on = disk();
    let file = openOn(on);
    const entries: Entries = new Map();
    for (let pass = 0; pass < 25; pass += 1) {
      const changes = drawChanges(random, entries);
      if (random.below(4) === 0) file.hurry();
      if (random.below(3) === 0) file.absorbSync(changes.values());
      else file.absorb(changes.values(), () => false, assert.ifError);
      if (random.below(5) === 0) file = openOn(on);
      assert.deepEqual(contentOf(file), expected(entries), `seed ${seed}, pass ${pass}`);
      const [a = "", b = ""] = [drawKey(random), drawKey(random)].sort(compareByteStrings);
      assert.deepEqual(contentOf(file, a, b), expected(entries, a, b));
      assert.deepEqual(contentOf(file, a, b, true), expected(entries, a, b).reverse());
      const found = file.get(bytesOf(a));
      assert.equal(found && textOf(found), entries.get(a));
      assert.ok(file.isProvenWithin(10_000));
    }
  }
});

test("A block file shrinks when most of its keys are deleted", () => {
  const on = disk();
  const file = openOn(on);
  const keys = Array.from({ length: 20_000 }, (_, n) => String(n).padStart(6, "0"));
  file.absorbSync(keys.map((key) => [key, bytesOf("value")] as const).values());
  assert.equal(file.isProvenWithin(100), false);
  file.absorbSync(
    keys
      .slice(1)
      .map((key) => [key, DELETED] as const)
      .values(),
  );
  assert.ok(file.isProvenWithin(30));
  assert.deepEqual(contentOf(file), ["000000=value"]);
});

/** Returns undefined if the file is refused as damaged. */
function answerOf<Answer>(ask: () => Answer): Answer | undefined {
  try {
    return ask();
  } catch (error) {
    if (error instanceof RottenFileError) return undefined;
    throw error;
  }
}

test("After any flipped bit, a read returns the right data or fails", () => {
  let refused = 0;
  let answered = 0;
  for (let seed = 1; seed <= 150; seed += 1) {
    const random = new SeededRandom(seed);
    const on = disk();
    const entries: Entries = new Map();
    const before = openOn(on);
    for (let pass = 0; pass < 3; pass += 1)
      before.absorbSync(drawChanges(random, entries).values());
    assert.ok(on.rot((limit) => random.below(limit)));
    const file = answerOf(() => openOn(on));
    if (file === undefined) continue;
    let isNoticed = false;
    for (let left = 30; left > 0; left -= 1) {
      const key = drawKey(random);
      const found: readonly (Uint8Array | undefined)[] | undefined = answerOf(() => [
        file.get(bytesOf(key)),
      ]);
      isNoticed ||= found === undefined;
      if (found === undefined) continue;
      assert.deepEqual(
        found.map((value) => value && textOf(value)),
        [entries.get(key)],
      );
      answered += 1;
    }
    const all = answerOf(() => contentOf(file));
    const back = answerOf(() => contentOf(file, "", "\xff", true));
    if (all !== undefined) assert.deepEqual(all, expected(entries), `seed ${seed}`);
    if (back !== undefined) assert.deepEqual(back, expected(entries).reverse(), `seed ${seed}`);
    if (isNoticed) assert.equal(all, undefined, `seed ${seed}`);
    refused += all === undefined ? 1 : 0;
  }
  assert.ok(refused > 100 && answered > 500, `${refused} refused, ${answered} answered`);
});

test("blocks are split whatever the length of their keys", () => {
  for (const length of [8, 500, 949, 950, 951, 1_200]) {
    const file = openOn(disk());
    const keys = Array.from({ length: 300 }, (_, n) => `${100 + n}`.padEnd(length));
    // The second part goes into a block whose range begins with such a key.
    for (const part of [keys.slice(0, 100), keys.slice(100)]) {
      file.load(part.map((key) => [key, bytesOf(key)] as const).values());
    }
    for (const key of keys) assert.deepEqual(file.get(bytesOf(key)), bytesOf(key));
  }
});

test("Long values are written in the background a few megabytes at a time", (context) => {
  const map = new TwinFiles(disk(), (run) => run()).open(1);
  const write = context.mock.method(map, "write");
  const value = Buffer.alloc(1024 * 1024);
  const changes = Array.from({ length: 20 }, (_, at): Change => [`key ${10 + at}`, value]);
  new BlockFile(map, assert.ifError).absorb(changes.values(), () => false, assert.ifError);
  const counts = write.mock.calls.map(
    ({ arguments: [written] }) => written.filter(([, one]) => one?.length === value.length).length,
  );
  assert.deepEqual(counts, Array<number>(10).fill(2));
});

test("Reads are right before and after a write in the background has taken effect", (context) => {
  const random = new SeededRandom(1);
  const map = new TwinFiles(disk(), (run) => run()).open(1);
  const file = new BlockFile(map, assert.ifError);
  const write: DiskMap["write"] = (changes, done) => {
    const keys = Array.from({ length: 4 }, () => bytesOf(drawKey(random)));
    for (const key of keys) file.get(key);
    map.writeSync(changes, true);
    const uncached = new BlockFile(map, assert.ifError);
    for (const key of keys) assert.deepEqual(file.get(key), uncached.get(key));
    done(undefined);
  };
  context.mock.method(map, "write", write);
  for (let pass = 0; pass < 200; pass += 1) {
    const changes = drawChanges(random, new Map()).slice(random.below(100), random.below(300));
    file.absorb(changes.values(), () => false, assert.ifError);
  }
});
