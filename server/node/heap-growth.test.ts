import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { MIB } from "../platform/limits.ts";
import { letHeapGrow } from "./heap-growth.ts";

/** The heap and the buffers in MiB. */
type Sizes = readonly [heap: number, buffers: number];

const IDLE: Sizes = [24, 10];
const WITH_VALUES: Sizes = [24, 200];

/** Returns what V8 is told while the process has these sizes in turn. */
function orders(memory: number, canInclude: boolean, sizes: readonly Sizes[]) {
  const clock = new ManualClock();
  const told: (number | boolean)[] = [];
  const tell = (order: number | boolean): number => told.push(order);
  const now = { heapBytes: 0, bufferBytes: 0 };
  letHeapGrow({
    clock,
    memoryBytes: memory * MIB,
    sizes: () => now,
    setPercent: tell,
    includeBuffers: canInclude ? tell : undefined,
  });
  for (const [heap, buffers] of sizes) {
    Object.assign(now, { heapBytes: heap * MIB, bufferBytes: buffers * MIB });
    clock.advance(2_000);
  }
  return told;
}

test("The heap may grow by as much as the node holds in buffers, if its memory allows", () => {
  const sizes = [IDLE, WITH_VALUES, WITH_VALUES, [300, 200]] as const;
  assert.deepEqual(orders(4096, false, sizes), [100, 400, 100]);
  assert.deepEqual(orders(1024, false, [WITH_VALUES, IDLE]), [100, 200, 100]);
  assert.deepEqual(orders(512, true, [IDLE, WITH_VALUES]), []);
});

test("Buffers count as heap only up to an eighth of the memory, and up to 1 GiB", () => {
  const sizes = [IDLE, WITH_VALUES, [24, 513], WITH_VALUES] as const;
  assert.deepEqual(orders(4096, true, sizes), [100, true, false, 400, true, 100]);
  assert.deepEqual(orders(65_536, true, [[96, 1024]]), [100, true]);
  assert.deepEqual(orders(65_536, true, [[24, 1025]]), [100, 400]);
});

test("Above 512 MiB, buffers grow by a small part only, unless the heap is large, too", () => {
  assert.deepEqual(orders(65_536, true, [[24, 512]]), [100, true]);
  assert.deepEqual(orders(65_536, true, [[24, 513], WITH_VALUES]), [100, true, 12, 100]);
  assert.deepEqual(orders(65_536, true, [[96, 513]]), [100, true]);
  assert.deepEqual(orders(65_536, false, [[24, 513]]), [100, 400]);
});
