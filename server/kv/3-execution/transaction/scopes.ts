/**
 * Lists what operations and transactions could see or change. Both branches of a transaction count,
 * since the removal of a due key may decide between the branches.
 */
import { unreachable } from "../../../../raft/index.ts";
import type { DueScope } from "../../2-commands/command/due-scope.ts";
import type {
  Keys,
  NestedOperation,
  NestedTransaction,
} from "../../2-commands/command/nested-transaction.ts";
import type { Block, Operation, Step, Transaction } from "../../2-commands/command/operation.ts";
import { rowOf } from "../operations/table.ts";
import { touchesKey, touchesRange } from "../operations/touched.ts";

export function scopesOfOperation<Text>(operation: Operation<Text>): readonly DueScope<Text>[] {
  return rowOf(operation).touched<Text>(operation);
}

export function scopesOfTransaction<Text>(
  transaction: Transaction<Text>,
): readonly DueScope<Text>[] {
  const { compares, whenMet, otherwise } = transaction;
  return [
    ...compares.flatMap((compare) => scopesOfKeys<Text>(compare)),
    ...[...whenMet, ...otherwise].flatMap((operation) => scopesOfOperation(operation)),
  ];
}

export function scopesOfPart<Text>(part: Step<Text> | Block<Text>): readonly DueScope<Text>[] {
  if (part.kind === "operation") return scopesOfOperation(part.operation);
  if (part.kind === "transaction") return scopesOfTransaction(part.transaction);
  return [
    ...part.compares.flatMap((compare) => scopesOfKeys<Text>(compare)),
    ...part.steps.flatMap((step) => scopesOfPart(step)),
  ];
}

export function scopesOfNested<Text>(
  transaction: NestedTransaction<Text>,
): readonly DueScope<Text>[] {
  const { compares, whenMet, otherwise } = transaction;
  return [
    ...compares.flatMap(({ keys }) => scopesOfKeys(keys)),
    ...[...whenMet, ...otherwise].flatMap((operation) => scopesInNested(operation)),
  ];
}

function scopesInNested<Text>(operation: NestedOperation<Text>): readonly DueScope<Text>[] {
  switch (operation.kind) {
    case "put":
      return touchesKey(operation);
    case "delete":
      return scopesOfKeys(operation.keys);
    case "read":
      // No removal changes an earlier revision.
      return operation.revision === 0 ? scopesOfKeys(operation.keys) : [];
    case "transaction":
      return scopesOfNested(operation.transaction);
    default:
      return unreachable(operation);
  }
}

function scopesOfKeys<Text>(keys: Keys<Text>): readonly DueScope<Text>[] {
  return "key" in keys ? touchesKey(keys) : touchesRange(keys);
}
