/** Tests for how many passes of the event loop a snapshot waits, since a busy loop has few. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../testing/manual-clock.ts";
import { DIRECTORY, describe } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";
import { SnapshotParser } from "./snapshot-parser.ts";
import { readSnapshotBytes, writeSnapshot } from "./snapshot-writer.ts";

const PATH = `${DIRECTORY}/written`;
const CHUNKS = 100;
const CHUNK_BYTES = 64 * 1024;

function* state(clock: ManualClock, chunkMs: number): IterableIterator<Uint8Array> {
  for (let n = 0; n < CHUNKS; n += 1) {
    clock.nowMs += chunkMs;
    yield Buffer.alloc(CHUNK_BYTES, n);
  }
}

/** Returns the number of completions for which the writer waited. */
function passesFor(
  chunkMs: number,
  passMs = 0,
  stepsMs: number[] = [],
  fileSystem = new SimulatedFileSystem(),
): number {
  fileSystem.makeDirectorySync(DIRECTORY);
  const clock = new ManualClock();
  const writer = { clusterId: "cluster", nodeId: 1, incarnation: 1 };
  let written = 0;
  const chunks = state(clock, chunkMs);
  writeSnapshot(
    { fileSystem, path: PATH, writer, clock },
    describe(10, 1, 0),
    chunks,
    () => false,
    (error, byteLength) => {
      assert.ifError(error);
      written = byteLength;
    },
  );
  let passes = 0;
  for (; fileSystem.completionsDue > 0; passes += 1) {
    clock.nowMs += passMs;
    const sinceMs = clock.nowMs;
    fileSystem.deliver();
    stepsMs.push(clock.nowMs - sinceMs);
  }
  assert.equal(written, fileSystem.bytesOf(PATH).length);
  assert.ok(written > CHUNKS * CHUNK_BYTES);
  return passes;
}

test("several chunks that take little time wait for one pass of the event loop", () => {
  const passes = passesFor(0.5);
  assert.ok(passes < CHUNKS / 2, `${passes} passes for ${CHUNKS} chunks, with reading them back`);
});

test("chunks of long values, which take very little time, still fill the time of a step", () => {
  const stepsMs: number[] = [];
  passesFor(0.25, 0, stepsMs);
  assert.equal(Math.max(...stepsMs), 2);
});

test("a chunk that takes long is the only one of its step", () => {
  const passes = passesFor(5);
  assert.ok(passes > CHUNKS, `${passes} passes for ${CHUNKS} chunks`);
});

test("a step is longer if the event loop has few passes, but never longer than 20 ms", () => {
  const busy = passesFor(5, 60);
  const blocked = passesFor(5, 5_000);
  assert.ok(busy < CHUNKS / 2, `${busy} passes for ${CHUNKS} chunks`);
  assert.equal(blocked, busy);
  for (const chunkMs of [1.6, 3]) {
    const stepsMs: number[] = [];
    passesFor(chunkMs, 5_000, stepsMs);
    assert.ok(Math.max(...stepsMs) <= 20, `steps of ${stepsMs} ms`);
  }
});

/** Returns the duration of each step that restores the chunks. */
function restoringStepsMs(msOf: (chunk: number) => number): readonly number[] {
  const fileSystem = new SimulatedFileSystem();
  passesFor(0, 0, [], fileSystem);
  const clock = new ManualClock();
  let restored = 0;
  const parser = new SnapshotParser(PATH, (bytes) => {
    assert.ok(Buffer.alloc(CHUNK_BYTES, restored).equals(bytes));
    clock.nowMs += msOf(restored);
    restored += 1;
  });
  const outcomes: (Error | undefined)[] = [];
  const file = fileSystem.openSync(PATH, { access: "read" });
  readSnapshotBytes(file, parser, { isCancelled: () => false, clock }, (error) => {
    outcomes.push(error);
  });
  const stepsMs: number[] = [];
  while (fileSystem.completionsDue > 0) {
    const sinceMs = clock.nowMs;
    fileSystem.deliver();
    stepsMs.push(clock.nowMs - sinceMs);
  }
  assert.deepEqual([outcomes, restored], [[undefined], CHUNKS]);
  return stepsMs;
}

test("An installation restores many quick chunks in a step, but only one slow chunk", () => {
  assert.ok(restoringStepsMs(() => 0.125).length < CHUNKS / 10);
  assert.ok(Math.max(...restoringStepsMs((chunk) => (chunk < 40 ? 0.125 : 5))) < 5 + 2);
});
