import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled, usableBytes } from "./memory.ts";

const MIB = 1024 * 1024;

test("The usable memory is the least of container, machine and twice the heap", () => {
  const usable = (process: number, machine: number, heap: number): number =>
    usableBytes({ process: process * MIB, machine: machine * MIB }, heap * MIB) / MIB;
  assert.equal(usable(1024, 8192, 4144), 1024);
  assert.equal(usable(Number.POSITIVE_INFINITY, 3000, 4144), 3000);
  assert.equal(usable(Number.POSITIVE_INFINITY, 8192, 512 + 48), 1024);
  assert.equal(usable(128, 8192, 64), 512);
});

test("A limit grows with the memory up to 2 GiB", () => {
  const limits = [512, 1024, 2048, 65_536].map((memory) => scaled(128, memory * MIB));
  assert.deepEqual(limits, [32, 64, 128, 128]);
});
