import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { FileSystemError } from "../errors.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { DIRECTORY, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";
import { RESERVE_BYTES } from "./reserve-files.ts";
import { WriteReserve } from "./write-reserve.ts";

function beginReserve(fileSystem: SimulatedFileSystem, clock = new ManualClock()): WriteReserve {
  const reserve = new WriteReserve({ fileSystem, directory: DIRECTORY, clock, copying: "never" });
  reserve.begin({ segmentBytes: 32 * RESERVE_BYTES, onReport: ({ kind }) => assert.fail(kind) });
  return reserve;
}

function fillReserve(fileSystem: SimulatedFileSystem): void {
  const reserve = beginReserve(fileSystem);
  fileSystem.run();
  fileSystem.syncDirectorySync(DIRECTORY);
  let isLeftAlone = false;
  reserve.close(() => {
    isLeftAlone = true;
  });
  assert.ok(isLeftAlone);
}

test("a node starts on a full disk again and again, and keeps what it stored", () => {
  const first = new SimulatedFileSystem();
  const run = new ScriptedRun(first, 1);
  first.makeDirectorySync(DIRECTORY);
  fillReserve(first);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  run.step(() => run.append(1, 1, 3));
  let fileSystem = first;
  const startWhileFull = (seed: number): void => {
    fileSystem = fileSystem.restart("nothing", new SeededRandom(seed));
    fileSystem.limitRoom(0);
    fillReserve(fileSystem);
    const next = new ScriptedRun(fileSystem, seed, run.model);
    next.recover(`start ${seed} on a full disk`);
    next.step(() => next.vote(seed + 1, 1));
    assert.deepEqual(next.failures, []);
  };
  let starts = 0;
  assert.throws(
    () => {
      for (; starts < 100; starts += 1) startWhileFull(starts);
    },
    { errno: "ENOSPC" },
  );
  // One start for each reserved file, and one for the prepared segment.
  assert.equal(starts, 5);
  fileSystem.limitRoom(8 * RESERVE_BYTES);
  fillReserve(fileSystem);
  new ScriptedRun(fileSystem, 99, run.model).recover("once there is room");
  const kept = fileSystem.listSync(DIRECTORY).filter((name) => name.startsWith("reserve-"));
  assert.equal(kept.length, 4);
});

test("a start on a full disk has room for a last batch that is larger than a reserved file", () => {
  const first = new SimulatedFileSystem();
  const run = new ScriptedRun(first, 1);
  first.makeDirectorySync(DIRECTORY);
  fillReserve(first);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  run.step(() => run.append(1, 1, 1, 2 * RESERVE_BYTES));
  const fileSystem = first.restart("nothing", new SeededRandom(1));
  fileSystem.returnsRoom = true;
  fileSystem.limitRoom(0);
  const next = new ScriptedRun(fileSystem, 2, run.model);
  next.recover("on a full disk");
  const kept = fileSystem.listSync(DIRECTORY).filter((name) => name.startsWith("reserve-"));
  assert.deepEqual([next.model.lastIndex, kept], [1, ["reserve-1"]]);
});

test("a lack of descriptors while the reserve is filled does not end the process", (context) => {
  const fileSystem = new SimulatedFileSystem();
  fileSystem.makeDirectorySync(DIRECTORY);
  beginReserve(fileSystem);
  context.mock.method(fileSystem, "listSync", () => {
    throw new FileSystemError("list", DIRECTORY, "EMFILE");
  });
  assert.doesNotThrow(() => fileSystem.run());
});

test("the files for starts leave new room to a full log, and return after its shortage", () => {
  const fileSystem = new SimulatedFileSystem();
  const clock = new ManualClock();
  const countLater = (): number => {
    clock.advance(5_000);
    fileSystem.run();
    return fileSystem.listSync(DIRECTORY).length;
  };
  fileSystem.makeDirectorySync(DIRECTORY);
  fileSystem.limitRoom(RESERVE_BYTES);
  const reserve = beginReserve(fileSystem, clock);
  assert.equal(countLater(), 1);
  fileSystem.unlinkSync(`${DIRECTORY}/reserve-1`);
  fileSystem.limitRoom(4 * RESERVE_BYTES);
  assert.equal(countLater(), 0);
  reserve.restock();
  assert.equal(countLater(), 16);
});
