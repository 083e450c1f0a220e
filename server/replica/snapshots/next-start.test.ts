import assert from "node:assert/strict";
import { test } from "node:test";
import type { SnapshotMetadata } from "../../../raft/index.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import type { ImageOrder, StateImages } from "../options.ts";
import { NextStart } from "./next-start.ts";
import { type Growth, replayMs } from "./snapshot-due.ts";

const MIB = 1024 * 1024;
const TICK_MS = 100;
const LONG_LOG = 60_000;
const POLICY = {
  everyEntries: 5_000,
  everyBytes: 64 * MIB,
  smallSegmentsMax: 32,
  retainedEntries: 5_000,
  heldBytesMax: 256 * MIB,
  memoryBytesMax: 16 * MIB,
};
const LARGE_STATE = { loadMs: 2_000, copyMs: 200, saveMs: 900 };

/** The parts around a `NextStart`. Files are finished by the test. */
class Bench {
  readonly events: string[] = [];
  readonly clock = new ManualClock();
  readonly nextStart: NextStart;
  appliedIndex = 1;
  readonly appliedChecksum = 0;
  isServing = true;
  isShortOfSpace = false;
  readonly integrity = "intact";
  free = Number.POSITIVE_INFINITY;
  readonly isInstalling = false;
  newestIndex = 0;
  workMs = 0;
  commands = 0;
  snapshotBytes = MIB;
  #listeners: (() => void)[] | undefined;
  #image: { order: ImageOrder; done: (error: Error | undefined) => void } | undefined;

  constructor(estimate?: ReturnType<StateImages["estimate"]>) {
    const images: StateImages = {
      found: undefined,
      isLeftOver: false,
      resume: () => {},
      discard: () => {},
      estimate: () => estimate,
      save: (order, done) => {
        this.events.push("image");
        this.#image = { order, done };
      },
      remove: (done) => {
        this.events.push("removed");
        done();
      },
    };
    const warn = (): void => void this.events.push("warned");
    this.nextStart = new NextStart({
      node: { snapshotMetadata: (index) => ({ index }) as SnapshotMetadata },
      storage: this,
      snapshotter: this,
      images,
      policy: POLICY,
      clock: this.clock,
      log: { info: () => {}, warn, error: warn },
    });
  }

  get growth(): Growth {
    const { commands, snapshotBytes } = this;
    const times = { elapsedMs: 0, savingMs: 0 };
    return { commands, entryBytes: 0, logBytes: 0, snapshotBytes, isKept: false, ...times };
  }

  get isTaking(): boolean {
    return this.#listeners !== undefined;
  }

  get mayTake(): boolean {
    return !this.isTaking;
  }

  take(_index: number, _checksum: number, reason: string): void {
    this.events.push(`snapshot for ${reason}`);
    this.#listeners = [];
  }

  freeBytes(done: (bytes: number) => void): void {
    done(this.free);
  }

  onTaken(listener: () => void): void {
    this.#listeners?.push(listener);
  }

  endSnapshot(isSaved = true): void {
    const listeners = this.#listeners ?? [];
    this.#listeners = undefined;
    if (isSaved) {
      this.commands = 0;
      this.newestIndex = this.appliedIndex;
    }
    for (const tell of listeners) tell();
  }

  endImage(error?: Error): void {
    this.#image?.done(this.#image.order.isCancelled() ? new Error("cancelled") : error);
  }

  write(commands: number): void {
    this.appliedIndex += 1;
    this.commands += commands;
    this.workMs += replayMs({ commands, entryBytes: 0 });
  }

  /** Returns what has happened since the last call. */
  wait(durationMs: number, commandsPerTick = 0): string[] {
    for (let passedMs = 0; passedMs < durationMs; passedMs += TICK_MS) {
      if (commandsPerTick > 0) this.write(commandsPerTick);
      this.clock.advance(TICK_MS);
      this.nextStart.tick(this, this.isServing);
    }
    return this.events.splice(0);
  }

  stop(limitMs = 3_000): string[] {
    this.nextStart.stop(this, limitMs, () => this.events.push("stopped"));
    return this.events.splice(0);
  }
}

test("a long log is replaced in a pause, which a trickle of writes does not end", () => {
  const bench = new Bench();
  assert.deepEqual(bench.wait(10_000, 1_000), []);
  assert.deepEqual(bench.wait(2_500, 10), []);
  assert.deepEqual(bench.wait(1_000, 10), ["snapshot for a pause"]);
});

test("a log that is short, or short beside its snapshot, is worth no snapshot", () => {
  for (const [commands, snapshotBytes] of [
    [40_000, MIB],
    [LONG_LOG, 500 * MIB],
  ] as const) {
    const bench = new Bench();
    bench.snapshotBytes = snapshotBytes;
    bench.write(commands);
    assert.deepEqual([...bench.wait(10_000), ...bench.stop()], ["stopped"]);
  }
});

test("a node that does not serve saves nothing in a pause", () => {
  const bench = new Bench(LARGE_STATE);
  bench.isServing = false;
  bench.write(LONG_LOG);
  assert.deepEqual(bench.wait(10_000), []);
});

test("a large state gets one image in place of a snapshot, and another after many writes", () => {
  const bench = new Bench(LARGE_STATE);
  bench.write(LONG_LOG);
  assert.deepEqual(bench.wait(3_100), ["image"]);
  assert.equal(bench.nextStart.isSavingImage, true);
  bench.endImage();
  bench.write(10_000);
  assert.deepEqual(bench.wait(10_000), []);
  bench.write(LONG_LOG);
  assert.deepEqual(bench.wait(3_100), ["image"]);
});

test("a trickle of writes abandons one image at most, and gets a snapshot", () => {
  for (const [gapMs, images] of [
    [500, 0],
    [1_200, 1],
  ] as const) {
    const bench = new Bench(LARGE_STATE);
    bench.write(LONG_LOG);
    const events: string[] = [];
    for (let round = 0; round < 100; round += 1) {
      events.push(...bench.wait(gapMs));
      bench.write(1);
      if (bench.nextStart.isSavingImage) bench.endImage();
      if (bench.isTaking) bench.endSnapshot();
    }
    assert.equal(events.filter((event) => event === "image").length, images);
    assert.equal(events.filter((event) => event === "snapshot for a pause").length, 1);
    assert.deepEqual(bench.wait(2_000), ["image"]);
  }
});

test("between time entries, an image begins early enough to be finished", () => {
  const bench = new Bench({ ...LARGE_STATE, saveMs: 2_200 });
  bench.wait(5_000);
  bench.write(1);
  bench.endImage();
  assert.deepEqual(bench.wait(500), ["image"]);
});

test("an image that is far behind does not keep a snapshot from being taken", () => {
  const bench = new Bench(LARGE_STATE);
  bench.wait(3_100);
  bench.endImage();
  bench.write(LONG_LOG);
  assert.deepEqual(bench.wait(3_500, 1), ["snapshot for a pause"]);
});

test("without space for it and for the log, no snapshot is begun", () => {
  const bench = new Bench();
  bench.free = POLICY.everyBytes;
  bench.write(LONG_LOG);
  assert.deepEqual([...bench.wait(10_000), ...bench.stop()], ["stopped"]);
});

test("what fails in a pause is tried again only in the next one", () => {
  const bench = new Bench(LARGE_STATE);
  bench.write(LONG_LOG);
  bench.wait(3_100);
  bench.endImage(new Error("no space"));
  assert.deepEqual(bench.wait(100), ["warned", "snapshot for a pause"]);
  bench.endSnapshot(false);
  assert.deepEqual(bench.wait(60_000), []);
  bench.write(2_000);
  assert.deepEqual(bench.wait(3_100), ["image"]);
});

test("an image is removed after a newer snapshot, and when the log is short of space", () => {
  const bench = new Bench(LARGE_STATE);
  bench.wait(3_100);
  bench.endImage();
  bench.write(1);
  bench.endSnapshot();
  assert.deepEqual(bench.wait(1_100), ["removed", "image"]);
  bench.endImage();
  bench.isShortOfSpace = true;
  assert.deepEqual(bench.wait(100), ["removed"]);
});

test("a stop waits for an image, and takes a snapshot if the image fails", () => {
  for (const error of [undefined, new Error("no space")]) {
    const bench = new Bench(LARGE_STATE);
    bench.write(LONG_LOG);
    assert.deepEqual(bench.stop(), ["image"]);
    bench.endImage(error);
    bench.endSnapshot(false);
    assert.deepEqual(bench.events, [
      ...(error ? ["warned", "snapshot for a stop"] : []),
      "stopped",
    ]);
  }
});

test("a stop lets the current snapshot of a long log end", () => {
  const bench = new Bench();
  bench.write(LONG_LOG);
  bench.take(2, 0, "many entries");
  assert.deepEqual(bench.stop(), ["snapshot for many entries"]);
  bench.endSnapshot();
  assert.deepEqual(bench.events, ["stopped"]);
});

test("a stop gives up at its limit, and begins nothing that cannot end before it", () => {
  for (const estimate of [undefined, LARGE_STATE]) {
    const bench = new Bench(estimate);
    bench.write(LONG_LOG);
    assert.equal(bench.stop().length, 1);
    bench.clock.advance(3_000);
    bench.endImage();
    bench.endSnapshot(false);
    assert.deepEqual(bench.events, ["stopped"]);
  }
  const huge = new Bench({ loadMs: 40_000, copyMs: 2_000, saveMs: 9_000 });
  huge.snapshotBytes = 2_000 * MIB;
  huge.write(100 * LONG_LOG);
  assert.deepEqual(huge.stop(), ["stopped"]);
});
