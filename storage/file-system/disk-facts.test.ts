import assert from "node:assert/strict";
import { test } from "node:test";
import { copiesOnWrite, spaceOf } from "./disk-facts.ts";

test("blocks have the size frsize, where Node.js reports it", () => {
  const counts = { bavail: 2, blocks: 10 };
  const space = { freeBytes: 8192, bytes: 40_960 };
  assert.deepEqual(spaceOf({ ...counts, bsize: 1024 * 1024, frsize: 4096 }), space);
  assert.deepEqual(spaceOf({ ...counts, bsize: 4096 }), space);
  assert.deepEqual(spaceOf({ ...counts, bsize: 4096, frsize: 0 }), space);
});

test("only btrfs, ZFS and APFS are taken to copy on write, not their neighbours", () => {
  const types = { btrfs: 0x9123683e, zfs: 0x2fc12fc1, ext4: 0xef53, xfs: 0x58465342 };
  const found = Object.values(types).map((type) => copiesOnWrite("/data", "linux", () => type));
  assert.deepEqual(found, [true, true, false, false]);
  const typeOnMac = (path: string): number => (path === "/Volumes/stick" ? 28 : 26);
  assert.equal(copiesOnWrite("/Users/ann", "darwin", typeOnMac), true);
  assert.equal(copiesOnWrite("/Volumes/stick", "darwin", typeOnMac), false);
  assert.equal(copiesOnWrite("/no/such/directory"), false);
});
