import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import type { Bytes } from "../1-store/bytes/byte-range.ts";
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import { BtreeEngine } from "../1-store/engines/testing/btree.ts";
import { rootOf } from "../1-store/pieces/pieced-value.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";
import { encodeCompaction, encodeDropValues } from "../2-commands/command/wide-command.ts";
import { HISTORY_MS } from "../3-execution/system/system-space.ts";
import {
  encodeNested,
  encodeOperation,
  encodePut,
  encodeRun,
  encodeSystemWrite,
  isSupportedCommand,
  type KvRecord,
  KvStateMachine,
  keyIn,
  type Operation,
} from "../index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";
import { outcomeOf } from "../testing/samples.ts";
import { historyLimits } from "./history-window.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const openEngine: OpenStore = (...parts) => new EngineStore(new BtreeEngine(), ...parts);
const ENGINES = { memory: undefined, engine: openEngine };
const HISTORY = { ...historyLimits(0), bytesMax: MIB };

function logAt(level: number, openStore?: OpenStore): LogWriter {
  const log = new LogWriter(new KvStateMachine({ openStore, history: HISTORY }));
  log.raiseLevel(level);
  return log;
}

function restored(log: LogWriter, openStore?: OpenStore): LogWriter {
  const machine = new KvStateMachine({ openStore, history: HISTORY });
  restoreFrom(machine, captureChunks(log.machine));
  return new LogWriter(machine, log.time, log.index);
}

function put(key: string, value: string): Buffer {
  return encodePut({ key, value, type: "binary" });
}

/** Returns one block, as for MULTI. */
function together(...operations: readonly Operation<Bytes>[]): Buffer {
  const steps = operations.map((operation) => ({ kind: "operation", operation }) as const);
  return encodeRun([{ kind: "block", compares: [], steps }], {});
}

function setBit(key: string, offset: number): Operation<Bytes> {
  return { kind: "set-bit", key, offset, bit: 1 };
}

function snapshotOf({ machine }: LogWriter): Buffer {
  return Buffer.concat(captureChunks(machine));
}

function recordAt({ machine }: LogWriter, key: string, revision: number): KvRecord | undefined {
  const past = machine.reader.at(revision);
  return typeof past === "string" ? assert.fail(past) : past.get(key);
}

/** Does what a leader does in a tick. Returns how many commands it proposed. */
function tick(log: LogWriter): number {
  log.machine.tidy();
  const wanted = log.machine.wanted(log.time);
  for (const command of wanted) log.apply(command);
  log.machine.tidy();
  return wanted.length;
}

/** Returns a command for the key, and the value after it. */
function drawWrite(random: SeededRandom, key: string, before = ""): [Buffer, string | undefined] {
  const text = ["é€", "\u{10000}", "a", "bc"][random.below(4)] ?? "";
  const value = Buffer.from(text.repeat(1 + random.below(5))).toString("latin1");
  const offset = random.below(2) === 0 ? 8_160 * random.below(12) : random.below(90_000);
  const edited = before.slice(0, offset).padEnd(offset, "\0") + value;
  const dice = random.below(12);
  if (dice === 0) {
    const condition = { kind: "none" } as const;
    return [together({ kind: "delete", key, condition, wantPrevious: false }), undefined];
  }
  if (dice < 3) {
    const whole = "".padEnd(65_530 + random.below(dice === 1 ? 10 : 20_000), value);
    const rest = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;
    const type = isUtf8(Buffer.from(whole, "latin1")) ? "text" : "binary";
    return [
      together({ kind: "put", key, value: whole, type, wantPrevious: false, ...rest }),
      whole,
    ];
  }
  const append = { kind: "append", key, value } as const;
  if (dice < 6) return [together(append, append), before + value + value];
  const after = edited + before.slice(edited.length);
  const expiry = { kind: "ttl", ttlMs: 1_000 + offset } as const;
  const touch = { kind: "set-expiry", key, expiry, when: "always" } as const;
  return [together({ kind: "set-range", key, offset, value }, ...(dice < 8 ? [touch] : [])), after];
}

test("replicas with any engine agree on edited, dropped and restored values", () => {
  const random = new SeededRandom(1);
  const keys = ["a", "b", keyIn(2, "a")];
  const states = [new Map<string, string | undefined>()];
  let logs = [logAt(7), logAt(7, openEngine), logAt(7), logAt(7, openEngine)];
  let dropped = 0;
  const applyAll = (command: Uint8Array): void => {
    const [first, ...others] = logs.map((log) => log.apply(command));
    // Only as JSON does a shared value equal its string.
    const expected = outcomeOf(() => first);
    for (const other of others)
      assert.equal(
        outcomeOf(() => other),
        expected,
      );
  };
  for (let step = 1; step <= 110; step += 1) {
    if (step === 15) for (const log of logs) log.raiseLevel(8);
    const key = keys[random.below(keys.length)] ?? "";
    const [command, value] = drawWrite(random, key, states.at(-1)?.get(key));
    applyAll(command);
    const [first = assert.fail()] = logs;
    const { revision } = first.machine.reader;
    states[revision] = new Map(states.at(-1)).set(key, value);
    if (step % 30 === 0) applyAll(encodeCompaction(revision - 20));
    if (step % 10 === 0) applyAll(encodeDropValues(revision - random.below(5)));
    const at = Math.max(1, revision - random.below(16));
    for (const log of logs) {
      log.machine.tidy();
      assert.deepEqual(log.machine.hash, first.machine.hash);
      const type = isUtf8(Buffer.from(value ?? "", "latin1")) ? "text" : "binary";
      assert.equal(log.machine.reader.get(key)?.type, value && type);
      const record = recordAt(log, key, at);
      const expected = states[at]?.get(key);
      const { droppedRevision } = log.machine.reader;
      const isReplaced = () => recordAt(log, key, droppedRevision)?.revision !== record?.revision;
      const isDropped = at < droppedRevision && (expected ?? "").length > 64 * KIB && isReplaced();
      assert.ok(record?.value.toString() === (isDropped ? "" : expected), `${key} at ${at}`);
      assert.equal(record?.isDropped === true, isDropped);
      if (isDropped) dropped += 1;
    }
    if (step % 13 !== 0) continue;
    for (const log of logs) assert.ok(snapshotOf(log).equals(snapshotOf(first)), `step ${step}`);
    logs = [...logs.slice(0, 2), restored(first), restored(first, openEngine)];
  }
  assert.ok(dropped > 20, `${dropped} reads met a dropped value`);
});

for (const [name, openStore] of Object.entries(ENGINES)) {
  test(`an edit adds little to the memory and to a snapshot, also after a restart: ${name}`, () => {
    const first = logAt(8, openStore);
    first.apply(put("bits", "\0".repeat(2 * MIB)));
    const { memoryBytes } = first.machine;
    const expiry = { kind: "ttl", ttlMs: 1_000_000 } as const;
    for (let n = 1; n <= 20; n += 1) {
      first.apply(
        together(setBit("bits", n * 800_000), {
          kind: "append",
          key: "bits",
          value: "x",
          onlyLength: true,
        }),
      );
      first.apply(together({ kind: "set-expiry", key: "bits", expiry, when: "always" }));
    }
    for (const log of [first, restored(first, openStore)]) {
      assert.ok(log.machine.memoryBytes - memoryBytes < 20 * 16 * KIB);
      assert.ok(snapshotOf(log).length < 2 * MIB + 20 * 16 * KIB);
      assert.equal(recordAt(log, "bits", 1)?.value.toString(), "\0".repeat(2 * MIB));
    }
  });

  test(`edits within one revision leave one old version: ${name}`, () => {
    const log = logAt(8, openStore);
    log.apply(put("bits", "\0".repeat(100 * KIB)));
    const { memoryBytes } = log.machine;
    log.apply(together(...Array.from({ length: 200 }, (_, n) => setBit("bits", n * 4_000))));
    assert.equal(log.machine.revision, 2);
    const addedBytes = log.machine.memoryBytes - memoryBytes;
    assert.ok(addedBytes > 100 * KIB && addedBytes < 120 * KIB, `${addedBytes} bytes`);
    assert.equal(recordAt(log, "bits", 1)?.value.toString(), "\0".repeat(100 * KIB));
  });

  test(`a large value can be renamed and copied in the revision that edits it: ${name}`, () => {
    const log = logAt(8, openStore);
    const other = keyIn(1, "a");
    log.apply(put("a", "\0".repeat(100 * KIB)));
    log.apply(put(other, "o".repeat(100 * KIB)));
    const copy = { kind: "copy", key: "a", to: other, isReplacing: true } as const;
    log.apply(together(setBit("a", 7), copy, { ...copy, kind: "rename", to: "b" }, setBit("b", 6)));
    log.apply(encodeCompaction(3));
    log.machine.tidy();
    for (const { machine } of [log, restored(log)]) {
      assert.ok(machine.reader.get(other)?.value.toString() === "\x01".padEnd(100 * KIB, "\0"));
      assert.ok(machine.reader.get("b")?.value.toString() === "\x03".padEnd(100 * KIB, "\0"));
    }
  });

  test(`large overwrites drop old large values, and leave the other history: ${name}`, () => {
    const log = logAt(8, openStore);
    log.apply(put("small", "first"));
    log.apply(put("small", "second"));
    for (let n = 0; n < 10; n += 1) {
      log.apply(put("large", `${n}`.repeat(400 * KIB)));
      tick(log);
    }
    assert.equal(log.machine.reader.compactedRevision, 0);
    assert.equal(recordAt(log, "small", 1)?.value, "first");
    assert.equal(recordAt(log, "large", 3)?.isDropped, true);
    assert.equal(recordAt(log, "large", 11)?.value.toString(), "8".repeat(400 * KIB));
    assert.ok(log.machine.memoryBytes < 400 * KIB + 1.2 * MIB);
    assert.ok(snapshotOf(log).length < 400 * KIB + MIB);
    assert.equal(tick(log), 0);
  });

  test(`a snapshot that has begun keeps the values that are dropped meanwhile: ${name}`, () => {
    const log = logAt(8, openStore);
    for (const letter of "abc") log.apply(put("large", letter.repeat(100 * KIB)));
    log.apply(encodeDropValues(2));
    const expected = snapshotOf(log);
    const capture = log.machine.capture();
    log.apply(put("large", "small"));
    log.apply(encodeDropValues(4));
    log.machine.tidy();
    assert.ok(Buffer.concat([...capture.chunks()]).equals(expected));
    const { memoryBytes } = log.machine;
    log.machine.tidy();
    assert.ok(log.machine.memoryBytes < memoryBytes - 200 * KIB);
  });
}

test("a snapshot that has begun misses a later drop at the same revision", () => {
  const first = logAt(8);
  for (const letter of "abc") first.apply(put("large", letter.repeat(70_000)));
  // A restored system space is at the current revision, as after a drop.
  const log = restored(first);
  for (const revision of [2, 3]) {
    const expected = snapshotOf(log);
    const capture = log.machine.capture();
    log.apply(encodeDropValues(revision));
    assert.ok(Buffer.concat([...capture.chunks()]).equals(expected));
  }
});

test("A snapshot compares two versions of a large value in short steps, beside writes", (t) => {
  const history = historyLimits(1024 * MIB);
  const log = new LogWriter(new KvStateMachine({ openStore: openEngine, history }));
  log.raiseLevel(8);
  for (const end of "ab") log.apply(put("large", end.padStart(4 * MIB, "x")));
  const expected = snapshotOf(log);
  const reads = t.mock.method(BtreeEngine.prototype, "get").mock;
  const chunks: Uint8Array[] = [];
  const readCounts: number[] = [];
  for (const chunk of log.machine.capture().chunks()) {
    chunks.push(chunk);
    readCounts.push(reads.callCount());
    log.apply(together(setBit("large", 8 * 8 * KIB * chunks.length)));
    reads.resetCalls();
  }
  const readsMax = Math.max(...readCounts);
  assert.ok(readsMax >= 8 && readsMax < 20, `${readsMax} reads in one step`);
  assert.ok(Buffer.concat(chunks).equals(expected));
});

test("deleted large values stay in the history until their memory is used again", () => {
  const log = logAt(8);
  const keys = ["a", "b", "c", "d"];
  for (const key of keys) log.apply(put(key, key.repeat(MIB)));
  tick(log);
  log.apply(encodeOperation({ kind: "delete-range", start: "", end: undefined, limit: 9 }, {}));
  assert.equal(tick(log), 0);
  assert.equal(recordAt(log, "a", 4)?.value.length, MIB);
  for (const key of keys) log.apply(put(`new ${key}`, key.repeat(MIB)));
  assert.equal(tick(log), 1);
  assert.equal(recordAt(log, "a", 4)?.isDropped, true);
});

test("with history=kept, deleted large values beyond the limit stay for the default age", () => {
  const history = { ...HISTORY, endless: { ...HISTORY.endless, bytesMax: MIB } };
  const log = new LogWriter(new KvStateMachine({ history }));
  log.raiseLevel(8);
  const changes = [{ name: HISTORY_MS, value: "Infinity", ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  for (const key of ["a", "b", "c", "d"]) log.apply(put(key, key.repeat(MIB)));
  const { revision } = log.machine;
  tick(log);
  log.apply(encodeOperation({ kind: "delete-range", start: "", end: undefined, limit: 9 }, {}));
  const proposed = Array.from({ length: 7 }, () => {
    log.wait(60_000);
    return tick(log);
  });
  assert.deepEqual(proposed, [0, 0, 0, 0, 0, 1, 0]);
  assert.equal(recordAt(log, "a", revision)?.isDropped, true);
  assert.equal(log.machine.reader.compactedRevision, 0);
});

test("a read of the past in the log is refused only if it needs a dropped value", () => {
  const log = logAt(8);
  log.apply(put("at limit", "x".repeat(64 * KIB)));
  log.apply(put("large", "x".repeat(64 * KIB + 1)));
  for (const key of ["at limit", "large"]) log.apply(put(key, "new"));
  log.apply(encodeDropValues(4));
  const outcomeOf = (key: string, wants: "records" | "keys"): string => {
    const read = { kind: "read", keys: { key }, revision: 2, limit: 0, wants } as const;
    const result = log.apply(encodeNested({ compares: [], whenMet: [read], otherwise: [] }, {}));
    return result.kind === "refused" ? result.reason : result.kind;
  };
  assert.equal(outcomeOf("at limit", "records"), "nested");
  assert.equal(outcomeOf("large", "keys"), "nested");
  assert.equal(outcomeOf("large", "records"), "compacted");
});

test("an edit is charged its bytes and 1 KiB from level 8 on, and the whole value before", () => {
  const costAt = (level: number, length: number, operation: Operation<Bytes>): number => {
    const log = logAt(level);
    log.apply(put("k", "x".repeat(length)));
    const draft = log.machine.reader.draft(log.time, 0, 0, true);
    draft.do({ kind: "operation", operation });
    return draft.meter.work;
  };
  const range = { kind: "set-range", key: "k", offset: MIB + 640, value: "ab" } as const;
  const touch = {
    kind: "set-expiry",
    key: "k",
    expiry: { kind: "ttl", ttlMs: 9 },
    when: "always",
  } as const;
  assert.deepEqual(
    [
      costAt(7, MIB, setBit("k", 0)),
      costAt(8, 64 * KIB, setBit("k", 0)),
      costAt(8, 64 * KIB + 1, setBit("k", 0)),
      costAt(8, MIB, setBit("k", 0)),
      costAt(8, MIB, { ...range, onlyLength: true }),
      costAt(7, MIB, touch),
      costAt(8, MIB, touch),
    ],
    [32_784, 2_064, 48, 48, 68, 32_780, 44],
  );
});

test("the commands for large values keep their format, and need feature level 8", () => {
  const operations: readonly Operation<Bytes>[] = [
    { kind: "get", key: "k", part: "length" },
    { kind: "get", key: "k", part: { first: 1, last: -2 } },
    { kind: "append", key: "k", value: "v", onlyLength: true },
    { kind: "set-range", key: "k", offset: 3, value: "v", onlyLength: true },
  ];
  const commands = [...operations.map((one) => encodeOperation(one, {})), encodeDropValues(5)];
  assert.deepEqual(
    commands.map((command) => command.toString("hex")),
    [
      "034100040101006b",
      "034100040201006b000000000000f03f00000000000000c0",
      "034100070101006b0100000076",
      "034100090101006b030000000100000076",
      "034c000500000000000000",
    ],
  );
  for (const command of commands) {
    assert.deepEqual(
      [7, 8].map((level) => isSupportedCommand(command, level)),
      [false, true],
    );
    assert.equal(logAt(7).apply(command).kind, "malformed");
  }
});

test("a piece that was damaged in memory is not written to a snapshot", () => {
  const log = logAt(8);
  log.apply(put("large", "x".repeat(100 * KIB)));
  log.machine.reader.changesAfter(0, (change) => {
    const root = change.kind === "put" ? rootOf(change.record.valueBytes) : undefined;
    root?.children[0]?.children[0]?.children[3]?.piece.write("y");
    return true;
  });
  assert.throws(() => snapshotOf(log), /a piece is what was written/u);
});
