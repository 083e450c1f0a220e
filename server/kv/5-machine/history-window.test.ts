import assert from "node:assert/strict";
import { test } from "node:test";
import { HistoryWindow, historyLimits } from "./history-window.ts";

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;
const DELETED_BYTES = 1_000;
/** The maximum age with `history=kept`. */
const KEPT = Number.POSITIVE_INFINITY;

for (const ageMs of [5 * MINUTE_MS, KEPT]) {
  test(`old values may use only the memory of recent deletions, with an age of ${ageMs} ms`, () => {
    // Only `see` is called, as on a follower.
    const window = new HistoryWindow(historyLimits(0));
    const replacedPieces = { total: DELETED_BYTES, revisionBefore: () => 0 };
    const countedAt = (minute: number, recordBytes: number): number => {
      const values = { revision: minute + 1, compactedRevision: 0, recordBytes, replacedPieces };
      window.see(minute * MINUTE_MS, values.revision, ageMs);
      window.seeValues(values);
      return window.oldValueBytes(values);
    };
    countedAt(0, DELETED_BYTES);
    const counted = [1, 2, 3, 4, 5, 6, 7].map((minute) => countedAt(minute, 0));
    assert.deepEqual(counted, [0, 0, 0, 0, 0, DELETED_BYTES, DELETED_BYTES]);
  });
}

test("readers and snapshots of a small node may pin as much as those of a default node", () => {
  const usual = new HistoryWindow(historyLimits(64 * MIB));
  const small = new HistoryWindow(historyLimits(64 * MIB, 1 / 8));
  assert.equal(small.pinnedBytesMax(), 128 * MIB);
  assert.equal(small.roomOfSnapshot(0), usual.roomOfSnapshot(0));
});

test("Kept history has the limits of release 0.4.0, also on a small node", () => {
  for (const [stateMib, keptMib] of [
    [1, 32],
    [64, 32],
    [96, 32],
    [256, 64],
    [8192, 256],
  ] as const) {
    const window = new HistoryWindow(historyLimits(stateMib * MIB, 1 / 8));
    const historyOf = (historyBytes: number, revisions = 2) => ({
      historyBytes,
      revision: revisions,
      compactedRevision: 0,
      revisionBefore: () => 1,
    });
    const isCompacted = (bytes: number, revisions?: number): boolean =>
      window.due(0, historyOf(bytes, revisions), KEPT) !== undefined;
    const isDropped = (total: number): boolean => {
      const replacedPieces = { total, revisionBefore: () => 1 };
      const values = { revision: 2, compactedRevision: 0, recordBytes: 0, replacedPieces };
      return window.dueToDrop(values, KEPT) !== undefined;
    };
    const bytes = keptMib * MIB;
    assert.deepEqual([isCompacted(bytes), isCompacted(bytes + 1)], [false, true]);
    assert.deepEqual([isCompacted(0, 1_680_000), isCompacted(0, 1_680_001)], [false, true]);
    assert.deepEqual([isDropped(bytes), isDropped(bytes + 1)], [false, true]);
    assert.equal(window.pinnedBytesMax(KEPT), 4 * bytes);
  }
});

test("only a small node that is nearly full has less spare memory than a snapshot's room", () => {
  const spareMiB = (memoryMiB: number, stateMiB: number): number => {
    const memoryBytes = memoryMiB * MIB;
    const limits = { ...historyLimits(0), memoryBytes, stateRoomBytes: 0.3 * memoryBytes };
    return new HistoryWindow(limits).spareBytes(stateMiB * MIB) / MIB;
  };
  assert.equal(spareMiB(512, 146), 16);
  assert.equal(spareMiB(512, 112), 32);
  assert.equal(spareMiB(1024, 307), 221);
  assert.equal(spareMiB(2048, 614), 682);
  assert.ok(spareMiB(8192, 8192) > 8192 / 4);
});

test("a state on the disk does not use up the spare memory", () => {
  const window = new HistoryWindow({ ...historyLimits(0), memoryBytes: 512 * MIB });
  assert.equal(window.spareBytes(1024 * MIB), Number.POSITIVE_INFINITY);
});
