import assert from "node:assert/strict";
import { test } from "node:test";
import { FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import type { Operation, Run, Step } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import type { KvResult, RunDone } from "../../2-commands/results/result.ts";
import { readResult, writeResult } from "../../2-commands/results/result-codec.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const MIB = 1024 * 1024;

function start() {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  const run = (...steps: Run<Bytes>): RunDone["results"] => {
    const result = log.apply(encodeRun(steps, {}));
    assert.ok(result.kind === "run");
    assert.deepEqual(throughBytes(result), result);
    return result.results;
  };
  const value = (key: string): string | undefined => machine.reader.get(key)?.value.toString();
  return { machine, log, run, value };
}

function throughBytes(result: KvResult): KvResult {
  const writer = new FieldWriter(64);
  writeResult(writer, result);
  const reader = new FieldReader();
  const { length } = writer;
  reader.reset(writer.moveOut(), 0, length);
  const read = readResult(reader);
  reader.end();
  return read;
}

function put(key: string, value: string, ttlMs = 0): Step<Bytes> {
  const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
  const condition = { kind: "none" } as const;
  const rest = { type: "text", condition, expiry, wantPrevious: false } as const;
  return { kind: "operation", operation: { kind: "put", key, value, ...rest } };
}

function step(operation: Operation<Bytes>): Step<Bytes> {
  return { kind: "operation", operation };
}

test("each step of a run has its own revision, and the steps of a block share one", () => {
  const { machine, run, value } = start();
  run(put("a", "1"), put("b", "2"), {
    kind: "block",
    compares: [],
    steps: [put("c", "3"), put("d", "4")],
  });
  assert.equal(machine.revision, 3);
  assert.deepEqual([machine.reader.get("c")?.revision, machine.reader.get("d")?.revision], [3, 3]);
  const changed = { kind: "unchanged-since", start: "a", end: "a\0", revision: 0 } as const;
  const [block] = run({ kind: "block", compares: [changed], steps: [put("a", "never")] });
  assert.deepEqual(block, { kind: "block", succeeded: false, results: [] });
  assert.equal(value("a"), "1");
});

test("a step that fails in a block reports its error, and the other steps are executed", () => {
  const { run, value } = start();
  run(put("text", "x"));
  const steps = [step({ kind: "add", key: "text", by: 1n }), put("a", "1")];
  const [block] = run({ kind: "block", compares: [], steps });
  assert.ok(block?.kind === "block" && block.succeeded);
  assert.deepEqual(block.results[0], { kind: "refused", reason: "not-a-number", at: 0 });
  assert.equal(value("a"), "1");
});

test("a run stops when it reaches the limits on written and answered bytes", () => {
  const { run, value } = start();
  const large = "v".repeat(1024 * 1024);
  run(put("large", large));
  const copies = Array.from({ length: 10 }, (_, n) =>
    step({ kind: "copy", key: "large", to: `copy ${n}`, isReplacing: true }),
  );
  const done = run(...copies);
  assert.equal(done.length, 4);
  assert.equal(value("copy 3"), large);
  assert.equal(value("copy 4"), undefined);
  const reads = Array.from({ length: 10 }, () => step({ kind: "get", key: "large" }));
  assert.equal(run(...reads).length, 4);
});

test("values are patched, and moved with their expiry", () => {
  const { machine, log, run, value } = start();
  run(
    put("a", "Hello World", 100),
    step({ kind: "set-range", key: "a", offset: 6, value: "Redis" }),
  );
  assert.equal(value("a"), "Hello Redis");
  run(step({ kind: "set-range", key: "new", offset: 3, value: "x" }));
  assert.equal(value("new"), "\0\0\0x");
  const move = (to: string): Step<Bytes> =>
    step({ kind: "rename", key: "a", to, isReplacing: false });
  assert.equal(run(move("new"))[0]?.kind, "condition-failed");
  assert.equal(run(move("b"))[0]?.kind, "put");
  assert.deepEqual([value("a"), value("b")], [undefined, "Hello Redis"]);
  assert.equal(machine.reader.get("b")?.expiresAt, log.time + 100);
  assert.deepEqual(run(move("c")), [{ kind: "refused", reason: "no-such-key", at: 0 }]);
  run(step({ kind: "add-decimal", key: "sum", by: "10.5" }));
  run(step({ kind: "add-decimal", key: "sum", by: "0.1" }));
  assert.equal(value("sum"), "10.6");
});

test("an expiry changes if its condition holds, with a new revision but the same version", () => {
  const { machine, log, run, value } = start();
  run(put("a", "1"));
  const expire = (ttlMs: number, when: "unset" | "set" | "later" | "earlier" | "always") =>
    run(step({ kind: "set-expiry", key: "a", expiry: { kind: "ttl", ttlMs }, when }))[0]?.kind;
  assert.equal(expire(100, "set"), "condition-failed");
  assert.equal(expire(100, "later"), "condition-failed");
  assert.equal(expire(100, "earlier"), "put");
  assert.equal(expire(100, "unset"), "condition-failed");
  assert.equal(expire(50, "later"), "condition-failed");
  assert.equal(expire(200, "later"), "put");
  const record = machine.reader.get("a");
  assert.deepEqual([record?.version, record?.revision], [1, 3]);
  assert.equal(record?.expiresAt, log.time + 200);
  run(step({ kind: "set-expiry", key: "a", expiry: { kind: "none" }, when: "set" }));
  assert.equal(machine.nextDeadline(), undefined);
  assert.equal(expire(0, "always"), "put");
  assert.equal(value("a"), undefined);
});

const TOO_LARGE = { kind: "refused", reason: "too-large", at: 0 } as const;
const NO_CONDITION = { kind: "none" } as const;

test("a block whose answers would not all fit is not executed at all", () => {
  const { machine, run, value } = start();
  const keys = Array.from({ length: 6 }, (_, n) => `key ${n}`);
  for (const key of keys) run(put(key, "v".repeat(MIB)));
  const steps = keys.map((key) =>
    step({ kind: "delete", key, condition: NO_CONDITION, wantPrevious: true }),
  );
  assert.deepEqual(run({ kind: "block", compares: [], steps }), [TOO_LARGE]);
  assert.equal(machine.reader.keyCount, 6);
  const [block] = run({ kind: "block", compares: [], steps: steps.slice(2) });
  assert.ok(block?.kind === "block");
  assert.deepEqual(
    block.results.map((one) => one.kind === "deleted" && typeof one.previous),
    Array(4).fill("object"),
  );
  // Values that the block itself wrote count with their new size.
  run(put("small", ""));
  const grown = [
    put("small", "v".repeat(MIB)),
    ...Array(5).fill(step({ kind: "get", key: "small" })),
  ];
  assert.deepEqual(run({ kind: "block", compares: [], steps: grown }), [TOO_LARGE]);
  assert.equal(value("small"), "");
});

test("a block that would write too much does not even build a value", (context) => {
  const { run } = start();
  run(put("large", "v".repeat(MIB - 5_000)));
  const appends = Array.from({ length: 100 }, () =>
    step({ kind: "append", key: "large", value: "x" }),
  );
  const { mock } = context.mock.method(Buffer, "from");
  assert.deepEqual(run({ kind: "block", compares: [], steps: appends }), [TOO_LARGE]);
  assert.equal(mock.calls.filter(({ result }) => (result?.length ?? 0) > 1_000_000).length, 0);
});

test("a block that does not fit after other steps waits for the next run", () => {
  const { run } = start();
  run(put("large", "v".repeat(MIB)));
  const read = step({ kind: "get", key: "large" });
  const block = { kind: "block", compares: [], steps: [read, read] } as const;
  assert.equal(run(read, read, read, block, read).length, 3);
  assert.equal(run(block, read).length, 2);
});

test("whatever a run reads and writes, its answer fits into a frame between nodes", () => {
  const { run } = start();
  for (let n = 0; n < 8; n += 1) run(put(`key ${n}`, "v".repeat(MIB - 1)));
  const keys = Array.from({ length: 8 }, (_, n) => `key ${n}`);
  const appends = keys.map((key) => step({ kind: "append", key, value: "x" }));
  const taken = keys.map((key) =>
    step({ kind: "delete", key, condition: NO_CONDITION, wantPrevious: true }),
  );
  const results = run(...appends.slice(0, 4).flatMap((one, at) => [one, taken[at + 4] ?? one]));
  const writer = new FieldWriter(64);
  writeResult(writer, { kind: "run", results });
  assert.ok(results.length > 3 && writer.length < FRAME_BYTES_MAX, `${writer.length} bytes`);
});

test("setting a bit grows the value as needed, and an unchanged bit uses no revision", () => {
  const { machine, run, value } = start();
  const bit = (offset: number, to: 0 | 1) =>
    run(step({ kind: "set-bit", key: "a", offset, bit: to }));
  assert.deepEqual(bit(7, 1), [{ kind: "number", value: 0 }]);
  assert.deepEqual(bit(7, 1), [{ kind: "number", value: 1 }]);
  assert.equal(machine.revision, 1);
  bit(16, 0);
  assert.deepEqual([value("a"), machine.revision], ["\x01\0\0", 2]);
  assert.deepEqual(bit(7, 0), [{ kind: "number", value: 1 }]);
  assert.equal(value("a"), "\0\0\0");
  assert.deepEqual(bit(8 * MIB, 1), [TOO_LARGE]);
});
