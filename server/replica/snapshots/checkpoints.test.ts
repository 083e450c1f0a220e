import assert from "node:assert/strict";
import { test } from "node:test";
import type { SnapshotMetadata } from "../../../raft/index.ts";
import { FileSystemError } from "../../../storage/index.ts";
import { scaled, UNSAVED_BYTES_MAX } from "../../platform/memory.ts";
import type { Checkpointer } from "../options.ts";
import { Checkpoints } from "./checkpoints.ts";

const LOG = { info: () => {}, warn: () => {}, error: () => {} };

/** Records the calls. */
class FakeCheckpointer implements Checkpointer {
  readonly told: string[] = [];
  readonly found = undefined;
  readonly steps = 0;
  unkeptBytes = 0;
  unkeptMemoryBytes = 0;
  end: (error: Error | undefined) => void = () => {};

  resume(): void {}

  discard(): void {}

  keep({ index }: SnapshotMetadata, done: (error: Error | undefined) => void): void {
    this.told.push(`keep ${index}`);
    this.end = done;
  }

  hurry(): void {
    this.told.push("hurry");
  }

  close(done: () => void): void {
    done();
  }
}

function metadata(index: number, term: number, checksum: number): SnapshotMetadata {
  const configuration = { members: [] };
  const place = { group: 0, term, index, time: 0, configuration, configurationIndex: 0 };
  return { ...place, entryChecksum: checksum };
}

test("a state is kept after enough commands, or a while, one at a time", () => {
  const checkpointer = new FakeCheckpointer();
  let nowMs = 0;
  const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
  const checkpoints = new Checkpoints({
    checkpointer,
    node,
    log: LOG,
    everyCommands: 100,
    now: () => nowMs,
  });
  checkpoints.takeIfDue(1, 0);
  checkpoints.applied(99);
  checkpoints.takeIfDue(2, 0);
  assert.deepEqual(checkpointer.told, []);
  checkpoints.applied(1);
  checkpoints.takeIfDue(3, 0);
  checkpoints.applied(500);
  checkpoints.takeIfDue(4, 0);
  assert.deepEqual(checkpointer.told, ["keep 3"]);
  nowMs = 1_000;
  checkpointer.end(undefined);
  // The checkpoint took a second, so there is a pause in which others can use the disk.
  checkpoints.takeIfDue(5, 0);
  nowMs = 4_000;
  checkpoints.takeIfDue(6, 0);
  assert.deepEqual(checkpointer.told, ["keep 3", "keep 6"]);
  checkpointer.end(new Error("the disk is full"));
  checkpoints.applied(1);
  nowMs = 40_000;
  checkpoints.takeIfDue(7, 0);
  assert.deepEqual(checkpointer.told.splice(0), ["keep 3", "keep 6", "keep 7"]);
  checkpointer.end(undefined);
  checkpoints.snapshotBegun();
  checkpoints.takeIfDue(7, 0);
  checkpoints.snapshotBegun();
  checkpoints.takeIfDue(8, 0);
  assert.deepEqual(checkpointer.told.splice(0), ["keep 7"]);
  checkpointer.end(undefined);
  checkpoints.takeIfDue(9, 0);
  assert.deepEqual(checkpointer.told.splice(0), ["keep 9"]);
  // A large value and its staged parts do not hold the event loop.
  checkpointer.unkeptBytes = scaled(100 * 1024 * 1024);
  checkpoints.applied(1);
  checkpoints.takeIfDue(10, 0);
  assert.equal(checkpointer.told.length, 0);
  checkpointer.unkeptBytes = scaled(130 * 1024 * 1024);
  checkpoints.applied(1);
  checkpoints.takeIfDue(10, 0);
  // A turn that applies nothing, as in an election, is not held up.
  checkpoints.takeIfDue(10, 0);
  assert.deepEqual(checkpointer.told, ["hurry"]);
});

test("nobody waits for a checkpoint that will not come", () => {
  const checkpointer = new FakeCheckpointer();
  const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
  const checkpoints = new Checkpoints({
    checkpointer,
    node,
    log: LOG,
    everyCommands: 1,
    now: () => 0,
  });
  // Removing old versions writes to the engine without a command.
  checkpointer.unkeptBytes = 100 * 1024 * 1024;
  assert.equal(checkpoints.isBehind, false);
  checkpoints.applied(1);
  assert.equal(checkpoints.isBehind, true);
  checkpoints.takeIfDue(1, 0);
  assert.equal(checkpoints.isBehind, true);
  checkpoints.applied(1);
  checkpointer.end(new FileSystemError("write", "state", "ENOSPC"));
  assert.equal(checkpoints.isBehind, false);
});

test("While checkpoints fail, the unsaved changes are limited, and more strictly in memory", () => {
  const checkpointer = new FakeCheckpointer();
  const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
  const checkpoints = new Checkpoints({
    checkpointer,
    node,
    log: LOG,
    everyCommands: 1,
    now: () => 0,
  });
  const limitsAt = (bytes: number, memoryBytes: number): readonly boolean[] => {
    checkpointer.unkeptBytes = bytes;
    checkpointer.unkeptMemoryBytes = memoryBytes;
    return [checkpoints.isFull, checkpoints.isOverfull];
  };
  checkpoints.applied(1);
  checkpoints.takeIfDue(1, 0);
  assert.deepEqual(limitsAt(2 ** 40, 2 ** 40), [false, false]);
  checkpointer.end(new Error("EIO"));
  assert.deepEqual(limitsAt(2 ** 30, UNSAVED_BYTES_MAX), [false, false]);
  assert.deepEqual(limitsAt(2 ** 30 + 1, 0), [true, false]);
  assert.deepEqual(limitsAt(2 ** 31, 0), [true, true]);
  assert.deepEqual(limitsAt(0, 2.5 * UNSAVED_BYTES_MAX), [true, false]);
});

test("A checkpoint that a received snapshot cancels is no failure", () => {
  const checkpointer = new FakeCheckpointer();
  const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
  const checkpoints = new Checkpoints({
    checkpointer,
    node,
    log: LOG,
    everyCommands: 1,
    now: () => 0,
  });
  checkpoints.applied(1);
  checkpoints.takeIfDue(1, 0);
  checkpoints.replacingState();
  checkpointer.unkeptBytes = 2 ** 31;
  checkpointer.end(new Error("the state was replaced"));
  assert.deepEqual([checkpoints.isFailing, checkpoints.isFull], [false, false]);
  checkpoints.takeIfDue(9, 0);
  checkpointer.end(new Error("EIO"));
  assert.deepEqual([checkpoints.isFailing, checkpoints.isFull], [true, true]);
});

test("a failed checkpoint is tried again a second later, and less often on a full disk", () => {
  for (const [error, expected] of [
    [new Error("the disk hung"), [0, 1_000, 2_000, 3_000, 4_000, 5_000, 6_000, 7_000]],
    [new FileSystemError("write", "state", "ENOSPC"), [0, 1_000, 3_000, 7_000]],
  ] as const) {
    const checkpointer = new FakeCheckpointer();
    checkpointer.unkeptBytes = 10 * 1024 * 1024;
    let nowMs = 0;
    const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
    const parts = { checkpointer, node, log: LOG, everyCommands: 100 };
    const checkpoints = new Checkpoints({ ...parts, now: () => nowMs });
    for (; nowMs < 8_000; nowMs += 10) {
      checkpoints.applied(1);
      checkpoints.takeIfDue(nowMs, 0);
      checkpointer.end(error);
      checkpointer.end = () => {};
    }
    assert.deepEqual(
      checkpointer.told,
      expected.map((ms) => `keep ${ms}`),
    );
  }
});

test("Changes without a command are saved once they stop coming, and few of them later", () => {
  for (const [bytesPerTick, expected] of [
    [10_000, ["keep 3500"]],
    [1_000, ["keep 32500"]],
    [0, []],
  ] as const) {
    const checkpointer = new FakeCheckpointer();
    let nowMs = 0;
    const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
    const parts = { checkpointer, node, log: LOG, everyCommands: 100 };
    const checkpoints = new Checkpoints({ ...parts, now: () => nowMs });
    for (; nowMs < 70_000; nowMs += 100) {
      const bytes = nowMs <= 2_500 ? bytesPerTick : 0;
      checkpointer.unkeptBytes += bytes;
      const isDue = checkpoints.tick();
      assert.equal(checkpoints.isAtRest, bytes === 0);
      if (!isDue) continue;
      checkpoints.takeIfDue(nowMs, 0);
      checkpointer.unkeptBytes = 0;
      checkpointer.end(undefined);
    }
    assert.deepEqual(checkpointer.told, expected);
  }
});

test("Slow checkpoints of occasional changes keep to their share of the time", () => {
  const checkpointer = new FakeCheckpointer();
  let nowMs = 0;
  const node = { snapshotMetadata: (index: number) => metadata(index, 1, 0) };
  const parts = { checkpointer, node, log: LOG, everyCommands: 100 };
  const checkpoints = new Checkpoints({ ...parts, now: () => nowMs });
  for (; nowMs < 10_000; nowMs += 100) {
    checkpointer.unkeptBytes ||= 100_000 + nowMs;
    if (!checkpoints.tick()) continue;
    checkpoints.takeIfDue(nowMs, 0);
    nowMs += 1_000;
    checkpointer.unkeptBytes = 0;
    checkpointer.end(undefined);
  }
  assert.deepEqual(checkpointer.told, ["keep 1000", "keep 5000", "keep 9000"]);
});
