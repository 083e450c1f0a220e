import assert from "node:assert/strict";
import { test } from "node:test";
import { type RetentionInput, retention, TAIL_BYTES } from "./log-retention.ts";

/** Each entry has a kibibyte, and the last one is 100,000. */
const INPUT: RetentionInput = {
  snapshotIndex: 90_000,
  tailEntries: 5_000,
  neededFrom: 100_001,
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

test("the log is held for who is there, up to a limit", () => {
  const needing = (neededFrom: number) => retention({ ...INPUT, neededFrom });
  assert.deepEqual(needing(86_000), { from: 85_001, isHeld: false, isCutShort: false });
  assert.deepEqual(needing(50_000), { from: 50_000, isHeld: true, isCutShort: false });
  assert.deepEqual(needing(10), { from: 100_001 - 65_536, isHeld: true, isCutShort: true });
});
