/** Tests a start with a state that outlived the process, and which parts of the log it reads. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, SnapshotMetadata } from "../raft/index.ts";
import { SeededRandom } from "../raft/index.ts";
import { HARD_STATE_FILE } from "./directory/hard-state-file.ts";
import { type DurableStorage, openStorage } from "./durable-storage.ts";
import { entryChecksum } from "./encoding/entry-codec.ts";
import { CorruptionError } from "./errors.ts";
import { PAGE_BYTES, SECTOR_BYTES } from "./log/sector.ts";
import { segmentSequence } from "./log/segment-header.ts";
import { DIRECTORY, describe, ScriptedRun } from "./testing/scripted-run.ts";
import { SimulatedFileSystem } from "./testing/simulated-file-system.ts";

const SNAPSHOT = 12;

/** Returns a disk with entries 1 to 30 of terms 1 to 3, and a snapshot at 12. */
function written(): ScriptedRun {
  const run = new ScriptedRun(new SimulatedFileSystem(), 1);
  run.step(() => run.open());
  for (const term of [1, 2, 3]) {
    for (let part = 0; part < 5; part += 1) run.step(() => run.append(term, 100, 2, 900));
  }
  const saved: unknown[] = [];
  run.step(() => {
    const description = { metadata: keptAt(run, SNAPSHOT), summary: Buffer.of() };
    // The state is long, so that reading only the description does not reach the end of the file.
    const state = [Buffer.alloc(200_000)][Symbol.iterator]();
    run.storage.saveSnapshot(description, state, (error) => saved.push(error));
  });
  assert.deepEqual(saved, [undefined]);
  return run;
}

function restart(run: ScriptedRun, kept?: SnapshotMetadata): DurableStorage {
  run.fileSystem = run.fileSystem.restart("everything", new SeededRandom(1));
  return openStorage({ ...run.options, findKept: () => kept });
}

function keptAt(run: ScriptedRun, index: number): SnapshotMetadata {
  const entry = run.model.entry(index);
  assert.ok(entry !== undefined);
  return describe(index, entry.term, entryChecksum(entry)).metadata;
}

function readBack(run: ScriptedRun, storage: DurableStorage, from: number): readonly Entry[] {
  const read: Entry[] = [];
  storage.readEntries(from, (entries) => read.push(...entries));
  run.settle();
  return read;
}

test("entries that the kept state has applied stay on the disk, and can be read back", () => {
  const run = written();
  const storage = restart(run, keptAt(run, 25));
  const { snapshot, entries, hardState, older } = storage.restored;
  assert.equal(snapshot?.index, 25);
  assert.equal(storage.snapshot?.metadata.index, SNAPSHOT);
  assert.equal(hardState.commitIndex, 25);
  assert.deepEqual(
    entries.map(({ index }) => index),
    [26, 27, 28, 29, 30],
  );
  // Segments before the kept entry are not read.
  assert.deepEqual(older, [
    { index: 20, term: 2 },
    { index: 21, term: 3 },
  ]);
  const { entries: count, bytes } = storage.aheadOfSnapshot ?? { entries: 0, bytes: 0 };
  assert.equal(count, 25 - SNAPSHOT);
  assert.ok(bytes > 900 * count, String(bytes));
  assert.equal(readBack(run, storage, 21)[0]?.index, 21);
  assert.equal(readBack(run, storage, 25)[0]?.index, 25);
});

test("a log that begins behind the snapshot asks for another one when somebody needs it", () => {
  const run = written();
  const storage = restart(run, keptAt(run, 25));
  assert.deepEqual(readBack(run, storage, SNAPSHOT + 1), []);
  assert.equal(storage.needsSnapshot, false);
  assert.equal(storage.openSnapshot(), undefined);
  assert.equal(storage.needsSnapshot, true);
  const description = { metadata: keptAt(run, 25), summary: Buffer.of() };
  storage.saveSnapshot(description, [][Symbol.iterator](), (error) => assert.ifError(error));
  run.settle();
  assert.equal(storage.needsSnapshot, false);
  const source = storage.openSnapshot();
  assert.equal(source?.description.metadata.index, 25);
  source?.close();
  storage.compact(25);
  run.settle();
  assert.equal(restart(run).restored.snapshot?.index, 25, "what was passed over could be dropped");
});

test("all segments are read when a copy of term and vote is damaged: one may have the last", () => {
  for (const slot of [0, 1]) {
    const run = written();
    run.step(() => run.vote(4, 2));
    run.fileSystem = run.fileSystem.restart("everything", new SeededRandom(1));
    run.fileSystem.flipBit(`${DIRECTORY}/${HARD_STATE_FILE}`, 8 * (slot * PAGE_BYTES + 100));
    const { restored } = restart(run, keptAt(run, 25));
    assert.deepEqual([restored.hardState.term, restored.hardState.vote], [4, 2]);
    assert.deepEqual(restored.older?.[0], { index: 10, term: 1 });
  }
});

test("a first batch with anything written over it is damage, or is not needed", () => {
  const run = written();
  const kept = keptAt(run, 25);
  const intact = run.fileSystem.restart("everything", new SeededRandom(1));
  const names = intact.listSync(DIRECTORY).filter((name) => segmentSequence(name) !== undefined);
  let damaged = 0;
  for (const name of names) {
    // All bits set, and the smallest numbers.
    for (const byte of [0xff, 0x01]) {
      run.fileSystem = intact.restart("everything", new SeededRandom(1));
      const file = run.fileSystem.openSync(`${DIRECTORY}/${name}`, { access: "write" });
      file.writeSync(Buffer.alloc(SECTOR_BYTES, byte), PAGE_BYTES);
      file.closeSync();
      try {
        const { entries } = restart(run, kept).restored;
        assert.deepEqual(
          entries.map(({ index }) => index),
          [26, 27, 28, 29, 30],
          `${name}, ${byte}`,
        );
      } catch (error) {
        if (!(error instanceof CorruptionError)) throw error;
        damaged += 1;
      }
    }
  }
  assert.ok(damaged > 0 && damaged < 2 * names.length, `${damaged} of ${2 * names.length}`);
});

test("a kept state at the end of the log, or at the snapshot, is gone on with", () => {
  const run = written();
  assert.deepEqual(restart(run, keptAt(run, 30)).restored.entries, []);
  const atSnapshot = restart(run, keptAt(run, SNAPSHOT));
  assert.deepEqual(atSnapshot.aheadOfSnapshot, restart(run, keptAt(run, SNAPSHOT)).aheadOfSnapshot);
  assert.equal(atSnapshot.aheadOfSnapshot?.entries, 0);
  assert.equal(atSnapshot.restored.entries[0]?.index, SNAPSHOT + 1);
});

test("a kept state is only gone on with when the log has that very entry", () => {
  const run = written();
  const right = keptAt(run, 25);
  const others = [
    { ...right, term: 2 },
    { ...right, entryChecksum: right.entryChecksum ^ 1 },
    { ...right, index: 24 },
    { ...right, index: 31 },
    keptAt(run, SNAPSHOT - 1),
    undefined,
  ];
  for (const kept of others) {
    const { restored, aheadOfSnapshot } = restart(run, kept);
    const what = `${kept?.index} in term ${kept?.term}`;
    assert.equal(aheadOfSnapshot, undefined, what);
    assert.equal(restored.snapshot?.index, SNAPSHOT, what);
    assert.equal(restored.older, undefined, what);
    assert.equal(restored.entries.at(-1)?.index, 30, what);
  }
});

test("whatever was replaced on the way, what is behind the kept entry is all there", () => {
  let passed = 0;
  for (let seed = 1; seed <= 15; seed += 1) {
    const random = new SeededRandom(seed);
    const run = new ScriptedRun(new SimulatedFileSystem(), seed);
    run.step(() => run.open());
    for (let term = 1; term <= 40; term += 1) {
      const { lastIndex } = run.model;
      const from = random.below(3) > 0 ? lastIndex + 1 : 1 + random.below(lastIndex + 1);
      run.step(() => run.append(term, from, 1 + random.below(5), random.below(1_500)));
    }
    const whole = restart(run).restored.entries;
    for (let index = 1; index <= run.model.lastIndex; index += 1) {
      const { restored } = restart(run, keptAt(run, index));
      const context = `seed ${seed}, kept at ${index}`;
      assert.equal(restored.snapshot?.index, index, context);
      assert.deepEqual(restored.entries, whole.slice(index), context);
      passed += restored.older?.[0]?.index ?? 0;
    }
  }
  assert.ok(passed > 1_000, `${passed} entries were passed over`);
});

test("a snapshot that no start has read is read before it is sent, and damage is told", () => {
  for (const isDamaged of [false, true]) {
    const run = written();
    run.fileSystem = run.fileSystem.restart("everything", new SeededRandom(1));
    const name = run.fileSystem.listSync(DIRECTORY).find((file) => file.endsWith(".snap"));
    const path = `${DIRECTORY}/${name}`;
    if (isDamaged) {
      run.fileSystem.flipBit(path, 8 * 150_000);
    }
    const storage = restart(run, keptAt(run, SNAPSHOT + 1));
    assert.equal(storage.restored.snapshot?.index, SNAPSHOT + 1);
    assert.equal(storage.openSnapshot(), undefined, "nobody knows yet");
    run.settle();
    assert.equal(storage.needsSnapshot, isDamaged);
    const source = storage.openSnapshot();
    assert.equal(source?.description.metadata.index, isDamaged ? undefined : SNAPSHOT);
    source?.close();
  }
});

test("the entries of a lost snapshot count towards the next one", () => {
  const run = written();
  const description = { metadata: keptAt(run, 25), summary: Buffer.of() };
  run.step(() => run.storage.saveSnapshot(description, [].values(), assert.ifError));
  run.step(() => run.compact(25));
  for (const name of run.fileSystem.listSync(DIRECTORY)) {
    if (name.endsWith(".snap")) run.fileSystem.unlinkSync(`${DIRECTORY}/${name}`);
  }
  // Entry 20 is in the oldest remaining segment, so that start skips no segment.
  for (const index of [20, 25]) {
    assert.equal(restart(run, keptAt(run, index)).aheadOfSnapshot?.entries, index);
  }
});
