import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryLimits } from "../platform/memory.ts";
import { STATE_BYTES_MAX, STATE_SHARE, stateBytesFor, stateBytesForHeap } from "./memory-share.ts";

const GIB = 1024 ** 3;
const NONE = Number.POSITIVE_INFINITY;

test("the smallest limit decides, and nodes on one machine share it", () => {
  const share = (gib: number) => Math.floor(gib * GIB * STATE_SHARE);
  const machine = 16 * GIB;
  assert.equal(stateBytesFor({ process: NONE, machine }, 1), share(16));
  assert.equal(stateBytesFor({ process: 2 * GIB, machine }, 1), share(2));
  assert.equal(stateBytesFor({ process: NONE, machine: 3 * GIB }, 3), share(1));
  assert.equal(stateBytesFor({ process: NONE, machine: 1_000 * GIB }, 1), STATE_BYTES_MAX);
});

test("only a heap that was made small is a reason to warn of the default", () => {
  const small = Math.floor((GIB / 2) * STATE_SHARE);
  assert.equal(stateBytesForHeap(GIB, GIB / 2, "--max-old-space-size=256"), small);
  assert.equal(stateBytesForHeap(small, GIB / 2, "--max_old_space_size=256"), undefined);
  assert.equal(stateBytesForHeap(GIB, GIB / 2, "--max-semi-space-size=64"), undefined);
});

test("every limit of this process is a number of bytes", () => {
  for (const bytes of Object.values(memoryLimits())) assert.ok(bytes > 64 * 1024 * 1024);
});
