/**
 * Tests the information in the hard-state file if the last writes of the log are lost without a
 * trace.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, SeededRandom } from "../../raft/index.ts";
import { readHardStateFile } from "../directory/hard-state-file.ts";
import { CorruptionError } from "../errors.ts";
import { surveyDamage } from "../repair/damage-survey.ts";
import { cut } from "../testing/repair-run.ts";
import { DIRECTORY, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";
import { PAGE_BYTES } from "./sector.ts";
import { segmentSequence } from "./segment-header.ts";

function begun(): ScriptedRun {
  const run = new ScriptedRun(new SimulatedFileSystem(), 1);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  for (let i = 0; i < 5; i += 1) run.step(() => run.append(1, 1 + i, 1));
  return run;
}

function logOf(disk: SimulatedFileSystem): string {
  const names = disk.listSync(DIRECTORY).filter((name) => segmentSequence(name) !== undefined);
  const isWritten = (name: string) => disk.bytesOf(`${DIRECTORY}/${name}`).some((byte) => byte > 0);
  return `${DIRECTORY}/${names.findLast(isWritten)}`;
}

/** Replaces the last written pages by zeros. */
function forget(disk: SimulatedFileSystem, pages: number): void {
  const path = logOf(disk);
  const bytes = Buffer.from(disk.bytesOf(path));
  const end = bytes.findLastIndex((byte) => byte > 0);
  const last = end - (end % PAGE_BYTES);
  disk.plant(path, bytes.fill(0, last - (pages - 1) * PAGE_BYTES));
}

test("zeros in the place of the last batches are damage after a clean stop", () => {
  const run = begun();
  run.step(() => run.close());
  assert.deepEqual(run.failures, []);
  const openedWithout = (pages: number): ScriptedRun => {
    const disk = run.fileSystem.restart("everything", new SeededRandom(1));
    forget(disk, pages);
    const next = new ScriptedRun(disk, 2);
    next.open();
    return next;
  };
  const { restored } = openedWithout(1).storage;
  assert.equal(restored.entries.at(-1)?.index, 5, "nobody misses the mark at the end");
  for (const pages of [2, 3]) assert.throws(() => openedWithout(pages), CorruptionError);
});

test("so they are up to the last change of the hard state when there was no clean stop", () => {
  const run = begun();
  run.step(() => run.vote(2, 2));
  const disk = run.fileSystem.restart("everything", new SeededRandom(1));
  forget(disk, 2);
  const next = new ScriptedRun(disk, 2);
  assert.throws(() => next.open(), CorruptionError);
  const survey = surveyDamage(next.options);
  assert.equal(survey.isTailKnown, false, "nobody knows what stood there");
  const reason = "what was durable here is missing";
  assert.deepEqual(survey.places, [{ file: logOf(disk), offset: 2 * PAGE_BYTES, reason }]);
  cut(next, survey);
  next.open();
  assert.ok(next.storage.isRecovering);
  assert.equal(next.storage.restored.entries.at(-1)?.index, 4);
});

function voters(index: number, term: number, ids: readonly number[]): Entry {
  const members = ids.map((id) => {
    const addresses = { peerAddress: `node${id}:1`, clientAddress: `node${id}:2` };
    return { id, incarnation: id, role: "voter", ...addresses } as const;
  });
  return { type: "conf-change", group: 0, term, index, time: 0, configuration: { members } };
}

function remembered({ fileSystem }: ScriptedRun): unknown {
  const identity = { clusterId: "cluster-1", nodeId: 1, incarnation: 7 };
  return readHardStateFile(fileSystem, DIRECTORY, identity, () => {})?.voters;
}

test("a change of the voters counts when it is remembered apart from the log, too", () => {
  const run = begun();
  let isDone = false;
  const batch = { hardState: undefined, mustSyncHardState: false, entries: [voters(6, 1, [1, 2])] };
  run.storage.persist(batch, () => {
    isDone = true;
  });
  assert.equal(run.fileSystem.completionsDue, 1, "the log first: it must not seem lost");
  run.fileSystem.deliver();
  assert.equal(isDone, false);
  run.fileSystem.deliver();
  assert.equal(isDone, true);
  assert.deepEqual(remembered(run), { index: 6, term: 1, voters: [1, 2] });
  run.step(() => run.storage.persist({ ...batch, entries: [voters(6, 2, [1])] }, () => {}));
  assert.deepEqual(remembered(run), { index: 6, term: 2, voters: [1] }, "another took its place");
});

test("it outlives the end of the log, until the log reaches further", () => {
  const run = begun();
  const hardState = { term: 1, vote: 1, commitIndex: 0 };
  const entries = [voters(6, 1, [1, 2, 3])];
  run.step(() => run.storage.persist({ hardState, mustSyncHardState: true, entries }, () => {}));
  const disk = run.fileSystem.restart("everything", new SeededRandom(1));
  forget(disk, 1);
  const next = new ScriptedRun(disk, 2);
  assert.throws(() => next.open(), CorruptionError);
  cut(next, surveyDamage(next.options));
  const change = { index: 6, term: 1, voters: [1, 2, 3] };
  for (let start = 0; start < 2; start += 1) {
    next.open();
    assert.deepEqual(next.storage.restored.lostVoters, change);
    next.step(() => next.close());
  }
  next.open();
  const command = { type: "command", group: 0, term: 2, index: 6, time: 0 } as const;
  const newer = [{ ...command, data: Buffer.alloc(1) }];
  const batch = { hardState: undefined, mustSyncHardState: false, entries: newer };
  next.step(() => next.storage.persist(batch, () => {}));
  assert.equal(remembered(next), undefined);
});

test("more voters than fit into the page are remembered as ones that cannot all be asked", () => {
  const run = begun();
  const many = Array.from({ length: 51 }, (_, at) => at + 1);
  const batch = { hardState: undefined, mustSyncHardState: false };
  for (const [ids, kept] of [
    [many.slice(1), many.slice(1)],
    [many, [0]],
  ] as const) {
    const entries = [voters(6, 1, ids)];
    run.step(() => run.storage.persist({ ...batch, entries }, () => {}));
    assert.deepEqual(remembered(run), { index: 6, term: 1, voters: kept });
  }
});
