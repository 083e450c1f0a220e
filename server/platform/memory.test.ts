import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "./memory.ts";
import { heapBytesOf, usableBytes } from "./memory-limits.ts";

const MIB = 1024 * 1024;

test("The usable memory is the least of container, machine and twice the heap", () => {
  const usable = (process: number, machine: number, heap: number): number =>
    usableBytes({ process: process * MIB, machine: machine * MIB, heap: heap * MIB }) / MIB;
  assert.equal(usable(1024, 8192, 4144), 1024);
  assert.equal(usable(Number.POSITIVE_INFINITY, 3000, 4144), 3000);
  assert.equal(usable(Number.POSITIVE_INFINITY, 8192, 512 + 48), 1024);
  assert.equal(usable(128, 8192, 64), 512);
});

test("The last flag for the heap counts, whatever the size of the young generation", () => {
  const usable = (flags: string): number =>
    usableBytes({ process: Infinity, machine: 8192 * MIB, heap: heapBytesOf(flags) }) / MIB;
  assert.equal(usable("--max-old-space-size=256 --max-semi-space-size=64"), 512);
  assert.equal(usable('--max-old-space-size=256 "--max_old_space_size=1000"'), 2048);
  assert.equal(usable("--max-old-space-size=0"), 8192);
  assert.equal(usable(""), 8192);
});

test("A limit grows with the memory up to 2 GiB", () => {
  const limits = [512, 1024, 2048, 65_536].map((memory) => scaled(128, memory * MIB));
  assert.deepEqual(limits, [32, 64, 128, 128]);
});
