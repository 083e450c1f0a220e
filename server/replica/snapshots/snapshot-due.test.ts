import assert from "node:assert/strict";
import { test } from "node:test";
import { type Growth, snapshotReason } from "./snapshot-due.ts";

const MIB = 1024 * 1024;
const POLICY = {
  everyEntries: 5_000,
  everyBytes: 64 * MIB,
  everyLargeBytes: 256 * MIB,
  smallSegmentsMax: 32,
  retainedEntries: 5_000,
  heldBytesMax: 256 * MIB,
  memoryBytesMax: 16 * MIB,
};

/** No snapshot was ever taken, unless a case says otherwise. */
const NEVER = { elapsedMs: 0, savingMs: 0, isKept: false };
const REPLAYED = { commands: 240_000, entryBytes: 20 * MIB, logBytes: 40 * MIB };
const SHORT = { commands: 9_000, entryBytes: 9 * MIB, logBytes: 9 * MIB, snapshotBytes: MIB };

const LONG = {
  ...SHORT,
  logBytes: MIB,
  savingMs: 1_000,
  long: { commands: 8_999, entryBytes: 8 * MIB },
};

const LARGE = { commands: 100_000, snapshotBytes: 512 * MIB };

const OF_VALUES = { commands: 100, logBytes: 255 * MIB, snapshotBytes: 100 * MIB };
const AMPLE = { ...OF_VALUES, entryBytes: 255 * MIB, freeDiskBytes: 8 * 356 * MIB };

type Case = Omit<Growth, keyof typeof NEVER> & Partial<Growth>;

const CASES: readonly (readonly [string, Case, string | undefined])[] = [
  [
    "5,000 entries of a small state",
    { commands: 5_000, entryBytes: MIB, logBytes: MIB, snapshotBytes: MIB / 2 },
    "many entries",
  ],
  [
    "one entry fewer",
    { commands: 4_999, entryBytes: MIB, logBytes: MIB, snapshotBytes: MIB / 2 },
    undefined,
  ],
  [
    "a state that outweighs them",
    { commands: 5_000, entryBytes: MIB, logBytes: MIB, snapshotBytes: MIB },
    undefined,
  ],
  [
    "64 MiB beside a state of 128 MiB",
    { commands: 100, entryBytes: 64 * MIB, logBytes: 64 * MIB, snapshotBytes: 128 * MIB },
    "many bytes",
  ],
  [
    "64 MiB beside a larger one",
    { commands: 100, entryBytes: 64 * MIB, logBytes: 64 * MIB, snapshotBytes: 129 * MIB },
    undefined,
  ],
  [
    "2,047 single writes, a page each",
    { commands: 2_047, entryBytes: 200_000, logBytes: 8 * MIB - 4_096, snapshotBytes: MIB / 2 },
    undefined,
  ],
  [
    "2,048 of them",
    { commands: 2_048, entryBytes: 200_000, logBytes: 8 * MIB, snapshotBytes: MIB / 2 },
    "a long log",
  ],
  [
    "a second of replay beside a large state",
    { ...REPLAYED, snapshotBytes: 1024 * MIB },
    "a long replay",
  ],
  [
    "less than a second of it",
    { ...REPLAYED, commands: 230_000, snapshotBytes: 1024 * MIB },
    undefined,
  ],
  [
    "a second of replay, when snapshots would take more than a tenth of the time",
    { ...REPLAYED, snapshotBytes: 1024 * MIB, elapsedMs: 9_999, savingMs: 1_000 },
    undefined,
  ],
  [
    "the same a moment later",
    { ...REPLAYED, snapshotBytes: 1024 * MIB, elapsedMs: 10_000, savingMs: 1_000 },
    "a long replay",
  ],
  [
    "a second of replay, which a checkpoint saves",
    { ...REPLAYED, snapshotBytes: 32 * MIB, isKept: true },
    undefined,
  ],
  ["a small state that is kept beside it", { ...SHORT, isKept: true }, "many entries"],
  ["a long entry", { ...LONG, elapsedMs: 9_999 }, "many entries"],
  ["a long entry in a kept state", { ...LONG, elapsedMs: 9_999, isKept: true }, undefined],
  [
    "the same, if snapshots are seldom",
    { ...LONG, elapsedMs: 10_000, isKept: true },
    "many entries",
  ],
  [
    "less than a large one that is kept",
    { ...LARGE, entryBytes: 511 * MIB, logBytes: 600 * MIB, isKept: true },
    undefined,
  ],
  [
    "as much as a large one that is kept",
    { ...LARGE, entryBytes: 512 * MIB, logBytes: 600 * MIB, isKept: true },
    "many bytes",
  ],
  [
    "half as much as a large one that is not",
    { ...LARGE, entryBytes: 256 * MIB, logBytes: 300 * MIB },
    "many bytes",
  ],
  [
    "many pages beside a large one that is kept",
    { ...LARGE, entryBytes: 50 * MIB, logBytes: 2048 * MIB, isKept: true },
    "a long log",
  ],
  ["255 MiB of large writes on an ample disk", AMPLE, undefined],
  ["the same beside a small snapshot", { ...AMPLE, snapshotBytes: 30 * MIB }, undefined],
  ["many of them", { ...AMPLE, commands: 20_000 }, undefined],
  [
    "many of them on a smaller disk",
    { ...AMPLE, commands: 20_000, freeDiskBytes: MIB },
    "many entries",
  ],
  ["256 MiB of them", { ...AMPLE, entryBytes: 256 * MIB }, "many bytes"],
  ["255 MiB on a smaller disk", { ...AMPLE, freeDiskBytes: 2_800 * MIB }, "many bytes"],
  [
    "255 MiB of small writes",
    { ...AMPLE, commands: 70_000, snapshotBytes: 130 * MIB, freeDiskBytes: 1e12 },
    "many bytes",
  ],
  ["nothing", { commands: 0, entryBytes: 0, logBytes: 0, snapshotBytes: 0 }, undefined],
];

for (const [what, growth, reason] of CASES) {
  test(`${what}: ${reason ?? "no snapshot is due"}`, () => {
    assert.equal(snapshotReason({ ...NEVER, ...growth }, POLICY), reason);
  });
}
