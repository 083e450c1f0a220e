import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/skip-list.ts";
import type {
  Keys,
  NestedCompare,
  NestedOperation,
  NestedTransaction,
} from "../../2-commands/command/nested-transaction.ts";
import { encodeCoordination, encodeNested } from "../../2-commands/command/wide-command.ts";
import type { NestedDone, NestedResult } from "../../2-commands/results/nested-result.ts";
import type { KvResult, Refused } from "../../2-commands/results/result.ts";
import { readResult, writeResult } from "../../2-commands/results/result-codec.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { FIXED_LIMITS } from "../limits/limits.ts";

type Operations = readonly NestedOperation<Bytes>[];

const ALL = { start: "", end: undefined } as const;

function start(machine = new KvStateMachine()) {
  const log = new LogWriter(machine);
  log.raiseLevel(4);
  const ask = (transaction: Partial<NestedTransaction<Bytes>>): KvResult => {
    const whole = { compares: [], whenMet: [], otherwise: [], ...transaction };
    const result = log.apply(encodeNested(whole));
    assert.deepEqual(throughBytes(result), result);
    return result;
  };
  const done = (...whenMet: Operations): readonly NestedResult[] => {
    const result = ask({ whenMet });
    assert.ok(result.kind === "nested", JSON.stringify(result));
    return result.results;
  };
  const holds = (compare: NestedCompare<Bytes>): boolean => {
    const result = ask({ compares: [compare] });
    assert.ok(result.kind === "nested");
    return result.succeeded;
  };
  return { machine, log, ask, done, holds };
}

function throughBytes(result: KvResult): KvResult {
  const writer = new FieldWriter(64);
  writeResult(writer, result);
  const { length } = writer;
  const reader = new FieldReader();
  reader.reset(writer.moveOut(), 0, length);
  const read = readResult(reader);
  reader.end();
  return read;
}

function put(
  key: string,
  value?: string,
  lease: number | "keep" = 0,
  wantPrevious = false,
): NestedOperation<Bytes> {
  return { kind: "put", key, value, type: "text", lease, wantPrevious };
}

function read(keys: Keys<Bytes>, revision = 0, limit = 0): NestedOperation<Bytes> {
  return { kind: "read", keys, revision, limit, wants: "records" };
}

function refused(reason: Refused["reason"]): Refused {
  return { kind: "refused", reason, at: 0 };
}

test("a transaction is one revision; each result reports the revision after its operation", () => {
  const { machine, done } = start();
  done(put("a", "1"));
  const [first, second, third, removed, last] = done(
    read(ALL),
    put("b", "2", 0, true),
    read(ALL),
    { kind: "delete", keys: { key: "a" }, wantPrevious: true },
    read(ALL, 1),
  );
  assert.ok(first?.kind === "read" && first.revision === 1 && first.count === 1);
  assert.deepEqual(second, { kind: "put", revision: 2, previous: undefined });
  assert.ok(third?.kind === "read" && third.revision === 2 && third.count === 2);
  assert.ok(removed?.kind === "deleted" && removed.deleted === 1);
  assert.deepEqual(
    removed.previous.map(({ key, record }) => [key, record.value]),
    [["a", "1"]],
  );
  assert.ok(last?.kind === "read");
  assert.deepEqual(
    last.items.map(({ key }) => key),
    ["a"],
  );
  assert.equal(machine.revision, 2);
  done(read(ALL), { kind: "delete", keys: { key: "absent" }, wantPrevious: true });
  assert.equal(machine.revision, 2, "nothing changed");
});

test("a condition holds if all records of the range satisfy it", () => {
  const { done, holds } = start();
  const keys = { start: "k", end: "l" } as const;
  const version = { target: "version", operator: "=", operand: 1, keys } as const;
  assert.ok(!holds(version), "no record counts as one with zeros");
  assert.ok(holds({ ...version, operand: 0 }));
  for (const operator of ["=", "!=", "<", ">"] as const) {
    assert.ok(!holds({ target: "value", operator, operand: "x", keys }), "no value compares");
  }
  done(put("k1", "b"), put("k2", "c"), put("other", "a"));
  assert.ok(holds(version));
  assert.ok(holds({ target: "value", operator: ">", operand: "a", keys }));
  assert.ok(!holds({ target: "value", operator: ">", operand: "b", keys }));
  done(put("k2", "c"));
  assert.ok(!holds(version));
  assert.ok(holds({ ...version, keys: { key: "k1" } }));
  assert.ok(holds({ target: "lease", operator: "<", operand: 2n ** 62n, keys }));
  assert.ok(!holds({ target: "lease", operator: "<", operand: -1, keys }));
});

test("inner transactions share the revision, and their conditions see the state before it", () => {
  const { ask, machine } = start();
  const compares = [{ target: "version", operator: "=", operand: 0, keys: { key: "a" } }] as const;
  const transaction = { compares, whenMet: [put("b", "1")], otherwise: [put("c", "1")] };
  const result = ask({ whenMet: [put("a", "1"), { kind: "transaction", transaction }] });
  assert.ok(result.kind === "nested");
  const inner = result.results[1] as NestedDone;
  assert.ok(inner.succeeded);
  assert.deepEqual(inner.results, [{ kind: "put", revision: 1, previous: undefined }]);
  assert.equal(machine.revision, 1);
});

test("a put keeps value, type, lease and expiry of a key that exists", () => {
  const { machine, log, ask, done } = start();
  const granted = log.apply(encodeCoordination({ kind: "lease-grant", ttlMs: 1_000 }));
  assert.ok(granted.kind === "lease" && typeof granted.lease === "number");
  const { lease } = granted;
  assert.deepEqual(ask({ whenMet: [put("x", "1"), put("k")] }), refused("no-such-key"));
  assert.deepEqual(ask({ whenMet: [put("k", "1", "keep")] }), refused("no-such-key"));
  assert.deepEqual(ask({ whenMet: [put("k", "1", lease + 1)] }), refused("no-such-lease"));
  assert.equal(machine.reader.get("x"), undefined, "a refused transaction does nothing");
  done(put("k", "1", lease));
  done(put("k", "2", "keep"));
  assert.equal(machine.reader.get("k")?.lease, lease);
  done(put("k"));
  const { value, type, lease: last, version } = machine.reader.get("k") ?? assert.fail();
  assert.deepEqual([value, type, last, version], ["2", "text", 0, 3]);
});

test("the first operation that cannot be executed decides the reason", () => {
  const { ask } = start();
  const future = read(ALL, 9);
  const absent = put("absent");
  assert.deepEqual(ask({ whenMet: [future, absent] }), refused("future-revision"));
  assert.deepEqual(ask({ whenMet: [absent, future] }), refused("no-such-key"));
});

test("a range is read whole or refused, and only at revisions that are kept", () => {
  const { machine, ask, done } = start();
  done(put("a", "1"), put("b", "2"));
  const [found] = done(read(ALL, 0, 1));
  assert.ok(found?.kind === "read" && found.count === 2 && found.items.length === 1);
  assert.deepEqual(ask({ whenMet: [read(ALL, 9)] }), refused("future-revision"));
  done(put("a", "3"));
  machine.leap(5);
  assert.deepEqual(ask({ whenMet: [put("c", "1"), read(ALL, 2)] }), refused("compacted"));
  const { nestedKeysMax } = FIXED_LIMITS;
  for (let from = 0; from < nestedKeysMax; from += 1_000) {
    done(...Array.from({ length: 1_000 }, (_, at) => put(`many ${from + at}`, "v")));
  }
  const before = machine.revision;
  const removal = { kind: "delete", keys: ALL, wantPrevious: false } as const;
  assert.deepEqual(ask({ whenMet: [read(ALL)] }), refused("too-many-keys"));
  assert.deepEqual(ask({ whenMet: [removal] }), refused("too-many-keys"));
  const [removed] = done({ ...removal, keys: { start: "many", end: "n" } });
  assert.deepEqual(removed, {
    kind: "deleted",
    revision: before + 1,
    deleted: nestedKeysMax,
    previous: [],
  });
  const long = "v".repeat(1024 * 1024);
  for (const key of ["a", "b", "c", "d", "e"]) done(put(key, long));
  assert.deepEqual(ask({ whenMet: [read(ALL)] }), refused("too-large"));
  assert.deepEqual(
    ask({ whenMet: [{ ...removal, wantPrevious: true }] }),
    refused("too-large"),
    "records that cannot be told are not deleted",
  );
  assert.equal(machine.reader.get("a")?.value, long);
});

test("an engine answers like the store in memory", () => {
  const inMemory = start();
  const inEngine = start(
    new KvStateMachine({
      openStore: (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends),
    }),
  );
  const steps: Operations[] = [
    [put("a", "1"), put("b", "2")],
    [put("a"), read(ALL), read(ALL, 1)],
    [{ kind: "delete", keys: ALL, wantPrevious: true }, read(ALL), read(ALL, 2)],
  ];
  for (const whenMet of steps) {
    assert.deepEqual(inEngine.ask({ whenMet }), inMemory.ask({ whenMet }));
    assert.deepEqual({ ...inEngine.machine.hash }, { ...inMemory.machine.hash });
  }
});

test("transactions that are nested too deeply are malformed", () => {
  const { log } = start();
  let transaction: NestedTransaction<Bytes> = { compares: [], whenMet: [], otherwise: [] };
  for (let depth = 1; depth < 128; depth += 1) {
    transaction = { ...transaction, whenMet: [{ kind: "transaction", transaction }] };
  }
  assert.equal(log.apply(encodeNested(transaction)).kind, "nested");
  transaction = { compares: [], whenMet: [{ kind: "transaction", transaction }], otherwise: [] };
  assert.equal(log.apply(encodeNested(transaction)).kind, "malformed");
});

test("checking many puts and reads does not compare every put with every read", (context) => {
  const { done } = start();
  // Buffer compares long keys, so its calls can be counted.
  const keys = Array.from({ length: 1_000 }, (_, n) => `${"k".repeat(200)}${n}`);
  let compared = 0;
  const { compare } = Buffer.prototype;
  context.after(() => Object.assign(Buffer.prototype, { compare }));
  Buffer.prototype.compare = function (this: Buffer, ...rest: readonly unknown[]): number {
    compared += 1;
    return Reflect.apply(compare, this, rest);
  };
  const results = done(...keys.flatMap((key) => [put(key, "v"), read({ key })]));
  assert.equal(results.filter((one) => one.kind === "read" && one.count === 1).length, keys.length);
  assert.ok(compared > keys.length && compared < 100 * keys.length, `${compared} comparisons`);
});
