import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../platform/limits.ts";
import { extraHeldBytes, type RetentionInput, retention, TAIL_BYTES } from "./log-retention.ts";

/** Each entry has a kibibyte, and the last one is 100,000. */
const INPUT: RetentionInput = {
  snapshotIndex: 90_000,
  tailEntries: 5_000,
  neededFrom: 100_001,
  needs: [],
  extraBytes: 0,
  firstWithin: (bytes) => Math.max(1, 100_001 - bytes / 1024),
  heldBytesMax: 64 * 1024 * 1024,
};

test("behind a snapshot stays a tail for slow followers, bounded in entries and in bytes", () => {
  assert.deepEqual(retention(INPUT), { from: 85_001, isHeld: false, isCutShort: false });
  const { from } = retention({ ...INPUT, tailEntries: 50_000 });
  assert.equal(from, 100_001 - TAIL_BYTES / 1024);
  assert.equal(retention({ ...INPUT, tailEntries: 0 }).from, 90_001);
  assert.equal(retention({ ...INPUT, snapshotIndex: 100, firstWithin: () => 1 }).from, 1);
});

test("the log is held for a connected follower, up to a limit", () => {
  const needing = (neededFrom: number) => retention({ ...INPUT, neededFrom });
  assert.deepEqual(needing(86_000), { from: 85_001, isHeld: false, isCutShort: false });
  assert.deepEqual(needing(50_000), { from: 50_000, isHeld: true, isCutShort: false });
  assert.deepEqual(needing(10), { from: 100_001 - 65_536, isHeld: true, isCutShort: true });
});

test("Beside a large snapshot, the log is also held for a member that is away", () => {
  const large = { ...INPUT, extraBytes: 32 * MIB };
  assert.equal(retention({ ...INPUT, needs: [70_000] }).from, 85_001);
  assert.equal(retention({ ...large, needs: [60_000, 70_000] }).from, 70_000);
  assert.deepEqual(retention({ ...large, needs: [60_000] }), retention(INPUT));
  assert.equal(retention({ ...large, neededFrom: 2_000 }).from, 2_000);
});

test("Extra log needs a large snapshot, and leaves room for the next one", () => {
  const policy = { heldBytesMax: 256, largeSnapshotBytes: 8 };
  assert.equal(extraHeldBytes(policy, 500, 1_256), 1_000);
  assert.equal(extraHeldBytes(policy, 500, 1_255), 0);
  assert.equal(extraHeldBytes(policy, 7, 1e9), 0);
});
