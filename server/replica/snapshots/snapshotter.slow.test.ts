import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Configuration,
  DEFAULT_RAFT_CONFIG,
  type Entry,
  encodeCommands,
  RaftNode,
  SeededRandom,
  type SnapshotMetadata,
} from "../../../raft/index.ts";
import {
  entryChecksum,
  openStorage,
  type ReceivedSnapshot,
  StateGivenUpError,
} from "../../../storage/index.ts";
import { donateSnapshot } from "../../../storage/testing/donor.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { SimulatedFileSystem } from "../../../storage/testing/simulated-file-system.ts";
import type { ReplicatedMachine } from "../options.ts";
import { commandsWithin } from "./snapshot-due.ts";
import { Snapshotter } from "./snapshotter.ts";

const CLUSTER = "cluster-1";
const DONATED_INDEX = 40;
const MIB = 1024 * 1024;
const ENTRY: Entry = {
  type: "command",
  group: 0,
  term: 1,
  index: 1,
  time: 0,
  data: new Uint8Array(8),
  encoded: new Uint8Array(100_000),
};

const machine: ReplicatedMachine<string> = {
  revision: 0,
  hash: { version: 1, value: "" },
  featureLevel: 0,
  apply: () => {},
  nextDeadline: () => undefined,
  capture: () => ({
    summary: new Uint8Array(),
    chunks: () => [][Symbol.iterator](),
    release: () => {},
  }),
  beginRestore: () => ({ chunk: () => {}, end: () => {} }),
};

function openOn(fileSystem: SimulatedFileSystem, kept?: SnapshotMetadata) {
  return openStorage({
    directory: "/data",
    fileSystem,
    clock: new ManualClock(),
    clusterId: CLUSTER,
    nodeId: 1,
    mintIncarnation: () => 7,
    onFailure: (error) => assert.fail(error),
    findKept: () => kept,
  });
}

function setUp(
  everyEntries = 1,
  fileSystem = new SimulatedFileSystem(),
  stateBytes = 0,
  kept?: SnapshotMetadata,
) {
  const storage = openOn(fileSystem, kept);
  const initialConfiguration: Configuration = { members: [] };
  const config = { ...DEFAULT_RAFT_CONFIG, id: 1, initialTime: 0, initialConfiguration };
  const node = new RaftNode(config, storage.restored, new SeededRandom(1), 0);
  const policy = {
    everyEntries,
    everyBytes: 1e9,
    everyLargeBytes: 4e9,
    smallSegmentsMax: 32,
    retainedEntries: 100,
    heldBytesMax: 1e9,
    memoryBytesMax: 0,
    replayedBytesMax: 100 * MIB,
  };
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const turns = { asked: 0 };
  const askTurn = () => {
    turns.asked += 1;
  };
  const state = { isGivenUp: false };
  function* chunks(): IterableIterator<Uint8Array> {
    if (state.isGivenUp) throw new StateGivenUpError("a test");
    yield new Uint8Array(stateBytes);
  }
  const capture = () => ({ ...machine.capture(), chunks });
  const time = { ms: 0 };
  const now = () => time.ms;
  const parts = { node, storage, machine: { ...machine, capture }, policy, log, now, askTurn };
  const snapshotter = new Snapshotter({
    ...parts,
    tell: () => {},
    isKept: false,
    electionTimeoutMs: 250,
  });
  return { fileSystem, storage, node, snapshotter, turns, time, state };
}

type SetUp = ReturnType<typeof setUp>;

function isDue(snapshotter: Snapshotter<string>, isCaughtUp: boolean): boolean {
  return snapshotter.reasonNow(isCaughtUp) !== undefined;
}

/** Applies the only entry of a log, and begins a snapshot of it. */
function takeFirst({ node, snapshotter }: SetUp): void {
  const { committedEntries } = node.ready();
  node.applied(1);
  snapshotter.applied(committedEntries);
  snapshotter.take(1, 0, "a test");
}

/** Returns a leader's snapshot that is complete on this disk, but not installed yet. */
function receive({ fileSystem, storage }: SetUp): ReceivedSnapshot {
  const sink = storage.receiveSnapshot();
  const bytes = donateSnapshot(DONATED_INDEX, 1, CLUSTER);
  sink.write(bytes, (error) => assert.equal(error, undefined));
  fileSystem.run();
  const whole: ReceivedSnapshot[] = [];
  sink.finish((error, snapshot) => {
    assert.equal(error, undefined);
    if (snapshot !== undefined) whole.push(snapshot);
  });
  fileSystem.run();
  assert.ok(whole[0] !== undefined);
  return whole[0];
}

test("a snapshot is due when enough was applied", () => {
  const { snapshotter } = setUp();
  assert.equal(isDue(snapshotter, true), false);
  snapshotter.applied([ENTRY]);
  assert.equal(isDue(snapshotter, true), true);
});

test("large writes postpone a snapshot only while the disk is known to have ample room", () => {
  const large = { ...ENTRY, encoded: new Uint8Array(1e6) };
  for (const [freeBytes, isExpected] of [
    [1e12, false],
    [1e10, true],
    [Number.POSITIVE_INFINITY, true],
  ] as const) {
    const { fileSystem, snapshotter } = setUp(1e6);
    fileSystem.freeBytes = (_path, done) => done(freeBytes);
    snapshotter.applied(Array.from({ length: 1_001 }, () => large));
    assert.equal(isDue(snapshotter, true), isExpected);
  }
});

test("Large writes postpone a snapshot although they take long to apply", () => {
  const { fileSystem, snapshotter } = setUp(1e9);
  fileSystem.freeBytes = (_path, done) => done(1e12);
  const large = { ...ENTRY, encoded: new Uint8Array(30 * MIB) };
  for (let left = 40; left > 0; left -= 1) snapshotter.applied([large], 1, commandsWithin(50));
  assert.equal(isDue(snapshotter, true), false);
  for (let left = 90; left > 0; left -= 1) snapshotter.applied([large], 1, commandsWithin(50));
  assert.equal(snapshotter.reasonNow(true), "many bytes");
});

test("A member that is behind postpones its snapshot, and for longer under large writes", (t) => {
  const small = { ...ENTRY, encoded: new Uint8Array(100) };
  for (const [entry, logMib, isExpected] of [
    [small, 19, false],
    [small, 21, true],
    [ENTRY, 99, false],
    [ENTRY, 101, true],
  ] as const) {
    const { storage, snapshotter } = setUp();
    const statistics = { ...storage.statistics, bytesWritten: logMib * MIB };
    t.mock.getter(storage, "statistics", () => statistics);
    snapshotter.applied([entry]);
    assert.equal(isDue(snapshotter, true), true, "unless it is behind");
    t.mock.getter(snapshotter.compactor, "extraBytes", () => 10 * MIB);
    t.mock.method(snapshotter.compactor.needs, "isBehind", () => true);
    assert.equal(isDue(snapshotter, true), isExpected, `${logMib} MiB of log`);
  }
});

test("long commands wait while they take more than half of the time of a snapshot", () => {
  const parts = setUp(1, writtenLog(1));
  const { fileSystem, snapshotter, time } = parts;
  const waitsAfter = (longMs: number, restMs: number): boolean => {
    snapshotter.applied([ENTRY], 1, commandsWithin(longMs));
    time.ms += longMs + restMs;
    let isStarted = false;
    snapshotter.pace.startAll();
    snapshotter.pace.admit({ entries: [ENTRY], mustSyncHardState: false }, () => {
      isStarted = true;
    });
    return !isStarted;
  };
  takeFirst(parts);
  const waits = [150, 150, 150, 1_500, 150].map((restMs) => waitsAfter(1_000, restMs));
  assert.deepEqual(waits, [false, false, true, true, true]);
  assert.equal(waitsAfter(0, 2_000), false);
  fileSystem.run();
  assert.equal(waitsAfter(10_000, 0), false, "the snapshot is saved");
});

test("writes that share a command count like separate ones", () => {
  const { snapshotter } = setUp(1_000);
  assert.equal(snapshotter.applied([ENTRY], 999), 1);
  assert.equal(isDue(snapshotter, true), false);
  snapshotter.applied([ENTRY], 1);
  assert.equal(isDue(snapshotter, true), true);
});

test("entries are due at twice the snapshot before", () => {
  const parts = setUp(2, writtenLog(1), 4_000_000);
  const { fileSystem, storage, snapshotter } = parts;
  takeFirst(parts);
  fileSystem.run();
  const { snapshotBytes } = storage.statistics;
  assert.ok(snapshotBytes > 4_000_000, "it outweighs the segments by far");
  const entryOf = (length: number): Entry => ({ ...ENTRY, encoded: new Uint8Array(length) });
  snapshotter.applied([entryOf(snapshotBytes), entryOf(snapshotBytes - 1)]);
  assert.equal(isDue(snapshotter, true), false);
  snapshotter.applied([entryOf(1)]);
  assert.equal(isDue(snapshotter, true), true);
});

/** Returns a disk with a log of `count` committed entries, each in its own segment. */
function writtenLog(count: number): SimulatedFileSystem {
  const fileSystem = new SimulatedFileSystem();
  for (let index = 1; index <= count; index += 1) {
    const storage = openOn(fileSystem);
    const entry: Entry = { type: "noop", group: 0, term: 1, index, time: 0 };
    const hardState = { term: 1, vote: 0, commitIndex: index };
    storage.persist({ hardState, mustSyncHardState: true, entries: [entry] }, () => {});
    fileSystem.run();
    storage.close(() => {});
    fileSystem.run();
  }
  return fileSystem;
}

test("what becomes due while a snapshot is saved is looked at when it is saved", () => {
  const parts = setUp(1, writtenLog(1));
  const { fileSystem, snapshotter, turns } = parts;
  takeFirst(parts);
  snapshotter.applied([ENTRY]);
  assert.deepEqual([isDue(snapshotter, true), turns.asked], [false, 0], "one at a time");
  fileSystem.run();
  assert.deepEqual([isDue(snapshotter, true), turns.asked], [true, 1]);
});

test("a snapshot that could not be saved is tried again soon, without any new entry", () => {
  const parts = setUp(1, writtenLog(1));
  const { fileSystem, snapshotter, state, time, storage } = parts;
  state.isGivenUp = true;
  takeFirst(parts);
  fileSystem.run();
  assert.equal(storage.snapshot, undefined);
  assert.equal(isDue(snapshotter, true), false, "whatever was wrong gets a moment to pass");
  time.ms += 2_000;
  assert.equal(isDue(snapshotter, true), true);
});

test("a snapshot that the disk has no room for is tried less and less often", () => {
  const parts = setUp(1, writtenLog(1), 100_000);
  const { fileSystem, snapshotter, time, storage } = parts;
  fileSystem.limitRoom(50_000);
  takeFirst(parts);
  fileSystem.run();
  const pauses: number[] = [];
  while (pauses.length < 8) {
    const begin = time.ms;
    while (!isDue(snapshotter, true)) time.ms += 1_000;
    pauses.push((time.ms - begin) / 1_000);
    snapshotter.take(1, 0, "a test");
    fileSystem.run();
  }
  assert.deepEqual(pauses, [2, 4, 8, 16, 32, 64, 64, 64]);
  fileSystem.limitRoom(1e9);
  time.ms += 64_000;
  snapshotter.take(1, 0, "a test");
  fileSystem.run();
  assert.equal(storage.snapshot?.metadata.index, 1);
});

test("small batches count by what they take on the disk", () => {
  const parts = setUp(1, writtenLog(1), 1_000_000);
  const { fileSystem, storage } = parts;
  takeFirst(parts);
  fileSystem.run();
  const before = storage.statistics.bytesWritten;
  growUntilDue(parts);
  const { snapshotBytes, bytesWritten } = storage.statistics;
  const written = bytesWritten - before;
  assert.ok(written >= 4 * snapshotBytes && written < 4 * snapshotBytes + 10_000, `${written}`);
});

/** Adds entries, each in a separate flush, until a snapshot is due. */
function growUntilDue({ fileSystem, storage, snapshotter }: SetUp): void {
  for (let index = 2; !isDue(snapshotter, true); index += 1) {
    assert.ok(index < 3_000, "a snapshot is due in time");
    const entry: Entry = { type: "noop", group: 0, term: 1, index, time: 0 };
    const batch = { hardState: undefined, mustSyncHardState: false, entries: [entry] };
    storage.persist(batch, () => snapshotter.applied([entry]));
    fileSystem.run();
  }
}

test("a log of many pages is due before its entries are many", () => {
  const parts = setUp(5_000, writtenLog(1));
  const { fileSystem, storage } = parts;
  takeFirst(parts);
  fileSystem.run();
  const before = storage.statistics.bytesWritten;
  growUntilDue(parts);
  const written = storage.statistics.bytesWritten - before;
  assert.ok(written >= 8 * MIB && written < 8 * MIB + 10_000, `${written} bytes`);
});

test("who wants no snapshots for so many entries wants none for their pages", () => {
  const { node, snapshotter } = setUp(1_000_000, writtenLog(9));
  snapshotter.applied(node.ready().committedEntries);
  assert.equal(isDue(snapshotter, true), false);
});

test("what a start finds in the log counts as written since the last snapshot", () => {
  const { node, snapshotter } = setUp(5_000, writtenLog(9));
  snapshotter.applied(node.ready().committedEntries);
  assert.equal(isDue(snapshotter, true), true, "nine segments of a mebibyte");
});

test("what a kept state has applied since the last snapshot counts after a start", () => {
  const fileSystem = writtenLog(1);
  const [entry] = openOn(fileSystem).restored.entries.slice(-1);
  assert.ok(entry !== undefined);
  const place = { group: 0, index: 1, term: 1, time: 0, entryChecksum: entryChecksum(entry) };
  const kept = { ...place, configuration: { members: [] }, configurationIndex: 0 };
  assert.equal(isDue(setUp(2, fileSystem, 0, kept).snapshotter, true), false);
  const { node, snapshotter } = setUp(1, fileSystem, 0, kept);
  assert.deepEqual(node.ready().committedEntries, [], "nothing is applied anew");
  assert.equal(snapshotter.reasonNow(true), "many entries");
});

test("clients come first: a node that has not caught up takes none", () => {
  const { snapshotter } = setUp();
  snapshotter.applied([ENTRY]);
  assert.deepEqual([isDue(snapshotter, false), isDue(snapshotter, true)], [false, true]);
});

test("a start first replays its log, however long that is", () => {
  const { snapshotter } = setUp();
  const moreThanEveryBytes = new Array<Entry>(10_001).fill(ENTRY);
  snapshotter.applied(moreThanEveryBytes);
  assert.deepEqual([isDue(snapshotter, false), isDue(snapshotter, true)], [false, true]);
});

test("the tail of the log is no longer than what led to the snapshot", () => {
  const { fileSystem, node, snapshotter } = setUp(1, writtenLog(12));
  const { committedEntries } = node.ready();
  const firstIndexes: number[] = [];
  for (const [from, index] of [
    [0, 8],
    [8, 12],
  ] as const) {
    snapshotter.applied(committedEntries.slice(from, index));
    node.applied(index);
    snapshotter.take(index, 0, "a test");
    fileSystem.run();
    firstIndexes.push(node.status().firstIndex);
  }
  assert.deepEqual(firstIndexes, [1, 9]);
});

test("a long log is not replayed at a start, but snapshots leave most of the time to others", () => {
  const parts = setUp(5_000, writtenLog(1), 15_000_000);
  const { fileSystem, snapshotter, time } = parts;
  const data = encodeCommands(new Array<Uint8Array>(1_000).fill(new Uint8Array(1)), 0);
  const long = new Array<Entry>(300).fill({ ...ENTRY, data, encoded: new Uint8Array(10) });
  takeFirst(parts);
  time.ms = 1_000;
  fileSystem.run();
  snapshotter.applied(long);
  assert.equal(snapshotter.reasonNow(true), undefined, "the last one took a second");
  time.ms = 10_000;
  assert.equal(snapshotter.reasonNow(true), "a long replay");
});

test("a log in many small pieces goes behind a snapshot, tail and all", () => {
  const fileSystem = writtenLog(40);
  const { storage, node, snapshotter } = setUp(1000, fileSystem);
  assert.ok(storage.statistics.segments > 32);
  const { committedEntries } = node.ready();
  assert.equal(committedEntries.length, 40);
  node.applied(40);
  assert.equal(isDue(snapshotter, true), false, "nothing was applied yet");
  snapshotter.applied(committedEntries);
  assert.equal(isDue(snapshotter, false), true, "also when it never catches up");
  snapshotter.take(40, 0, "a test");
  fileSystem.run();
  assert.equal(storage.snapshot?.metadata.index, 40);
  assert.equal(storage.statistics.segments, 1);
});

test("a log in many small pieces stays due until a snapshot of it was saved", () => {
  const parts = setUp(1000, writtenLog(40));
  const { fileSystem, node, snapshotter, state, time, storage } = parts;
  snapshotter.applied(node.ready().committedEntries);
  node.applied(40);
  state.isGivenUp = true;
  snapshotter.take(40, 0, "a test");
  fileSystem.run();
  time.ms += 2_000;
  assert.equal(snapshotter.reasonNow(true), "a log in many small segments");
  state.isGivenUp = false;
  snapshotter.take(40, 0, "a test");
  fileSystem.run();
  snapshotter.applied([ENTRY]);
  assert.deepEqual([storage.statistics.segments, isDue(snapshotter, true)], [1, false]);
});

test("none is due while the leader's is being installed: the log it would name is gone", () => {
  const parts = setUp();
  const { fileSystem, snapshotter } = parts;
  snapshotter.received(receive(parts));
  snapshotter.applied([ENTRY]);
  const received = snapshotter.claim(DONATED_INDEX);
  assert.equal(isDue(snapshotter, true), false, "accepted by the core");
  let isInstalled = false;
  snapshotter.install(received, () => {
    isInstalled = true;
  });
  assert.equal(isDue(snapshotter, true), false, "on its way to the disk");
  fileSystem.run();
  assert.ok(isInstalled);
  assert.equal(isDue(snapshotter, true), false, "counts from the installed one");
  snapshotter.applied([ENTRY]);
  assert.equal(isDue(snapshotter, true), true);
});
