/** The limits that the log puts on the size of a value. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCommand } from "../2-commands/command/command-decoder.ts";
import type { QueueChange } from "../2-commands/command/queue-operation.ts";
import {
  BUDGET_RECORDS,
  type ByteString,
  encodeOperation,
  encodePut,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
  inOnePart,
  isSupportedCommand,
  type KvResult,
  KvStateMachine,
  type Operation,
  packFields,
} from "../index.ts";
import { LogWriter } from "../testing/entries.ts";
import { LongRules } from "./long-rules.ts";

const MIB = 1024 * 1024;
const BUDGET = 8 * MIB;
const PLAIN = {
  type: "binary",
  condition: { kind: "none" },
  expiry: { kind: "none" },
  wantPrevious: false,
} as const;

type Written = Operation<ByteString>;

function logAt(level: number): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(level);
  const changes = [{ name: BUDGET_RECORDS.bytesMax, value: String(BUDGET), ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  return log;
}

function run(operation: Written, valueBytesMax?: number): Buffer {
  return encodeRun([{ kind: "operation", operation }], { valueBytesMax });
}

function transaction(operation: Written): Buffer {
  return encodeTransaction({ compares: [], whenMet: [operation], otherwise: [] }, {});
}

function outcomeOf(result: KvResult): string {
  const first = result.kind === "run" ? result.results[0] : result;
  if (first?.kind === "refused") return first.reason;
  return first?.kind === "malformed" || first?.kind === "deferred" ? first.kind : "done";
}

function writesOf(bytes: number): readonly Written[] {
  const value = "v".repeat(bytes);
  return [
    { kind: "append", key: "k".repeat(1_000), value },
    { kind: "set-range", key: "range", offset: bytes - 1, value: "v" },
    { kind: "set-bit", key: "bits", offset: 8 * bytes - 1, bit: 1 },
  ];
}

test("a string grows to 4 MiB below level 8, and to the whole budget from then on", () => {
  const outcomes = (level: number, bytes: number, encode: (one: Written) => Buffer) =>
    new Set(writesOf(bytes).map((one) => outcomeOf(logAt(level).apply(inOnePart(encode(one))))));
  for (const encode of [run, transaction]) {
    assert.deepEqual(outcomes(7, 4 * MIB + 1, encode), new Set(["too-large"]));
    assert.deepEqual(outcomes(8, BUDGET, encode), new Set(["done"]));
    assert.deepEqual(outcomes(8, BUDGET + 1, encode), new Set(["too-large"]));
  }
});

test("from level 9 on, an edit that does not lengthen a string passes every limit", () => {
  const edits = (end: number): readonly Written[] => [
    { kind: "append", key: "k", value: "v".repeat(end - 5 * MIB), onlyLength: true },
    { kind: "set-range", key: "k", offset: end - 1, value: "w", onlyLength: true },
    { kind: "set-bit", key: "k", offset: 8 * end - 1, bit: 0 },
  ];
  const encodings = [undefined, 100].flatMap((valueBytesMax) => [
    (one: Written) => run(one, valueBytesMax),
    (one: Written) => encodeOperation(one, { valueBytesMax }),
    (one: Written) =>
      encodeTransaction({ compares: [], whenMet: [one], otherwise: [] }, { valueBytesMax }),
  ]);
  const log = logAt(8);
  log.apply(inOnePart(encodePut({ key: "k", value: Buffer.alloc(5 * MIB), type: "binary" })));
  const changes = [{ name: BUDGET_RECORDS.bytesMax, value: String(MIB), ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  const outcomes = (end: number) =>
    new Set(
      encodings.flatMap((encode) => edits(end).map((one) => outcomeOf(log.apply(encode(one))))),
    );
  assert.deepEqual(outcomes(5 * MIB), new Set(["too-large"]));
  log.raiseLevel(9);
  assert.deepEqual(outcomes(5 * MIB), new Set(["done"]));
  assert.deepEqual(outcomes(5 * MIB + 1), new Set(["too-large"]));
  assert.equal(log.machine.reader.get("k")?.value.length, 5 * MIB);
});

test("a command carries a lower limit from level 8 on, outside its fingerprint", () => {
  const append = { kind: "append", key: "k", value: "abc" } as const;
  const limited = run(append, 5);
  assert.equal(limited.toString("hex", 0, 7), "03130005000000");
  assert.equal(isSupportedCommand(limited, 7), false);
  assert.equal(outcomeOf(logAt(7).apply(limited)), "malformed");
  const log = logAt(8);
  const outcomes = [limited, limited, run(append)].map((one) => outcomeOf(log.apply(one)));
  assert.deepEqual(outcomes, ["done", "too-large", "done"]);
  const session = { id: "s", sequence: 1, lowestUnanswered: 1 };
  const fingerprints = [undefined, 5, 6].map((valueBytesMax) => {
    const command = decodeCommand(encodeOperation(append, { session, valueBytesMax }));
    assert.ok(command.kind === "operation");
    return command.fingerprint;
  });
  assert.equal(new Set(fingerprints).size, 1);
});

test("a write of any kind is staged if it exceeds 4 MiB", () => {
  const rules = new LongRules(new KvStateMachine().reader);
  const isLarge = (bytes: number) =>
    rules.isLarge(encodePut({ key: "k", value: Buffer.alloc(bytes), type: "binary" }));
  assert.deepEqual([3 * MIB, 4 * MIB].map(isLarge), [false, true]);
});

test("an ordinary entry shows few large values", () => {
  const log = logAt(8);
  log.apply(inOnePart(encodePut({ key: "k", value: Buffer.alloc(5 * MIB), type: "binary" })));
  const absent = { ...PLAIN, condition: { kind: "absent" } } as const;
  const failing = encodeOperation({ kind: "put", key: "k", value: "v", ...absent }, {});
  assert.deepEqual(
    log.applyTogether([failing, failing, failing]).map(({ kind }) => kind),
    ["condition-failed", "condition-failed", "deferred"],
  );
  const twice = (key: string): KvResult => {
    const step = { kind: "operation", operation: { kind: "get", key } } as const;
    return log.apply(encodeRun([{ kind: "block", compares: [], steps: [step, step] }], {}));
  };
  assert.deepEqual(twice("k"), { kind: "deferred", isLong: true });
  assert.equal(twice("other").kind, "run");
});

test("a short command that copies a large value or fills a large gap needs a long entry", () => {
  const log = logAt(8);
  const value = "v".repeat(5 * MIB);
  log.apply(inOnePart(encodePut({ key: "large", value, type: "binary" })));
  const push = { kind: "push", end: "last", onlyExisting: false } as const;
  log.apply(inOnePart(run({ ...push, key: "list", values: ["small", value] })));
  const move = { kind: "move-item", key: "list", to: "other", end: "last" } as const;
  const cases: readonly (readonly [Written, string])[] = [
    [{ kind: "rename", key: "large", to: "new", isReplacing: true }, "deferred"],
    [{ kind: "set-bit", key: "new", offset: 8 * 5 * MIB, bit: 1 }, "deferred"],
    [{ kind: "set-range", key: "new", offset: 5 * MIB, value: "v" }, "deferred"],
    [{ ...move, from: "last" }, "deferred"],
    [{ ...move, from: "first" }, "done"],
    [{ ...move, key: "large", from: "first" }, "wrong-type"],
    [{ kind: "set-bit", key: "large", offset: 8 * 5 * MIB, bit: 1 }, "done"],
  ];
  for (const [operation, outcome] of cases) {
    assert.equal(outcomeOf(log.apply(run(operation))), outcome, operation.kind);
  }
});

test("a call of a queue that rewrites a large job needs a long entry", () => {
  const log = logAt(8);
  const change = (wanted: QueueChange<ByteString>) =>
    encodeOperation({ kind: "change-queue", key: "q", change: wanted }, {});
  for (const job of ["small", "v".repeat(5 * MIB)]) {
    log.apply(inOnePart(change({ does: "add", value: packFields(["value", job]), delayMs: 0 })));
  }
  const move = { does: "move", to: "other", limit: 2 } as const;
  assert.equal(outcomeOf(log.apply(change(move))), "deferred");
  const claim = {
    does: "claim",
    limit: 2,
    bytesMax: BUDGET,
    visibilityMs: 60_000,
    hasReceipts: true,
    onlyPending: false,
  } as const;
  const deadLetter = { to: "dead", maxDeliveries: 1 };
  const claimed = log.apply(change({ ...claim, deadLetter: undefined }));
  assert.ok(claimed.kind === "elements", claimed.kind);
  const [small, large] = claimed.items.map(
    (item) => item && { id: item.name, revision: claimed.count },
  );
  assert.ok(small !== undefined && large !== undefined, "both jobs are claimed");
  const release = { does: "release", delayMs: 0, deadLetter: undefined } as const;
  const cases: readonly (readonly [QueueChange<ByteString>, string])[] = [
    [{ ...release, does: "fail", receipts: [large], error: "e" }, "deferred"],
    [{ ...release, receipts: [large], deadLetter }, "deferred"],
    [{ does: "move-jobs", to: "other", ids: [large.id] }, "deferred"],
    [{ ...release, does: "fail", receipts: [small], error: "e" }, "done"],
    [{ ...release, receipts: [large] }, "done"],
    [{ ...claim, deadLetter }, "deferred"],
  ];
  for (const [wanted, outcome] of cases) {
    assert.equal(outcomeOf(log.apply(change(wanted))), outcome, wanted.does);
  }
  assert.equal(outcomeOf(log.apply(inOnePart(change(move)))), "done");
});
