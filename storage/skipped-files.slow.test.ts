/** Compares the background check of skipped files with a start that reads them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, type SnapshotMetadata } from "../raft/index.ts";
import { type DurableStorage, openStorage } from "./durable-storage.ts";
import { entryChecksum } from "./encoding/entry-codec.ts";
import { CorruptionError } from "./errors.ts";
import { PAGE_BYTES, SECTOR_BYTES } from "./log/sector.ts";
import { DIRECTORY, describe, ScriptedRun } from "./testing/scripted-run.ts";
import { SimulatedFileSystem } from "./testing/simulated-file-system.ts";

const KIB = 1024;
const SNAPSHOT = 6;

/** A disk with a snapshot, the log after it, and a state that was saved at a later entry. */
class Disk extends ScriptedRun {
  /** The size of each segment and snapshot, by its path. */
  readonly sizes = new Map<string, number>();
  readonly #segmentBytes: number;
  readonly #intact: SimulatedFileSystem;
  readonly #kept: SnapshotMetadata;

  constructor(segmentBytes: number, entryBytes: readonly number[], keptIndex = entryBytes.length) {
    super(new SimulatedFileSystem(), 1);
    this.#segmentBytes = segmentBytes;
    this.step(() => this.open());
    for (const bytes of entryBytes) this.step(() => this.append(1, Infinity, 1, bytes));
    this.#saveIn(this.storage, this.#metadataAt(SNAPSHOT));
    this.step(() => this.compact(SNAPSHOT));
    this.#kept = this.#metadataAt(keptIndex);
    this.#intact = this.fileSystem.restart("everything", new SeededRandom(1));
    for (const name of this.#intact.listSync(DIRECTORY)) {
      const path = `${DIRECTORY}/${name}`;
      if (/\.(log|snap)$/u.test(name)) this.sizes.set(path, this.#intact.bytesOf(path).length);
    }
  }

  override get options(): ScriptedRun["options"] {
    return { ...super.options, segmentBytes: [this.#segmentBytes] };
  }

  #metadataAt(index: number): SnapshotMetadata {
    const entry = this.model.entry(index) ?? assert.fail();
    return describe(index, entry.term, entryChecksum(entry)).metadata;
  }

  #saveIn(storage: DurableStorage, metadata = this.#kept): void {
    const state = [Buffer.alloc(100 * KIB)].values();
    storage.saveSnapshot({ metadata, summary: Buffer.of() }, state, assert.ifError);
    this.settle();
  }

  /** Returns undefined if damage stops the start. */
  start(from: SimulatedFileSystem, harm: Harm, usesKept: boolean): DurableStorage | undefined {
    this.fileSystem = from.restart("everything", new SeededRandom(1));
    harm(this.fileSystem);
    try {
      return openStorage({ ...this.options, findKept: () => (usesKept ? this.#kept : undefined) });
    } catch (error) {
      if (error instanceof CorruptionError) return undefined;
      throw error;
    }
  }

  /** Returns whether the damage was hidden from the start, and found in the background. */
  assertSameVerdict(what: string, harm: Harm): boolean {
    const isWhole = this.start(this.#intact, harm, false) !== undefined;
    const storage = this.start(this.#intact, harm, true);
    if (storage === undefined) return false;
    this.settle();
    assert.equal(storage.integrity, isWhole ? "intact" : "damaged", what);
    assert.equal(storage.needsSnapshot, !isWhole, what);
    if (isWhole) return false;
    this.#saveIn(storage);
    // No entry is given up here, as when a follower needs the whole log.
    storage.compact(0);
    this.settle();
    assert.deepEqual([storage.integrity, storage.needsSnapshot], ["intact", false], what);
    assert.notEqual(
      this.start(this.fileSystem, () => {}, false),
      undefined,
      what,
    );
    return true;
  }
}

type Harm = (fileSystem: SimulatedFileSystem) => void;

function harmsAt(path: string, at: number): Readonly<Record<string, Harm>> {
  const changed = (change: (bytes: Buffer) => Buffer): Harm => {
    return (disk) => disk.plant(path, change(Buffer.from(disk.bytesOf(path))));
  };
  return {
    "a flipped bit": (disk) => disk.flipBit(path, 8 * at + 5),
    zeros: changed((bytes) => bytes.fill(0, at, Math.min(bytes.length, at + SECTOR_BYTES))),
    "a read error": (disk) => disk.breakReads(path, at, SECTOR_BYTES),
    "an early end": changed((bytes) => bytes.subarray(0, at)),
  };
}

/** Returns the kinds of damage that only the check has found, with the endings of their files. */
function hiddenKinds(disk: Disk, stepBytes: number, isHarmed: RegExp): ReadonlySet<string> {
  const hidden = new Set<string>();
  const judge = (kind: string, path: string, at: number, harm: Harm): void => {
    const isHidden = disk.assertSameVerdict(`${kind} at ${at} of ${path}`, harm);
    if (isHidden) hidden.add(`${kind}: ${path.split(".").at(-1)}`);
  };
  judge("nothing", DIRECTORY, 0, () => {});
  for (const [path, size] of disk.sizes) {
    if (!isHarmed.test(path)) continue;
    judge("a loss", path, 0, (files) => files.unlinkSync(path));
    const step = path.endsWith(".snap") ? 80 * KIB : stepBytes;
    for (let at = 0; at < size; at += step) {
      for (const [kind, harm] of Object.entries(harmsAt(path, at))) judge(kind, path, at, harm);
    }
  }
  return hidden;
}

test("Skipped files are intact exactly if a start can read them, and a snapshot replaces them", () => {
  const sizes = Array.from({ length: 14 }, () => 900);
  const hidden = hiddenKinds(new Disk(16 * KIB, sizes), 5 * SECTOR_BYTES, /./u);
  for (const kind of ["a flipped bit", "a read error", "an early end"]) {
    assert.ok(hidden.has(`${kind}: log`) && hidden.has(`${kind}: snap`), kind);
  }
  assert.ok(hidden.has("zeros: log") && hidden.has("a loss: snap"));
});

test("A large segment is checked in pieces, also with batches that are larger than a piece", () => {
  const sizes = [1, 1, 1, 1, 200, 100, 300, 1, 600, 1, 600, 1].map((size) => size * KIB);
  const hidden = hiddenKinds(new Disk(1024 * KIB, sizes), 251 * KIB, /01\.log$/u);
  assert.ok(hidden.has("a flipped bit: log") && hidden.has("zeros: log"));
});

test("A sector that was misdirected to a segment's first batch is damage, and crashes no start", () => {
  const disk = new Disk(16 * KIB, new Array(14).fill(2 * KIB), 10);
  for (const [path, size] of disk.sizes) {
    if (!path.endsWith(".log")) continue;
    for (let from = 0; from < size; from += SECTOR_BYTES) {
      disk.assertSameVerdict(`the sector at ${from} of ${path}`, (files) => {
        const bytes = Buffer.from(files.bytesOf(path));
        files.plant(path, bytes.copyWithin(PAGE_BYTES, from, from + SECTOR_BYTES));
      });
    }
  }
});
