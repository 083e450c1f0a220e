import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { SeededRandom } from "../../raft/index.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { FileSystemError, isOutOfSpace } from "../errors.ts";
import { DIRECTORY, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";

const MIB = 1024 * 1024;

class CopyingRun extends ScriptedRun {
  override get options(): StorageOptions {
    return { ...super.options, segmentBytes: [MIB / 2], keepsWriteReserve: true };
  }

  get reserve(): readonly string[] {
    return this.fileSystem.listSync(DIRECTORY).filter((name) => name.startsWith("write-reserve"));
  }

  /** Another program takes all free space before each of the writes. */
  appendWhileFull(count: number): void {
    for (let left = count; left > 0; left -= 1) {
      this.fileSystem.limitRoom(0);
      this.step(() => this.append(1, this.model.lastIndex + 1, 1));
    }
  }

  wait(): void {
    for (let second = 0; second < 3; second += 1) this.step(() => this.pause());
  }

  /** Cuts the power, starts on a full disk, and checks that nothing acknowledged is lost. */
  restart(): CopyingRun {
    this.fileSystem.syncDirectorySync(DIRECTORY);
    const disk = this.fileSystem.restart("nothing", new SeededRandom(1));
    disk.copiesOnWrite = true;
    disk.limitRoom(0);
    const next = new CopyingRun(disk, 1, this.model);
    next.step(() => next.recover("on a full disk"));
    return next;
  }
}

/** Only a start's first segment is too small for the largest entry, as in production. */
class LargeRun extends CopyingRun {
  override get options(): StorageOptions {
    return { ...super.options, segmentBytes: [MIB, 8 * MIB] };
  }
}

function begin(roomBytes = 100 * MIB, Run = CopyingRun): CopyingRun {
  const disk = new SimulatedFileSystem();
  disk.copiesOnWrite = true;
  disk.limitRoom(roomBytes);
  const run = new Run(disk, 1);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  return run;
}

test("the write that finds the disk full is completed, and others are refused until there is space", () => {
  const run = begin();
  run.appendWhileFull(1);
  run.wait();
  assert.deepEqual([run.failures, run.storage.hasRoom(0), run.reserve.length], [[], false, 21]);
  run.fileSystem.limitRoom(2 * MIB);
  run.wait();
  assert.deepEqual([run.storage.hasRoom(0), run.reserve.length], [true, 22]);
  const reported = run.reports.map(({ kind }) => kind);
  assert.deepEqual(reported, ["allocation-failed", "allocation-recovered"]);
  assert.equal(run.restart().model.lastIndex, 1);
});

test("a node starts and votes again and again, although another program takes all that is freed", () => {
  let run = begin();
  run.appendWhileFull(1);
  for (let term = 2; term <= 6; term += 1) {
    const next = run.restart();
    assert.equal(next.storage.restored.hardState.term, term - 1);
    next.fileSystem.limitRoom(0);
    next.step(() => next.vote(term, 1));
    assert.deepEqual([next.failures, next.storage.hasRoom(0)], [[], false]);
    run = next;
  }
});

test("a follower's entries leave a reserve for starts, and wait for space", () => {
  const run = begin();
  run.appendWhileFull(20);
  run.wait();
  assert.deepEqual([run.failures, run.reserve.length], [[], 10]);
  run.fileSystem.limitRoom(100 * MIB);
  run.wait();
  assert.equal(run.storage.hasRoom(0), true);
  assert.equal(run.restart().model.lastIndex, 20);
});

test("a start has room to write the largest entry again", () => {
  const run = begin(100 * MIB, LargeRun);
  const appendLargest = (): void =>
    run.step(() => run.append(1, run.model.lastIndex + 1, 1, 4 * MIB + 20 * 1024));
  appendLargest();
  run.appendWhileFull(7);
  run.fileSystem.limitRoom(0);
  appendLargest();
  assert.equal(run.restart().model.lastIndex, 9);
});

test("a close does not wait for space, and the next start can still vote", () => {
  const run = begin();
  run.appendWhileFull(20);
  run.step(() => run.close());
  assert.ok(isOutOfSpace(run.failures[0]?.cause));
  const next = run.restart();
  assert.equal(next.model.lastIndex, 12);
  next.fileSystem.limitRoom(0);
  next.step(() => next.vote(2, 1));
  assert.equal(next.restart().storage.restored.hardState.term, 2);
});

test("a sync that fails for lack of space is not repeated", (context) => {
  const run = begin();
  const sync = context.mock.method(run.fileSystem, "beforeSync", (path: string) => {
    throw new FileSystemError("sync", path, "ENOSPC");
  });
  run.step(() => run.append(1, 1, 1));
  run.pause();
  run.fileSystem.run();
  assert.deepEqual([sync.mock.callCount(), run.failures.length, run.reserve.length], [1, 1, 22]);
});

test("a disk without space for the reserve takes writes, and gets the reserve later", () => {
  const run = begin(1.25 * MIB);
  run.step(() => run.append(1, 1, 3));
  run.wait();
  assert.deepEqual([run.storage.hasRoom(1000), run.reserve, run.reports], [true, [], []]);
  run.fileSystem.limitRoom(100 * MIB);
  run.wait();
  assert.equal(run.reserve.length, 22);
  const bytes = run.fileSystem.bytesOf(`${DIRECTORY}/write-reserve-1`);
  assert.ok(deflateSync(bytes).length >= MIB, "compression saves nothing");
});
