/** Operations and compares as in the log, but with strings instead of bytes. */

import { unreachable } from "../../../../raft/index.ts";
import { type ByteRange, textOf } from "../../../../server/kv/1-store/bytes/byte-range.ts";
import type { ElementPick } from "../../../../server/kv/2-commands/command/collection-operation.ts";
import { decodeCommand } from "../../../../server/kv/2-commands/command/command-decoder.ts";
import type { DueScope } from "../../../../server/kv/2-commands/command/due-scope.ts";
import type {
  Keys,
  NestedOperation,
  NestedTransaction,
} from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type {
  Compare,
  LockGuard,
  Operation,
  Range,
  Run,
  Step,
  Transaction,
} from "../../../../server/kv/2-commands/command/operation.ts";
import type { StreamChange } from "../../../../server/kv/2-commands/command/stream-operation.ts";

export function transactionOf(transaction: Transaction): Transaction<string> {
  return {
    compares: transaction.compares.map(compareOf),
    whenMet: transaction.whenMet.map(operationOf),
    otherwise: transaction.otherwise.map(operationOf),
  };
}

export function nestedOf(transaction: NestedTransaction): NestedTransaction<string> {
  return {
    compares: transaction.compares.map((compare) =>
      compare.target === "value"
        ? { ...compare, keys: keysOf(compare.keys), operand: textOf(compare.operand) }
        : { ...compare, keys: keysOf(compare.keys) },
    ),
    whenMet: transaction.whenMet.map(partOf),
    otherwise: transaction.otherwise.map(partOf),
  };
}

function partOf(operation: NestedOperation): NestedOperation<string> {
  switch (operation.kind) {
    case "put": {
      const value = operation.value === undefined ? undefined : textOf(operation.value);
      return { ...operation, key: textOf(operation.key), value };
    }
    case "delete":
    case "read":
      return { ...operation, keys: keysOf(operation.keys) };
    case "transaction":
      return { kind: operation.kind, transaction: nestedOf(operation.transaction) };
    default:
      return unreachable(operation);
  }
}

function keysOf(keys: Keys): Keys<string> {
  return "key" in keys ? { key: textOf(keys.key) } : spanOf(keys);
}

export function runOf(run: Run): Run<string> {
  return run.map((part) =>
    part.kind === "block"
      ? { ...part, compares: part.compares.map(compareOf), steps: part.steps.map(stepOf) }
      : stepOf(part),
  );
}

function stepOf(step: Step): Step<string> {
  return step.kind === "operation"
    ? { kind: step.kind, operation: operationOf(step.operation) }
    : { kind: step.kind, transaction: transactionOf(step.transaction) };
}

export function operationOf(operation: Operation): Operation<string> {
  switch (operation.kind) {
    case "put":
    case "append":
    case "set-range":
      return { ...operation, key: textOf(operation.key), value: textOf(operation.value) };
    case "delete":
    case "get":
    case "add":
    case "set-bit":
    case "set-expiry":
    case "describe":
      return { ...operation, key: textOf(operation.key) };
    case "combine-bits":
      return { ...operation, key: textOf(operation.key), sources: operation.sources.map(textOf) };
    case "rate-limit":
      return { ...operation, key: textOf(operation.key), labelKey: textOf(operation.labelKey) };
    case "add-decimal":
      return { ...operation, key: textOf(operation.key), by: textOf(operation.by) };
    case "copy":
    case "rename":
      return { ...operation, key: textOf(operation.key), to: textOf(operation.to) };
    case "delete-range":
    case "range":
      return { ...operation, ...spanOf(operation) };
    case "change-stream":
      return { ...operation, key: textOf(operation.key), change: changeOf(operation.change) };
    case "push":
      return { ...operation, key: textOf(operation.key), values: operation.values.map(textOf) };
    case "elements":
    case "take":
      return { ...operation, key: textOf(operation.key), pick: pickOf(operation.pick) };
    case "set-elements": {
      const elements = operation.elements.map(({ name, value, score }) => ({
        name: textOf(name),
        value: textOf(value),
        score,
      }));
      return { ...operation, key: textOf(operation.key), elements };
    }
    case "set-fields": {
      const fields = operation.fields.map(({ name, value, expiry }) => ({
        name: textOf(name),
        value: textOf(value),
        expiry,
      }));
      return { ...operation, key: textOf(operation.key), fields };
    }
    case "expire-fields":
      return { ...operation, key: textOf(operation.key), names: operation.names.map(textOf) };
    case "add-to-element": {
      const { by } = operation;
      if (by.kind === "decimal") throw new Error("the clients with a protocol add whole numbers");
      return { ...operation, key: textOf(operation.key), name: textOf(operation.name), by };
    }
    case "rank":
    case "move-item":
    case "set-item":
    case "insert-item":
    case "remove-items":
    case "trim":
    case "read-stream":
    case "change-queue":
    case "add-job":
    case "acknowledge-job":
      throw new Error(`the clients with a protocol do not ask to ${operation.kind}`);
    default:
      return unreachable(operation);
  }
}

function pickOf(pick: ElementPick<ByteRange>): ElementPick<string> {
  if (pick.by === "name") return { ...pick, names: pick.names.map(textOf) };
  if (pick.by !== "rank") throw new Error("the clients with a protocol pick by name or rank");
  return pick;
}

function changeOf(change: StreamChange<ByteRange>): StreamChange<string> {
  if (change.does === "add") return { ...change, value: textOf(change.value) };
  if (!("group" in change)) return change;
  const group = textOf(change.group);
  return "consumer" in change
    ? { ...change, group, consumer: textOf(change.consumer) }
    : { ...change, group };
}

export function guardOf(lock: LockGuard | undefined): LockGuard<string> | undefined {
  return lock === undefined ? undefined : { name: textOf(lock.name), token: lock.token };
}

function compareOf(compare: Compare): Compare<string> {
  switch (compare.kind) {
    case "revision":
    case "create-revision":
    case "version":
    case "exists":
      return { ...compare, key: textOf(compare.key) };
    case "value":
    case "number":
      return { ...compare, key: textOf(compare.key), operand: textOf(compare.operand) };
    case "unchanged-since":
      return { ...compare, ...spanOf(compare) };
    default:
      return unreachable(compare);
  }
}

function spanOf({ start, end }: Range<ByteRange>): Range<string> {
  return { start: textOf(start), end: end === undefined ? undefined : textOf(end) };
}

/** Returns undefined unless the command only removes what is due. */
export function scopesIn(command: Uint8Array): readonly DueScope<string>[] | undefined {
  const decoded = decodeCommand(command);
  if (decoded.kind !== "expire") return undefined;
  return decoded.scopes.map((scope) => {
    if (scope.kind === "range") return { ...scope, ...spanOf(scope) };
    const key = textOf(scope.key);
    if (scope.kind !== "fields") return { kind: scope.kind, key };
    return { kind: "fields", key, names: scope.names.map(textOf) };
  });
}
