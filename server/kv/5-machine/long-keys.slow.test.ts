import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import { ShortKeyEngine } from "../1-store/engines/testing/btree.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";
import { decodeCommand } from "../2-commands/command/command-decoder.ts";
import { decodeWideCommand } from "../2-commands/command/wide-command.ts";
import {
  encodeCoordination,
  encodeNested,
  encodeOperation,
  encodePut,
  encodeTransaction,
  isSupportedCommand,
  KvStateMachine,
  keyIn,
  type NestedTransaction,
} from "../index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";

const openEngine: OpenStore = (...parts) => new EngineStore(new ShortKeyEngine(), ...parts);
const ALL = { start: "", end: undefined, limit: 2_000 } as const;

function logAt(level: number, openStore?: OpenStore): LogWriter {
  const log = new LogWriter(new KvStateMachine(openStore === undefined ? {} : { openStore }));
  log.raiseLevel(level);
  return log;
}

function longKey(n: number, length = 16_384): string {
  return String(n).padStart(length, "k");
}

function put(key: string, ttlMs?: number): Buffer {
  const expiry =
    ttlMs === undefined ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  const rest = { type: "text", condition: { kind: "none" }, wantPrevious: false } as const;
  return encodeOperation({ kind: "put", key, value: "v", expiry, ...rest }, {});
}

test("a long key keeps its format, and has the flag of feature level 8", () => {
  const command = encodeOperation({ kind: "get", key: keyIn(3, "k".repeat(1_025)) }, {});
  assert.equal(command.toString("hex"), `0341400400ff1f0104${"6b".repeat(1_025)}`);
  assert.equal(isSupportedCommand(command, 7), false);
  assert.equal(isSupportedCommand(command, 8), true);
  command[1] = 1;
  assert.equal(decodeCommand(command).kind, "malformed");
});

test("the log takes keys of 1,024 bytes below level 8, and of 16 KiB from then on", () => {
  const kindsAt = (level: number): readonly string[] =>
    [1_024, 1_025, 16_384, 16_385].map((length) => {
      const command = encodePut({ key: longKey(1, length), value: "v", type: "text" });
      return logAt(level).apply(command).kind;
    });
  assert.deepEqual(kindsAt(7), ["put", "malformed", "malformed", "malformed"]);
  assert.deepEqual(kindsAt(8), ["put", "put", "put", "malformed"]);
});

test("the name of a lock stays short", () => {
  const command = encodeCoordination({ kind: "lock-release", name: longKey(1, 1_025), token: 1 });
  assert.equal(logAt(8).apply(command).kind, "malformed");
});

test("long keys expire in portions, in the same order on every engine and after a snapshot", () => {
  const memory = logAt(8);
  const lengths = [9, 1_100, 2_048, 2_049, 16_384];
  const puts = Array.from({ length: 300 }, (_, n) => put(longKey(n, lengths[n % 5]), 50));
  memory.applyTogether(puts);
  const engine = new LogWriter(
    new KvStateMachine({ openStore: openEngine }),
    memory.time,
    memory.index,
  );
  restoreFrom(engine.machine, captureChunks(memory.machine));
  let entries = 0;
  for (; memory.machine.reader.keyCount > 0; entries += 1) {
    for (const log of [memory, engine]) {
      log.wait(50);
      log.tick();
    }
    assert.deepEqual(engine.machine.capture().summary, memory.machine.capture().summary);
  }
  // Each five keys weigh 1 + 2 + 2 + 3 + 16, and an entry removes a weight of 500.
  assert.equal(entries, 3);
});

test("the limits on ranges count the bytes of long keys", () => {
  const log = logAt(8);
  for (let n = 0; n < 400; n += 1) log.apply(put(longKey(n)));
  const read = log.apply(encodeOperation({ kind: "range", ...ALL }, {}));
  assert.ok(read.kind === "range" && read.isMore && read.items.length < 300);
  const deletion = { kind: "delete-range", ...ALL } as const;
  const whole = log.apply(
    encodeTransaction({ compares: [], whenMet: [deletion], otherwise: [] }, {}),
  );
  assert.deepEqual(whole, { kind: "refused", reason: "too-many-keys", at: 0 });
  const part = log.apply(encodeOperation(deletion, {}));
  assert.ok(part.kind === "deleted" && part.isMore === true);
  assert.equal(part.deleted, 125);
});

test("an etcd transaction counts a long key once for each KiB", () => {
  const log = logAt(8);
  for (let n = 0; n < 400; n += 1) log.apply(put(longKey(n)));
  const keys = { start: "", end: undefined };
  const { reader } = log.machine;
  const spent = (transaction: Partial<NestedTransaction<string>>): string => {
    const command = encodeNested({ compares: [], whenMet: [], otherwise: [], ...transaction });
    const decoded = decodeWideCommand(command);
    assert.ok(decoded?.kind === "nested");
    return reader.evaluateNested(decoded.transaction).kind;
  };
  const count = { kind: "read", keys, revision: 0, limit: 0, wants: "count" } as const;
  assert.equal(spent({ whenMet: [count] }), "refused");
  const compare = { keys, target: "version", operator: ">", operand: 0 } as const;
  assert.equal(spent({ compares: [compare] }), "refused");
});

test("a condition on a range counts a long key once for each KiB, on every engine", () => {
  for (const log of [logAt(8), logAt(8, openEngine)]) {
    for (let n = 0; n < 130; n += 1) log.apply(put(longKey(n)));
    const { revision } = log.machine.reader;
    const compares = [{ kind: "unchanged-since", start: "", end: undefined, revision } as const];
    const result = log.apply(encodeTransaction({ compares, whenMet: [], otherwise: [] }, {}));
    assert.deepEqual(result, { kind: "refused", reason: "too-many-keys", at: 0 });
  }
});

test("the long keys that a short script may read fit into one entry as conditions", () => {
  const log = logAt(8);
  const draft = log.machine.reader.draft(log.time, 0, log.time);
  for (let n = 0; n < 1_000 && !draft.isFull; n += 1) draft.get(longKey(n));
  assert.equal(draft.meter.stop, "long");
  assert.ok((draft.effects()?.command.length ?? 0) < 1024 * 1024);
});

test("a short script cannot scan as many long keys as short ones", () => {
  const log = logAt(8);
  for (let n = 0; n < 130; n += 1) log.apply(put(longKey(n)));
  const draft = log.machine.reader.draft(log.time, 0, log.time);
  draft.withCollections.list({ ...ALL, bytesMax: Number.MAX_SAFE_INTEGER, keysOnly: true });
  assert.equal(draft.meter.stop, "long");
});
