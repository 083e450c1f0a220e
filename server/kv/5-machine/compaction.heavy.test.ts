import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { StateGivenUpError } from "../../../storage/index.ts";
import { rangeOf } from "../1-store/bytes/byte-range.ts";
import { encodeDelete, encodePut } from "../2-commands/command/command.ts";
import type { Operation } from "../2-commands/command/operation.ts";
import {
  encodeCompactBefore,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
} from "../2-commands/command/wide-command.ts";
import { HISTORY_MS } from "../3-execution/system/system-space.ts";
import type { PinnedReader } from "../4-read-only/reader/reader.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";
import type { HistoryLimits } from "./history-window.ts";
import { KvStateMachine } from "./kv-state-machine.ts";
import { inOnePart } from "./staging.ts";

const MIB = 2 ** 20;
const EVERYTHING = { start: "", end: undefined, limit: 1_000, bytesMax: MIB } as const;

function start(limits: Partial<HistoryLimits>) {
  const endless = { bytesMax: MIB, revisionsMax: 1e9 };
  const history = { ageMsMax: 60_000, ...endless, endless, ...limits };
  const machine = new KvStateMachine({ history });
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  /** Does the work of a leader's tick. Returns whether the leader proposed a command. */
  const lead = (): boolean => {
    const [command] = machine.wanted(log.time);
    if (command !== undefined) log.apply(command);
    machine.tidy();
    return command !== undefined;
  };
  const put = (key: string, length: number): void => {
    log.apply(encodePut({ key, value: Buffer.alloc(length, "v"), type: "text" }));
  };
  return { machine, log, lead, put };
}

test("history older than the window is compacted, and an idle leader then stops proposing", () => {
  const { machine, log, lead, put } = start({ ageMsMax: 60_000 });
  for (let second = 0; second < 100; second += 1) {
    put("a", 10);
    log.wait(1_000);
    lead();
  }
  const oldest = machine.reader.compactedRevision;
  assert.ok(oldest >= 36 && oldest <= 42, `${oldest} of 100, one a second`);
  assert.equal(machine.reader.at(oldest - 1), "compacted");
  assert.equal(typeof machine.reader.at(oldest), "object");
  let proposals = 0;
  for (let second = 0; second < 200; second += 1) {
    log.wait(1_000);
    if (lead()) proposals += 1;
  }
  assert.equal(machine.reader.compactedRevision, machine.revision);
  assert.ok(proposals <= 31, `${proposals} entries of an idle cluster`);
});

test("history stays within its memory limit, with values of any length", () => {
  for (const length of [20, 5_000, 200_000]) {
    const { machine, lead, put } = start({ bytesMax: 4 * MIB });
    let most = 0;
    for (let written = 0; written < 60 * MIB; written += length + 100) {
      put(`key ${written % 7}`, length);
      // There is a tick after a few megabytes at the latest.
      if (written % MIB < length + 100) lead();
      most = Math.max(most, machine.memoryBytes);
    }
    assert.ok(machine.reader.compactedRevision < machine.revision, "some of it is kept");
    assert.ok(most < 16 * MIB, `${most} bytes with values of ${length}`);
  }
});

test("versions that transactions overwrite are removed as fast as new ones are written", () => {
  const { machine, log, lead } = start({ bytesMax: 2 * MIB });
  const whenMet: Operation[] = Array.from({ length: 500 }, (_, at) => {
    const key = rangeOf(`key ${at}`);
    const value = rangeOf("v".repeat(100));
    const plain = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;
    return { kind: "put", key, value, type: "text", ...plain, wantPrevious: false };
  });
  const command = encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
  let most = 0;
  for (let run = 0; run < 300; run += 1) {
    log.apply(command);
    if (run % 10 === 0) lead();
    most = Math.max(most, machine.memoryBytes);
  }
  assert.ok(most < 12 * MIB, `${most} bytes, of which 2 MiB may be history`);
});

test("history stays within its limit on revisions, however small the values are", () => {
  const { machine, lead, put } = start({ revisionsMax: 1_000, bytesMax: 100 * MIB });
  for (let n = 1; n <= 5_000; n += 1) {
    put(`key ${n % 7}`, 1);
    if (n % 10 > 0) continue;
    lead();
    const kept = machine.revision - machine.reader.compactedRevision;
    assert.ok(kept <= 1_000 && kept >= Math.min(n, 875), `${kept} after ${n}`);
  }
});

test("compacted versions are freed even without further writes", () => {
  const { machine, log, lead, put } = start({ ageMsMax: 1_000, bytesMax: 100 * MIB });
  for (let n = 0; n < 10_000; n += 1) put("a", 1_000);
  assert.ok(machine.memoryBytes > 10 * MIB);
  for (let tick = 0; tick < 100; tick += 1) {
    log.wait(50);
    lead();
  }
  assert.ok(machine.memoryBytes < 2 * MIB, `${machine.memoryBytes} bytes`);
});

test("a backup that takes too long is aborted, and its memory is freed", () => {
  const { machine, lead, put } = start({ bytesMax: MIB });
  for (let n = 0; n < 1_000; n += 1) put(`key ${n}`, 1_000);
  const capture = machine.reader.capture();
  const chunks = capture.chunks();
  assert.equal(chunks.next().done, false);
  // A client may be so slow that not even the first piece has been requested.
  const unread = machine.reader.capture();
  let most = 0;
  for (let n = 0; n < 30_000; n += 1) {
    put(`key ${n % 1_000}`, 1_000);
    if (n % 100 === 0) lead();
    most = Math.max(most, machine.memoryBytes);
  }
  assert.throws(() => chunks.next(), StateGivenUpError);
  assert.throws(() => unread.chunks().next(), StateGivenUpError);
  assert.ok(most > 4 * MIB && most < 12 * MIB, `${most} bytes`);
  capture.release();
  assert.ok(captureChunks(machine).length > 4, "the next one begins anew");
});

test("a snapshot skips newer keys in short steps", () => {
  const { machine, put } = start({});
  for (let n = 0; n < 10_000; n += 1) put(`key ${n}`, 1);
  const pieces = [...machine.capture().chunks()];
  const empty = pieces.filter(({ length }) => length === 0).length;
  assert.equal(empty, 99 + 93, "steps of 100 keys, and of 100 changes that fill no chunk");
});

/** Tests followers that apply the same log, while the readers of each hold different revisions. */
test("replicas stay equal, whichever revisions their readers pin and whenever they restart", () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new SeededRandom(seed);
    const leader = start({ ageMsMax: 200, bytesMax: MIB / 4 });
    const replicas = [1, 2, 3].map(() => {
      const machine = new KvStateMachine();
      return { machine, log: new LogWriter(machine), pins: [] as PinnedReader[] };
    });
    for (const { log } of replicas) log.raiseLevel(3);
    for (let step = 0; step < 3_000; step += 1) {
      const key = `key ${random.below(40)}`;
      const value = Buffer.alloc(random.below(300), step);
      const isWrite = random.below(4) > 0;
      const write = isWrite ? encodePut({ key, value, type: "binary" }) : encodeDelete({ key });
      const [command = write] = leader.machine.wanted(leader.log.time);
      const waitMs = random.below(3);
      leader.log.wait(waitMs);
      leader.log.apply(command);
      leader.machine.tidy();
      for (const replica of replicas) {
        replica.log.wait(waitMs);
        replica.log.apply(command);
        look(replica, random);
      }
      if (step % 500 > 0) continue;
      for (const replica of replicas) {
        assert.deepEqual({ ...replica.machine.hash }, { ...leader.machine.hash });
        if (random.below(2) === 0) restart(replica);
      }
    }
    const state = Buffer.concat(captureChunks(leader.machine));
    for (const { machine } of replicas) {
      assert.deepEqual(Buffer.concat(captureChunks(machine)), state);
    }
  }
});

interface Replica {
  readonly machine: KvStateMachine;
  readonly pins: PinnedReader[];
}

function look({ machine, pins }: Replica, random: SeededRandom): void {
  machine.tidy();
  const dice = random.below(40);
  const { compactedRevision, revision } = machine.reader;
  if (dice === 0 && pins.length < 4) {
    const past = machine.reader.at(
      compactedRevision + random.below(revision - compactedRevision + 1),
    );
    assert.ok(typeof past === "object");
    pins.push(past.pin());
  } else if (dice === 1) {
    const pinned = pins.shift();
    pinned?.list(EVERYTHING);
    pinned?.release();
  }
}

function restart({ machine, pins }: Replica): void {
  for (const pinned of pins.splice(0)) pinned.release();
  restoreFrom(machine, captureChunks(machine));
}

test("a client compacts to a revision whose changes it can still watch", () => {
  const { machine, log, put } = start({});
  log.raiseLevel(4);
  const compact = (revision: number): string => {
    const result = log.apply(encodeCompactBefore(revision));
    return result.kind === "refused" ? result.reason : result.kind;
  };
  for (let write = 1; write <= 9; write += 1) put("a", write);
  assert.equal(compact(10), "future-revision");
  assert.equal(compact(5), "transaction");
  assert.equal(machine.revision, 9);
  assert.equal(machine.reader.keptFrom, 5);
  const seen: number[] = [];
  machine.reader.changesAfter(
    machine.reader.keptFrom - 1,
    ({ revision }) => seen.push(revision) > 0,
  );
  assert.deepEqual(seen, [5, 6, 7, 8, 9]);
  for (const revision of [5, 4, 1]) assert.equal(compact(revision), "compacted");
  assert.equal(compact(9), "transaction");
});

test("without a maximum age, history is only compacted at a higher size limit", () => {
  const endless = { bytesMax: 4 * MIB, revisionsMax: 1e9 };
  const { machine, log, lead, put } = start({ endless });
  const value = `${Number.POSITIVE_INFINITY}`;
  const changes = [{ name: HISTORY_MS, value, ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  const write = (bytes: number): void => {
    for (let written = 0; written < bytes; written += 10_000) put("a", 10_000);
  };
  write(3.5 * MIB);
  log.wait(1e9);
  assert.ok(!lead());
  assert.equal(machine.reader.compactedRevision, 0);
  const { historyFullness } = machine.reader;
  assert.ok(historyFullness > 0.8 && historyFullness < 1, `${historyFullness}`);
  write(MIB);
  assert.equal(machine.reader.historyFullness, 1);
  assert.ok(lead());
  assert.ok(machine.reader.compactedRevision > 0);
  assert.ok(machine.reader.historyFullness < 1);
});

const LARGE_WRITES: Readonly<Record<string, (key: string) => Operation<string>>> = {
  values: (key) => ({
    kind: "put",
    key,
    value: "v",
    type: "text",
    wantPrevious: false,
    expiry: { kind: "none" },
    condition: { kind: "none" },
  }),
  collections: (key) => ({ kind: "push", key, end: "last", values: [""], onlyExisting: false }),
};

for (const [what, operationOf] of Object.entries(LARGE_WRITES)) {
  test(`Large commands on ${what} remove old versions as fast as they write new ones`, () => {
    const { machine, log, lead } = start({ bytesMax: MIB / 4 });
    log.raiseLevel(6);
    const steps = Array.from(
      { length: 3_000 },
      (_, at) => ({ kind: "operation", operation: operationOf(`${at}`.padEnd(300)) }) as const,
    );
    const command = inOnePart(encodeRun([{ kind: "block", compares: [], steps }], {}));
    for (let round = 0; round < 15; round += 1) {
      log.apply(command);
      lead();
    }
    assert.equal(machine.revision, 15);
    assert.ok(machine.memoryBytes < 9 * MIB, `${machine.memoryBytes} bytes`);
  });
}
