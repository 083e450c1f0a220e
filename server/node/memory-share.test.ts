import assert from "node:assert/strict";
import { test } from "node:test";
import { historyLimits } from "../kv/index.ts";
import { actualLimits } from "../platform/memory-limits.ts";
import {
  floorShareFor,
  STATE_BYTES_MAX,
  STATE_SHARE,
  stateBytesFor,
  stateBytesForHeap,
} from "./memory-share.ts";
import { loadServerConfig } from "./settings/config.ts";

const MIB = 1024 ** 2;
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

test("the history and the log's tail follow a small limit on the state, but no default", () => {
  const mibWith = (...flags: readonly string[]): readonly number[] => {
    const sources = { args: ["--id", "1", ...flags], environment: {}, readFile: () => "" };
    const { stateBytesMax, snapshots } = loadServerConfig(sources);
    const history = historyLimits(stateBytesMax ?? 50 * MIB, floorShareFor(stateBytesMax));
    const sizes = [history.bytesMax, history.endless.bytesMax, snapshots.memoryBytesMax];
    return sizes.map((bytes) => bytes / MIB);
  };
  assert.deepEqual(mibWith(), [32, 32, 16]);
  assert.deepEqual(mibWith("--state-bytes-max", "1GiB"), [64, 256, 16]);
  assert.deepEqual(mibWith("--state-bytes-max", "128MiB"), [32, 32, 16]);
  assert.deepEqual(mibWith("--state-bytes-max", "96MiB"), [16, 32, 8]);
  assert.deepEqual(mibWith("--state-bytes-max", "64MiB"), [6.4, 32, 2]);
  assert.deepEqual(mibWith("--state-bytes-max", "1MiB"), [4, 32, 2]);
});

test("only a heap that was made small is a reason to warn of the default", () => {
  const small = Math.floor((GIB / 2) * STATE_SHARE);
  assert.equal(stateBytesForHeap(GIB, GIB / 2, "--max-old-space-size=256"), small);
  assert.equal(stateBytesForHeap(small, GIB / 2, "--max_old_space_size=256"), undefined);
  assert.equal(stateBytesForHeap(GIB, GIB / 2, "--max-semi-space-size=64"), undefined);
});

test("every limit of this process is a number of bytes", () => {
  for (const bytes of Object.values(actualLimits())) assert.ok(bytes > 64 * 1024 * 1024);
});
