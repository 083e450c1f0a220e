import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import { SeededRandom } from "../../raft/index.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { FileSystemError, isOutOfSpace } from "../errors.ts";
import type { Copying } from "../file-system/disk-facts.ts";
import type { Write } from "../testing/disk-file-system.ts";
import { DIRECTORY, describe, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";
import { WriteReserve } from "./write-reserve.ts";

const MIB = 1024 * 1024;
/** The files for starts never give way to the log, so disks get this room in addition. */
const START_BYTES = MIB;

class ReservingRun extends ScriptedRun {
  protected readonly reserve = new WriteReserve({ ...this, directory: DIRECTORY });

  override get options(): StorageOptions {
    const writeReserve = this.reserve;
    return {
      ...super.options,
      segmentBytes: [MIB / 2],
      fileSystem: writeReserve.fileSystem,
      writeReserve,
    };
  }

  get reserveFiles(): number {
    const names = this.fileSystem.listSync(DIRECTORY);
    return (
      names.filter((name) => name.startsWith("write-reserve")).length +
      this.fileSystem.unlinkedCount
    );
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
  restart(
    prepare = (disk: SimulatedFileSystem): void => disk.limitRoom(0),
    Run = ReservingRun,
  ): ReservingRun {
    this.fileSystem.syncDirectorySync(DIRECTORY);
    const disk = this.fileSystem.restart("nothing", new SeededRandom(1));
    disk.copiesOnWrite = this.fileSystem.copiesOnWrite;
    disk.returnsRoom = true;
    prepare(disk);
    const next = new Run(disk, 1, this.model);
    next.step(() => next.recover("on a full disk"));
    return next;
  }
}

/** Only a start's first segment is too small for the largest entry, as in production. */
class LargeRun extends ReservingRun {
  override get options(): StorageOptions {
    return { ...super.options, segmentBytes: [MIB, 8 * MIB] };
  }
}

function runWith(copying: Copying): typeof ReservingRun {
  return class extends ReservingRun {
    override readonly reserve = new WriteReserve({ ...this, directory: DIRECTORY, copying });
  };
}

function diskOf(roomBytes: number, copiesOnWrite: boolean): SimulatedFileSystem {
  const disk = new SimulatedFileSystem();
  disk.copiesOnWrite = copiesOnWrite;
  disk.returnsRoom = true;
  disk.limitRoom(roomBytes);
  disk.makeDirectorySync(DIRECTORY);
  return disk;
}

/** Returns whether a snapshot of this size was saved. */
function saves(run: ScriptedRun, mib: number): boolean {
  let isSaved = false;
  const chunks = Array.from({ length: 4 * mib }, () => Buffer.alloc(MIB / 4));
  run.step(() => {
    run.storage.saveSnapshot(describe(1, 1, 0), chunks.values(), (error) => {
      isSaved = error === undefined;
    });
  });
  return isSaved;
}

function begin(roomBytes = 100 * MIB, Run = ReservingRun, copiesOnWrite = true): ReservingRun {
  const run = new Run(diskOf(roomBytes + START_BYTES, copiesOnWrite), 1);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  return run;
}

test("the write that finds the disk full is completed, and others are refused until there is space", () => {
  const run = begin();
  run.appendWhileFull(1);
  run.wait();
  assert.deepEqual([run.failures, run.storage.hasRoom(0), run.reserveFiles], [[], false, 21]);
  run.fileSystem.limitRoom(2 * MIB);
  run.wait();
  assert.deepEqual([run.storage.hasRoom(0), run.reserveFiles], [true, 22]);
  const reported = run.reports.map(({ kind }) => kind);
  assert.deepEqual(reported, ["allocation-failed", "allocation-recovered"]);
  assert.equal(run.restart().model.lastIndex, 1);
});

for (const calls of [["renameSync"], ["renameSync", "unlinkSync"]] as const) {
  test(`writes resume although the reserve's ${calls.join(" and ")} failed once`, (context) => {
    const run = begin();
    run.appendWhileFull(1);
    const refuse = (path: string): never => {
      throw new FileSystemError("change", path, "EDQUOT");
    };
    for (const call of calls) context.mock.method(run.fileSystem, call, refuse, { times: 1 });
    run.fileSystem.limitRoom(100 * MIB);
    run.wait();
    run.wait();
    assert.deepEqual([run.failures, run.storage.hasRoom(0), run.reserveFiles], [[], true, 22]);
  });
}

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
  assert.deepEqual([run.failures, run.reserveFiles], [[], 10]);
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
  const write = context.mock.method(run.fileSystem, "writeFile", ({ path }: Write) => {
    throw new FileSystemError(path.includes("reserve") ? "write" : "sync", path, "ENOSPC");
  });
  run.step(() => run.append(1, 1, 1));
  run.pause();
  run.fileSystem.run();
  const tries = write.mock.calls.filter((call) => call.arguments[0]?.isDurable);
  // The failed storage has closed the unlinked files.
  assert.deepEqual([tries.length, run.failures.length, run.reserveFiles], [1, 1, 16]);
});

test("a disk without space for the reserve takes writes, and gets the reserve later", () => {
  const run = begin(1.25 * MIB);
  run.step(() => run.append(1, 1, 3));
  run.wait();
  assert.deepEqual([run.storage.hasRoom(1000), run.reserveFiles, run.reports], [true, 0, []]);
  run.fileSystem.limitRoom(100 * MIB);
  run.wait();
  assert.equal(run.reserveFiles, 22);
  const bytes = run.fileSystem.bytesOf(`${DIRECTORY}/write-reserve-1`);
  assert.ok(deflateSync(bytes).length >= MIB, "compression saves nothing");
});

test("where overwrites need no space, the log gets as long as without a reserve", () => {
  class PlainRun extends ScriptedRun {
    override get options(): StorageOptions {
      return { ...super.options, segmentBytes: [MIB / 2] };
    }
  }
  for (const mib of [3.3, 12, 30.7]) {
    const [plain = 0, reserving] = [PlainRun, ReservingRun].map((Run) => {
      const run = new Run(diskOf(mib * MIB + (Run === PlainRun ? 0 : START_BYTES), false), 1);
      run.step(() => run.open());
      while (run.storage.hasRoom(100_000)) {
        run.step(() => run.append(1, run.model.lastIndex + 1, 1, 100_000));
      }
      assert.deepEqual(run.failures, []);
      return run.model.lastIndex;
    });
    assert.ok(plain > 5 * mib);
    assert.equal(reserving, plain, `${mib} MiB`);
  }
});

test("a file system that should overwrite in place gets a reserve only after a failure", () => {
  const run = begin(100 * MIB, runWith("never"));
  run.wait();
  assert.equal(run.reserveFiles, 0);
  run.appendWhileFull(1);
  assert.deepEqual([run.failures, run.storage.hasRoom(0)], [[], false]);
  run.fileSystem.limitRoom(100 * MIB);
  run.wait();
  assert.deepEqual([run.storage.hasRoom(0), run.reserveFiles], [true, 22]);
  assert.equal(run.restart().model.lastIndex, 1);
});

test("where only a reflink needs the reserve, a small disk keeps room for other nodes", () => {
  const filesOf = (copying: Copying, mib: number): number =>
    begin(mib * MIB, runWith(copying), false).reserveFiles;
  const found = [filesOf("unknown", 5), filesOf("after-reflink", 5), filesOf("after-reflink", 28)];
  assert.deepEqual(found, [3, 0, 22]);
});

test("the reserve gives way to a snapshot only where overwrites need no space", () => {
  for (const copiesOnWrite of [false, true]) {
    const run = begin(100 * MIB, ReservingRun, copiesOnWrite);
    run.fileSystem.limitRoom(0);
    const found = [saves(run, 20), run.reserveFiles, run.storage.hasRoom(0)];
    assert.deepEqual(found, copiesOnWrite ? [false, 22, true] : [true, 1, true]);
  }
});

test("the reserve returns after a snapshot that did not fit even with its space", () => {
  const run = begin(30 * MIB, ReservingRun, false);
  assert.deepEqual([saves(run, 31), run.reserveFiles], [false, 0]);
  run.wait();
  assert.deepEqual([run.reserveFiles, run.reports], [22, []]);
});

test("where only a sync finds the disk full, the reserve leaves its space to the next try", (context) => {
  const run = begin(100 * MIB, ReservingRun, false);
  const refuse = (path: string): never => {
    throw new FileSystemError("sync", path, "ENOSPC");
  };
  context.mock.method(run.fileSystem, "beforeSync", refuse, { times: 1 });
  assert.equal(saves(run, 1), false);
  run.wait();
  assert.deepEqual([run.reserveFiles, run.failures], [0, []]);
});

test("a start writes the reserve again, so that an earlier copy shares none of its blocks", () => {
  const run = begin(100 * MIB, ReservingRun, false).restart((disk) => disk.shareBlocks());
  run.fileSystem.limitRoom(0);
  assert.equal(saves(run, 21), true);
});

test("a start also writes a shared reserve again where the reserve may not grow", () => {
  const Run = runWith("after-reflink");
  const run = begin(100 * MIB, Run, false).restart((disk) => {
    disk.shareBlocks();
    disk.limitRoom(5 * MIB);
  }, Run);
  assert.equal(run.reserveFiles, 16);
  run.fileSystem.limitRoom(0);
  assert.equal(saves(run, 1), true);
});

test("the log first gets the files that own their blocks, if a start could not write all again", () => {
  const run = begin().restart((disk) => {
    disk.shareBlocks();
    disk.limitRoom(5 * MIB);
  });
  run.appendWhileFull(1);
  assert.deepEqual([run.failures, run.reserveFiles], [[], 15]);
  assert.equal(run.restart().model.lastIndex, 1);
});

test("a copy of a running node leaves room for the largest entry", () => {
  const run = begin(100 * MIB, LargeRun, false);
  run.fileSystem.shareBlocks();
  run.fileSystem.limitRoom(0);
  run.step(() => run.append(1, 1, 1, 4 * MIB + 20 * 1024));
  assert.deepEqual([run.failures, run.storage.hasRoom(0)], [[], false]);
  assert.equal(run.restart().model.lastIndex, 1);
});

test("a storage that is opened again reports the shortage, and fills the reserve", () => {
  const run = begin();
  run.appendWhileFull(1);
  run.step(() => run.close());
  assert.equal(run.fileSystem.unlinkedCount, 0);
  run.reports.length = 0;
  run.fileSystem.limitRoom(100 * MIB);
  run.step(() => run.open());
  const reported = run.reports.map(({ kind }) => kind);
  assert.deepEqual(
    [reported, run.reserveFiles],
    [["allocation-failed", "allocation-recovered"], 22],
  );
});

test("no acknowledged entry is lost while the disk fills, empties and is copied at random", () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const random = new SeededRandom(seed);
    const run = begin(40 * MIB, ReservingRun, seed % 2 === 0);
    for (let step = 0; step < 60; step += 1) {
      const draw = random.below(20);
      if (draw === 0) run.fileSystem.shareBlocks();
      else if (draw < 5) run.fileSystem.limitRoom(random.below(2) * random.below(4 * MIB));
      else if (draw < 8) run.wait();
      else run.step(() => run.append(1, run.model.lastIndex + 1, 1, random.below(MIB / 4)));
    }
    const { lastIndex } = run.model;
    run.fileSystem.limitRoom(100 * MIB);
    run.wait();
    const found = [
      run.failures,
      run.storage.hasRoom(0),
      run.reserveFiles,
      run.restart().model.lastIndex,
    ];
    assert.deepEqual(found, [[], true, 22, lastIndex], `seed ${seed}`);
  }
});
