import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/skip-list.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import {
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
} from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { QUOTAS, quotaToValue } from "./quota-record.ts";
import { isWarned } from "./usage.ts";

const OVER: KvResult = { kind: "refused", reason: "over-quota", at: 0 };
const NO_CONDITION = { condition: { kind: "none" }, wantPrevious: false } as const;

function quota(
  prefix: string,
  bytesMax: number,
  keysMax: number,
  { keysWarn = 0, ttlMs = 0 } = {},
): Buffer {
  const value = quotaToValue({ bytesMax, keysMax, keysWarn });
  return encodeSystemWrite({ compares: [], changes: [{ name: QUOTAS + prefix, value, ttlMs }] });
}

function put(key: string, length: number, ttlMs = 0): Operation<Bytes> {
  const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  return { kind: "put", key, value: "v".repeat(length), type: "text", expiry, ...NO_CONDITION };
}

function remove(key: string): Operation<Bytes> {
  return { kind: "delete", key, ...NO_CONDITION };
}

function start(machine = new KvStateMachine()) {
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  return {
    machine,
    log,
    run: (operation: Operation<Bytes>) => log.apply(encodeOperation(operation, {})),
  };
}

test("a write that grows beyond a quota is refused, and a write that frees space is not", () => {
  const { machine, log, run } = start();
  run(put("shop/a", 100));
  log.apply(quota("shop/", 1_000, 3));
  assert.deepEqual(machine.reader.quotas, [
    {
      prefix: "shop/",
      bytesMax: 1_000,
      keysMax: 3,
      bytesWarn: 0,
      keysWarn: 0,
      evict: undefined,
      bytes: 256 + 6 + 100,
      keys: 1,
      protectedBytes: 0,
      protectedKeys: 0,
    },
  ]);
  assert.deepEqual(run(put("shop/b", 700)), OVER);
  assert.equal(run(put("other", 700)).kind, "put");
  run(put("shop/b", 100));
  assert.equal(run(put("shop/b", 10)).kind, "put", "shorter than it was");
  assert.deepEqual(run({ kind: "append", key: "shop/b", value: "x".repeat(400) }), OVER);
  run(put("shop/c", 0));
  assert.deepEqual(run(put("shop/d", 0)), OVER, "the fourth key");
  assert.deepEqual(run({ kind: "rename", key: "other", to: "shop/d", isReplacing: true }), OVER);
  assert.equal(run(remove("shop/a")).kind, "deleted");
  assert.equal(run(put("shop/d", 0)).kind, "put");
});

test("a quota that only warns refuses nothing, and reports when it is exceeded", () => {
  const { machine, log, run } = start();
  log.apply(quota("a", 0, 0, { keysWarn: 1 }));
  const isBeyond = () => machine.reader.quotas.map(isWarned);
  run(put("a1", 1));
  assert.deepEqual(isBeyond(), [false]);
  assert.equal(run(put("a2", 1)).kind, "put");
  assert.deepEqual(isBeyond(), [true]);
  run(remove("a1"));
  assert.deepEqual(isBeyond(), [false]);
});

test("a quota refuses a transaction as a whole, and each step of a run separately", () => {
  const { machine, log } = start();
  log.apply(quota("", 0, 2));
  const both = { compares: [], whenMet: [put("a", 1), put("b", 1), put("c", 1)], otherwise: [] };
  assert.deepEqual(log.apply(encodeTransaction(both, {})), OVER);
  assert.equal(machine.reader.keyCount, 0);
  const swap = { compares: [], whenMet: [put("a", 1), put("b", 1)], otherwise: [] };
  log.apply(encodeTransaction(swap, {}));
  const moved = { compares: [], whenMet: [remove("a"), put("c", 1)], otherwise: [] };
  assert.equal(log.apply(encodeTransaction(moved, {})).kind, "transaction");
  const steps = [put("d", 1), remove("b"), put("d", 1)];
  const done = log.apply(
    encodeRun(
      steps.map((operation) => ({ kind: "operation", operation }) as const),
      {},
    ),
  );
  assert.ok(done.kind === "run");
  assert.deepEqual(
    done.results.map(({ kind }) => kind),
    ["refused", "deleted", "put"],
  );
});

test("raising or removing a quota takes effect at once, and expiry frees space", () => {
  const { log, run } = start();
  log.apply(quota("a", 0, 1));
  run(put("a1", 1, 500));
  assert.deepEqual(run(put("a2", 1)), OVER);
  log.apply(quota("a", 0, 2));
  assert.equal(run(put("a2", 1)).kind, "put");
  assert.deepEqual(run(put("a3", 1)), OVER);
  log.wait(500);
  assert.equal(run(put("a3", 1)).kind, "put");
  assert.deepEqual(run(put("a4", 1)), OVER);
  const off = { name: `${QUOTAS}a`, value: undefined, ttlMs: 0 };
  log.apply(encodeSystemWrite({ compares: [], changes: [off] }));
  assert.equal(run(put("a4", 1)).kind, "put");
});

test("a quota that has expired refuses nothing, with a restart or without", () => {
  const { machine, log, run } = start();
  run(put("a1", 1));
  log.apply(quota("a", 0, 1, { ttlMs: 500 }));
  assert.deepEqual(run(put("a2", 1)), OVER);
  log.wait(500);
  assert.equal(run(put("a2", 1)).kind, "put");
  assert.deepEqual(machine.reader.quotas, []);
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual(restored.reader.quotas, []);
});

test("the usage of a quota matches the stored records, on every store and after a restore", () => {
  const stores = [
    openMemoryStore,
    (...parts: Parameters<typeof openMemoryStore>) =>
      new EngineStore(new SkipListEngine(), ...parts),
  ];
  for (const store of stores) {
    const random = new SeededRandom(7);
    const { machine, log, run } = start(new KvStateMachine({ openStore: store }));
    for (let n = 0; n < 300; n += 1) {
      if (n === 50) for (const prefix of ["", "k1", "k"]) log.apply(quota(prefix, 9_000, 40));
      const key = `k${random.below(60)}`;
      log.wait(10);
      if (random.below(4) === 0) run(remove(key));
      else run(put(key, random.below(200), random.below(3) * 200));
    }
    const restored = new KvStateMachine();
    restoreFrom(restored, captureChunks(machine));
    const fresh = start();
    const { items } = machine.reader.list({ start: "", end: undefined, limit: 100, bytesMax: 1e9 });
    for (const { key, record } of items) fresh.run(put(key, record.value.length));
    for (const prefix of ["", "k1", "k"]) fresh.log.apply(quota(prefix, 9_000, 40));
    assert.deepEqual(machine.reader.quotas, fresh.machine.reader.quotas);
    assert.deepEqual(restored.reader.quotas, machine.reader.quotas);
    assert.ok(machine.reader.quotas.every(({ keys, bytes }) => keys <= 40 && bytes <= 9_000));
    assert.ok(machine.reader.keyCount > 10);
  }
});
