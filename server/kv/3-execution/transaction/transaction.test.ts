import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Compare, Operation, Transaction } from "../../2-commands/command/operation.ts";
import { encodeOperation, encodeTransaction } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { FIXED_LIMITS } from "../limits/limits.ts";

function start() {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  const run = (asked: Partial<Transaction<Bytes>>): KvResult =>
    log.apply(encodeTransaction({ compares: [], whenMet: [], otherwise: [], ...asked }, {}));
  const value = (key: string): string | undefined => machine.reader.get(key)?.value.toString();
  return { machine, log, run, value };
}

function put(key: string, value: string, ttlMs = 0): Operation<Bytes> {
  const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  const condition = { kind: "none" } as const;
  return { kind: "put", key, value, type: "text", condition, expiry, wantPrevious: false };
}

const add = (key: string, by: bigint): Operation<Bytes> => ({ kind: "add", key, by });
const get = (key: string): Operation<Bytes> => ({ kind: "get", key });

test("a transaction is one revision, and its operations see each other in order", () => {
  const { machine, run } = start();
  run({ whenMet: [put("n", "41")] });
  const result = run({ whenMet: [put("a", "1"), get("a"), add("n", 1n), get("gone")] });
  assert.equal(machine.revision, 2);
  assert.ok(result.kind === "transaction" && result.succeeded && result.results !== "omitted");
  const [written, read, sum, gone] = result.results;
  assert.deepEqual(written, { kind: "put", revision: 2, createRevision: 2, version: 1 });
  assert.ok(read?.kind === "record" && typeof read.record === "object");
  assert.equal(read.record.value, "1");
  assert.ok(sum?.kind === "record" && typeof sum.record === "object");
  assert.deepEqual([sum.record.value, sum.record.version, sum.record.revision], ["42", 2, 2]);
  assert.deepEqual(gone, { kind: "record", record: undefined });
});

test("the conditions decide which of the two branches is executed", () => {
  const { run, value } = start();
  run({ whenMet: [put("a", "5"), put("b", "x")] });
  const cases: readonly (readonly [Compare<Bytes>, boolean])[] = [
    [{ kind: "revision", key: "a", operator: "=", operand: 1 }, true],
    [{ kind: "revision", key: "gone", operator: "=", operand: 0 }, true],
    [{ kind: "version", key: "a", operator: ">", operand: 1 }, false],
    [{ kind: "value", key: "a", operator: "<", operand: "6" }, true],
    [{ kind: "value", key: "gone", operator: "=", operand: "" }, false],
    [{ kind: "value", key: "gone", operator: "!=", operand: "x" }, true],
    [{ kind: "exists", key: "b", operand: true }, true],
    [{ kind: "exists", key: "b", operand: false }, false],
  ];
  for (const [compare, expected] of cases) {
    const whenMet = [put("answer", "then")];
    const result = run({ compares: [compare], whenMet, otherwise: [put("answer", "else")] });
    assert.ok(result.kind === "transaction");
    assert.equal(result.succeeded, expected, JSON.stringify(compare));
    assert.equal(value("answer"), expected ? "then" : "else");
  }
});

test("a transaction with an impossible operation is refused before anything changes", () => {
  const { machine, run } = start();
  run({ whenMet: [put("text", "many"), put("most", String(2n ** 63n - 1n))] });
  const before = machine.hash;
  const refused = [
    [add("text", 1n), "not-a-number"],
    [add("most", 1n), "overflow"],
    [{ kind: "append", key: "text", value: Buffer.alloc(FIXED_LIMITS.valueBytesMax) }, "too-large"],
  ] as const;
  for (const [operation, reason] of refused) {
    const result = run({ whenMet: [put("a", "1"), operation] });
    assert.deepEqual(result, { kind: "refused", reason, at: 1 });
  }
  assert.equal(machine.reader.get("a"), undefined);
  assert.equal(machine.revision, 1);
  assert.deepEqual({ ...machine.hash }, { ...before });
});

test("ranges of a transaction look at a bounded number of keys", () => {
  const { machine, log, run } = start();
  const range = { start: "", end: undefined, limit: 10_000 } as const;
  for (let from = 0; from <= FIXED_LIMITS.keysMax; from += 500) {
    const whenMet = Array.from({ length: 500 }, (_, at) => put(`key ${from + at}`, "x"));
    run({ whenMet });
  }
  const all: Operation<Bytes> = { kind: "delete-range", ...range };
  assert.deepEqual(run({ whenMet: [all] }), { kind: "refused", reason: "too-many-keys", at: 0 });
  const some = log.apply(encodeOperation(all, {}));
  assert.ok(some.kind === "deleted" && some.isMore === true);
  assert.equal(some.deleted, FIXED_LIMITS.keysMax);
  const rest = log.apply(encodeOperation(all, {}));
  assert.ok(rest.kind === "deleted" && rest.isMore === false);
  assert.equal(machine.reader.keyCount, 0);
});

test("unchanged-since detects changes in a range, and examines a bounded number of keys", () => {
  const { log, run } = start();
  log.raiseLevel(3);
  run({ whenMet: [put("a/1", "x"), put("b/1", "x")] });
  run({ whenMet: [put("b/1", "y")] });
  const since = (start: string, revision: number) =>
    ({ kind: "unchanged-since", start, end: `${start}~`, revision }) as const;
  const succeeded = (compare: Compare<Bytes>) => {
    const result = run({ compares: [compare] });
    return result.kind === "transaction" && result.succeeded;
  };
  assert.deepEqual([succeeded(since("a/", 1)), succeeded(since("b/", 1))], [true, false]);
  run({ whenMet: [{ kind: "delete-range", start: "a/", end: undefined, limit: 9 }] });
  assert.deepEqual([succeeded(since("a/", 2)), succeeded(since("a/", 3))], [false, true]);

  for (let from = 0; from < FIXED_LIMITS.keysMax; from += 500) {
    run({ whenMet: Array.from({ length: 500 }, (_, at) => put(`k/${from + at}`, "x")) });
  }
  const all = since("k/", 1_000);
  assert.ok(succeeded(all));
  const twice = run({ compares: [all, all] });
  assert.deepEqual(twice, { kind: "refused", reason: "too-many-keys", at: 1 });
});

test("a record expires by the time of the log, unless it is overwritten without an expiry", () => {
  const { machine, log, run, value } = start();
  run({ whenMet: [put("soon", "x", 100), put("late", "x", 200), put("never", "x")] });
  assert.equal(machine.nextDeadline(), log.time + 100);
  log.wait(99);
  log.tick();
  assert.equal(value("soon"), "x");
  log.wait(1);
  log.tick();
  assert.deepEqual([value("soon"), value("late"), value("never")], [undefined, "x", "x"]);
  run({ whenMet: [put("late", "kept")] });
  log.wait(10_000);
  log.tick();
  assert.equal(value("late"), "kept");
  assert.equal(machine.nextDeadline(), undefined);
});

test("a transaction at the byte limit is executed whole, and one above it refused whole", () => {
  const { machine, run } = start();
  const { writtenBytesMax, valueBytesMax } = FIXED_LIMITS;
  const value = "v".repeat(valueBytesMax);
  const keys = Array.from({ length: writtenBytesMax / valueBytesMax }, (_, n) => `key ${n}`);
  const appends = keys.map((key) => ({ kind: "append", key, value }) as const);
  run({ whenMet: [put("n", "1")] });
  const before = machine.hash;
  const refused = run({ whenMet: [...appends, add("n", 1n)] });
  assert.deepEqual(refused, { kind: "refused", reason: "too-large", at: keys.length });
  assert.deepEqual(machine.hash, before);
  const done = run({ whenMet: [...appends, { kind: "append", key: "empty", value: "" }] });
  assert.ok(done.kind === "transaction" && done.results !== "omitted");
  assert.ok(done.results.every(({ kind }) => kind === "record"));
});
