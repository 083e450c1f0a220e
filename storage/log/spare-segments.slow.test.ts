/** Tests the reuse of segments when one compaction retires many. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { DIRECTORY, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";
import { SegmentPool } from "./segment-pool.ts";

/** Each entry fills a segment. */
function fill(run: ScriptedRun, count: number): void {
  for (let left = count; left > 0; left -= 1) {
    run.step(() => run.append(1, run.model.lastIndex + 1, 1, 9_000));
  }
}

function filled(fileSystem: SimulatedFileSystem): ScriptedRun {
  const run = new ScriptedRun(fileSystem, 1);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  fill(run, 8);
  run.step(() => run.save(8));
  return run;
}

function compacted(fileSystem: SimulatedFileSystem, roomBytes?: number): ScriptedRun {
  const run = filled(fileSystem);
  if (roomBytes !== undefined) fileSystem.limitRoom(roomBytes);
  run.step(() => run.compact(8));
  return run;
}

function sparesOf({ fileSystem }: ScriptedRun): number {
  return fileSystem.listSync(DIRECTORY).filter((name) => name.endsWith(".tmp")).length;
}

test("on an ample disk, the log continues in retired segments without new space", () => {
  const run = compacted(new SimulatedFileSystem());
  const spares = sparesOf(run);
  assert.ok(spares >= 6, `${spares} spares`);
  run.fileSystem.limitRoom(0);
  fill(run, spares - 1);
  assert.equal(run.storage.isShortOfSpace, false);
  fill(run, 3);
  assert.deepEqual([run.storage.isShortOfSpace, sparesOf(run), run.failures], [true, 0, []]);
});

test("The next segment is ready before most other retired segments are set aside", () => {
  const fileSystem = new SimulatedFileSystem();
  const run = filled(fileSystem);
  run.step(() => run.close());
  let sparesWhenReady: number | undefined;
  const pool = new SegmentPool(
    {
      ...run.options,
      onFailure: (error) => assert.fail(error),
      onReport: () => {},
      onChange: () => {
        sparesWhenReady = sparesOf(run);
      },
    },
    100,
  );
  const segmentBytes = 16 * 1024;
  run.step(() => {
    pool.retire([2, 3, 4, 5, 6, 7, 8].map((sequence) => ({ sequence, segmentBytes })));
    pool.prepare(segmentBytes);
  });
  assert.deepEqual([sparesWhenReady, sparesOf(run)], [1, 5]);
});

test("a disk with little or unknown room gets the space of retired segments back", () => {
  for (const roomBytes of [100_000, Number.POSITIVE_INFINITY]) {
    assert.equal(sparesOf(compacted(new SimulatedFileSystem(), roomBytes)), 0);
  }
});

test("a log that needs no segment for ten seconds gives the space of its spares back", () => {
  const run = compacted(new SimulatedFileSystem());
  run.step(() => run.clock.advance(9_000));
  fill(run, 2);
  run.step(() => run.clock.advance(9_000));
  assert.ok(sparesOf(run) > 0);
  run.step(() => run.clock.advance(1_000));
  assert.equal(sparesOf(run), 0);
});

test("a storage that closes leaves no spares", () => {
  const run = compacted(new SimulatedFileSystem());
  run.step(() => run.close());
  assert.deepEqual([sparesOf(run), run.failures], [0, []]);
});

test("a crash at any operation on spares loses nothing", () => {
  const live = (fileSystem: SimulatedFileSystem): ScriptedRun => {
    const run = compacted(fileSystem);
    fill(run, 3);
    run.step(() => run.close());
    return run;
  };
  const { calls } = live(new SimulatedFileSystem()).fileSystem;
  const before = filled(new SimulatedFileSystem()).fileSystem.calls;
  for (let crashAt = before; crashAt <= calls; crashAt += 1) {
    for (const keeps of ["everything", "nothing", "subset"] as const) {
      const run = live(new SimulatedFileSystem({ crashAt }));
      const after = run.fileSystem.restart(keeps, new SeededRandom(crashAt));
      const next = new ScriptedRun(after, 1, run.model);
      next.recover(`crash at ${run.fileSystem.trace.at(-1)}, ${keeps}, seed ${crashAt}`);
    }
  }
});
