import assert from "node:assert/strict";
import { test } from "node:test";
import { FreeSpace, spaceOf } from "./disk-facts.ts";

test("blocks have the size frsize, where Node.js reports it", () => {
  const counts = { bavail: 2, blocks: 10 };
  const space = { freeBytes: 8192, bytes: 40_960 };
  assert.deepEqual(spaceOf({ ...counts, bsize: 1024 * 1024, frsize: 4096 }), space);
  assert.deepEqual(spaceOf({ ...counts, bsize: 4096 }), space);
  assert.deepEqual(spaceOf({ ...counts, bsize: 4096, frsize: 0 }), space);
});

test("the free space is negative by as much as is used of the blocks for root", () => {
  const space = new FreeSpace();
  const bytesOf = (bavail: number, bfree: number): number =>
    space.bytesOf({ bavail, bfree, blocks: 100, bsize: 10 });
  const found = [bytesOf(0, 3), bytesOf(0, 2), bytesOf(0, 4), bytesOf(7, 12), bytesOf(0, 3)];
  assert.deepEqual(found, [0, -10, 0, 70, -20]);
});
