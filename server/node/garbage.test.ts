import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { onProgress, progressed, stepsFor } from "../platform/progress.ts";
import { collectNearLimit, shrinkAfterStart } from "./garbage.ts";

const MIB = 1024 * 1024;

/** A process of 512 MiB whose living objects have 100 MiB. Sizes are in MiB. */
function watched() {
  const clock = new ManualClock();
  const process = { resident: 0, allocated: 100, buffers: 0, progressed: (): void => {} };
  const collected: number[] = [];
  const stop = collectNearLimit({
    clock,
    onProgress: (listener) => {
      process.progressed = listener;
      return () => {};
    },
    memoryBytes: 512 * MIB,
    residentBytes: () => process.resident * MIB,
    bufferBytes: () => process.buffers * MIB,
    allocatedBytes: () => process.allocated * MIB,
    collect: () => {
      process.progressed();
      collected.push(process.allocated);
      process.allocated = 100;
    },
  });
  return { clock, process, collected, stop };
}

test("Garbage is collected only near the limit", () => {
  const { clock, process, collected, stop } = watched();
  for (process.resident of [100, 280, 300]) {
    process.allocated = process.resident;
    clock.advance(100);
  }
  stop();
  process.allocated = 500;
  clock.advance(1_000);
  assert.deepEqual(collected, [300]);
});

test("New garbage is collected before the resident memory grows again", () => {
  const { clock, process, collected } = watched();
  process.resident = 460;
  for (process.allocated of [300, 110, 120, 100, 130]) clock.advance(100);
  assert.deepEqual(collected, [300, 120, 130]);
});

test("Less garbage is allowed only while buffers bring the process close to its limit", () => {
  const collectsSooner = (resident: number, buffers: number): boolean => {
    const { clock, process, collected } = watched();
    Object.assign(process, { resident, buffers });
    for (process.allocated of [300, 110]) clock.advance(100);
    return collected.includes(110);
  };
  assert.equal(collectsSooner(490, 280), true);
  assert.equal(collectsSooner(450, 280), false);
  assert.equal(collectsSooner(490, 100), false);
  assert.equal(collectsSooner(900, 700), false);
});

test("Garbage is collected within long work", () => {
  const { process, collected } = watched();
  Object.assign(process, { resident: 460, allocated: 300 }).progressed();
  assert.deepEqual(collected, [300]);
});

test("Garbage is collected within long work that began far from the limit", () => {
  const time = { ms: 0, reads: 0 };
  const process = { resident: 0, collections: 0, progressed: (): void => {} };
  const now = (): number => {
    time.reads += 1;
    return time.ms;
  };
  collectNearLimit({
    clock: { now, after: () => ({ cancel: () => {} }) },
    onProgress: (listener) => {
      process.progressed = listener;
      return () => {};
    },
    memoryBytes: 2_048 * MIB,
    residentBytes: () => process.resident * MIB,
    bufferBytes: () => 0,
    allocatedBytes: () => process.resident * MIB,
    collect: () => {
      process.collections += 1;
    },
  });
  for (let left = 160; left > 0; left -= 1) process.progressed();
  assert.equal(time.reads, 11);
  time.ms = 100;
  process.resident = 2_000;
  for (let left = 16; left > 0; left -= 1) process.progressed();
  assert.equal(process.collections, 1);
});

test("One large copy is enough for a look at the memory, even far from the limit", (context) => {
  const process = { ms: 0, resident: 0, collections: 0 };
  const stop = collectNearLimit({
    clock: { now: () => process.ms, after: () => ({ cancel: () => {} }) },
    onProgress,
    memoryBytes: 2_048 * MIB,
    residentBytes: () => process.resident * MIB,
    bufferBytes: () => 0,
    allocatedBytes: () => process.resident * MIB,
    collect: () => {
      process.collections += 1;
    },
  });
  context.after(stop);
  progressed(stepsFor(MIB));
  Object.assign(process, { ms: 100, resident: 2_000 });
  progressed(stepsFor(MIB));
  assert.equal(process.collections, 1);
});

test("The more memory is free, the less often an idle process looks at its memory", () => {
  const clock = new ManualClock();
  const process = { resident: 0, reads: 0 };
  collectNearLimit({
    clock,
    onProgress: () => () => {},
    memoryBytes: 4_096 * MIB,
    residentBytes: () => {
      process.reads += 1;
      return process.resident * MIB;
    },
    bufferBytes: () => 0,
    allocatedBytes: () => 0,
    collect: () => {},
  });
  const run = (ms: number): void => {
    for (let left = ms; left > 0; left -= 100) clock.advance(100);
  };
  const readsInTenSeconds = (resident: number): number => {
    process.resident = resident;
    run(1_000);
    process.reads = 0;
    run(10_000);
    return process.reads;
  };
  assert.deepEqual([100, 3_472, 3_700].map(readsInTenSeconds), [10, 50, 100]);
});

test("Memory is preferred to speed only in the idle seconds after a start", () => {
  const clock = new ManualClock();
  const changes: string[] = [];
  let activeMs = 5_000;
  let second = 0;
  shrinkAfterStart({
    clock,
    activeMs: () => activeMs,
    preferMemory: (isPreferred) => changes.push(`${isPreferred} at ${second}`),
  });
  for (second = 1; second <= 60; second += 1) {
    activeMs += [1, 2, 10, 11].includes(second) ? 900 : 10;
    clock.advance(1_000);
  }
  assert.deepEqual(changes, ["true at 3", "false at 10", "true at 12", "false at 25"]);
});
