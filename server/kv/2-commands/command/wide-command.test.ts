import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { type Bytes, textOf } from "../../1-store/bytes/byte-range.ts";
import { UnsupportedCommandError } from "../../1-store/errors.ts";
import type { ElementPick } from "./collection-operation.ts";
import type { Compare, Operation, Transaction } from "./operation.ts";
import {
  decodeWideCommand,
  encodeOperation,
  encodeTransaction,
  requestIdOf,
  type WideContext,
} from "./wide-command.ts";

const LARGE = 2 ** 40 + 7;

const SLICE = { isMinOpen: true, isMaxOpen: false, reverse: true, offset: 3, limit: 2 ** 32 - 1 };
const PICKS: readonly ElementPick<Bytes>[] = [
  { by: "name", names: ["a", "", "\xff"] },
  { by: "rank", first: -3, last: LARGE, reverse: true },
  { by: "after", name: undefined, limit: 9 },
  { by: "after", name: "a", limit: 9 },
  { by: "random", seed: 2 ** 32 - 1, count: 4, isDistinct: true },
  { by: "score", min: Number.NEGATIVE_INFINITY, max: 1.5, ...SLICE },
  { by: "lex", min: undefined, max: "b", ...SLICE },
];
const PERMISSION = { when: "present", than: "greater" } as const;
const TAKE = { kind: "take", key: "k", of: "set", isWhole: true, shows: "names" } as const;

const ON_COLLECTIONS: readonly Operation<Bytes>[] = [
  ...PICKS.map((pick) => ({ ...TAKE, pick }) as const),
  { kind: "elements", key: "k", of: "members", pick: { by: "name", names: [] }, shows: "all" },
  { kind: "rank", key: "k", of: "sorted-set", name: "a", reverse: true },
  { kind: "describe", key: "k" },
  {
    kind: "set-elements",
    key: "k",
    of: "hash",
    ...PERMISSION,
    replaces: false,
    elements: [{ name: "a", value: "b".repeat(70_000), score: 0 }],
  },
  {
    kind: "set-elements",
    key: "k",
    of: "sorted-set",
    ...PERMISSION,
    replaces: true,
    elements: [{ name: "a", value: "", score: 1e300 }],
  },
  ...(
    [
      { kind: "integer", amount: -(2n ** 63n) },
      { kind: "decimal", amount: "1e3" },
      { kind: "score", amount: -0.5 },
    ] as const
  ).map(
    (by) =>
      ({ kind: "add-to-element", key: "k", of: "hash", name: "a", by, ...PERMISSION }) as const,
  ),
];

const OPERATIONS: readonly Operation<Bytes>[] = [
  ...(["none", "exists", "absent"] as const).map((kind) => ({
    kind: "put" as const,
    key: "\x00key\xff",
    value: "value",
    type: "json" as const,
    condition: { kind },
    expiry: { kind: "keep" as const },
    wantPrevious: true,
  })),
  {
    kind: "put",
    key: "k",
    value: "",
    type: "binary",
    condition: { kind: "revision", revision: LARGE },
    expiry: { kind: "ttl", ttlMs: LARGE },
    wantPrevious: false,
  },
  { kind: "delete", key: "k", condition: { kind: "value", value: "\xfe" }, wantPrevious: true },
  { kind: "delete-range", start: "", end: undefined, limit: 7 },
  { kind: "range", start: "a", end: "b", limit: 2 ** 32 - 1 },
  { kind: "get", key: "k" },
  { kind: "add", key: "k", by: -(2n ** 63n) },
  { kind: "append", key: "k", value: "v".repeat(70_000) },
  { kind: "add-decimal", key: "k", by: "-1.5e3" },
  { kind: "set-range", key: "k", offset: 2 ** 32 - 1, value: "v" },
  { kind: "set-bit", key: "k", offset: 2 ** 32 - 1, bit: 1 },
  { kind: "set-expiry", key: "k", expiry: { kind: "lease", lease: LARGE }, when: "earlier" },
  { kind: "copy", key: "k", to: "l", isReplacing: false },
  { kind: "rename", key: "k", to: "l", isReplacing: true },
  { kind: "delete-range", start: "", end: "b", limit: 7, withCollections: true },
  ...ON_COLLECTIONS,
];

const COMPARES: readonly Compare<Bytes>[] = [
  { kind: "revision", key: "k", operator: "=", operand: LARGE },
  { kind: "create-revision", key: "k", operator: "!=", operand: 0 },
  { kind: "version", key: "k", operator: ">=", operand: 1 },
  { kind: "value", key: "k", operator: "<", operand: "" },
  { kind: "exists", key: "k", operand: false },
  { kind: "unchanged-since", start: "a", end: undefined, revision: 3 },
];

const CONTEXT: WideContext = {
  requestId: LARGE,
  session: { id: "a-b", sequence: LARGE, lowestUnanswered: 1 },
  principal: 2 ** 32 - 1,
  lock: { name: "the lock", token: 9 },
};

/** Replaces positions in the command by the bytes at them. */
function asText(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(asText);
  if ("bytes" in value && "from" in value) return textOf(value as Parameters<typeof textOf>[0]);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, asText(field)]));
}

test("operations and compares round-trip with every field", () => {
  const transaction = {
    compares: COMPARES,
    whenMet: OPERATIONS,
    otherwise: OPERATIONS.slice(0, 1),
  };
  const decoded = decodeWideCommand(encodeTransaction(transaction, CONTEXT));
  assert.ok(decoded?.kind === "transaction");
  assert.deepEqual(asText(decoded.transaction), transaction);
  for (const operation of OPERATIONS) {
    const single = decodeWideCommand(encodeOperation(operation, {}));
    assert.ok(single?.kind === "operation");
    assert.deepEqual(asText(single.operation), operation);
  }
});

test("header fields round-trip, whether present or absent", () => {
  const command = encodeOperation({ kind: "get", key: "k" }, CONTEXT);
  const decoded = decodeWideCommand(command);
  assert.deepEqual(decoded?.session, CONTEXT.session);
  assert.equal(decoded?.author, CONTEXT.principal);
  assert.deepEqual(asText(decoded?.lock), CONTEXT.lock);
  assert.equal(requestIdOf(command), LARGE);
  const plain = decodeWideCommand(encodeOperation({ kind: "get", key: "k" }, {}));
  assert.deepEqual([plain?.session, plain?.author, plain?.lock], [undefined, 0, undefined]);
});

test("equal bodies have equal fingerprints, and different bodies have different ones", () => {
  const fingerprintOf = (key: string, sequence: number): number | undefined => {
    const session = { id: "s", sequence, lowestUnanswered: 1 };
    return decodeWideCommand(encodeOperation({ kind: "get", key }, { session }))?.fingerprint;
  };
  assert.equal(fingerprintOf("k", 1), fingerprintOf("k", 2));
  assert.notEqual(fingerprintOf("k", 1), fingerprintOf("l", 1));
});

test("an unknown flag of an operation on collections stops the node", () => {
  for (const operation of ON_COLLECTIONS) {
    const command = encodeOperation(operation, {});
    // After the version, the kind, the flags of the command, and the code of the operation.
    assert.equal(command[4], 0, operation.kind);
    command[4] = 1;
    assert.throws(() => decodeWideCommand(command), UnsupportedCommandError, operation.kind);
  }
});

test("a truncated or overlong command is malformed, and does not throw", () => {
  const whole: Transaction<Bytes> = {
    compares: COMPARES,
    whenMet: OPERATIONS.slice(0, 6),
    otherwise: [],
  };
  const command = encodeTransaction(whole, CONTEXT);
  for (let length = 1; length < command.length; length += 1) {
    assert.equal(decodeWideCommand(command.subarray(0, length)), undefined);
  }
  assert.equal(decodeWideCommand(Buffer.concat([command, Buffer.alloc(1)])), undefined);
});

test("a damaged command decodes, is malformed, or throws UnsupportedCommandError", () => {
  const random = new SeededRandom(7);
  const transaction = { compares: COMPARES, whenMet: OPERATIONS.slice(0, 9), otherwise: [] };
  const command = encodeTransaction(transaction, CONTEXT);
  for (let n = 0; n < 20_000; n += 1) {
    const damaged = Buffer.from(command);
    damaged[1 + random.below(command.length - 1)] = random.below(256);
    try {
      decodeWideCommand(damaged);
    } catch (error) {
      assert.ok(error instanceof UnsupportedCommandError, String(error));
    }
  }
});
