/**
 * Computes by how many bytes, as counted for limits on the state, commands would increase the
 * records if they were executed now; negative if they free space. For a transaction, whose
 * operations write no key twice, the result is never too low.
 */

import { unreachable } from "../../../../raft/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { Command } from "../../2-commands/command/command-decoder.ts";
import type {
  NestedOperation,
  NestedTransaction,
} from "../../2-commands/command/nested-transaction.ts";
import type { Operation, Run, Transaction } from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { grownByPut, grownByRemoval } from "../operations/grown.ts";
import { rowOf } from "../operations/table.ts";
import { grownByJobs } from "../queues/queue-limits.ts";
import { emptyStreamBytes } from "../streams/stream-sizes.ts";
import type { Grown } from "../system/usage.ts";

interface CountedKeys extends KeyStores {
  /** How much less the record of an element counts against the limit than against quotas. */
  readonly savedBytes: number;
  /** Whether the growth of a key counts; by default that of every key. */
  readonly counts?: (key: ByteRange) => boolean;
}

function bytesOf({ savedBytes, counts }: CountedKeys, { key, bytes, elements = 0 }: Grown): number {
  return counts?.(key) === false ? 0 : bytes - elements * savedBytes;
}

export function growthOfCommand(keys: CountedKeys, command: Command): number {
  switch (command.kind) {
    case "put":
    case "delete":
      return growthOfOperation(keys, command);
    case "operation":
      return growthOfOperation(keys, command.operation);
    case "transaction":
      return growthOfTransaction(keys, command.transaction);
    case "run":
      return growthOfRun(keys, command.run);
    case "nested":
      return growthOfNested(keys, command.transaction);
    default:
      return 0;
  }
}

function growthOfOperation(keys: CountedKeys, operation: Operation): number {
  return grownBy(keys, operation).reduce((sum, grown) => sum + bytesOf(keys, grown), 0);
}

/** Whether a command may add consumers or pending entries to a stream. */
export function mayGrowConsumerGroup(keys: KeyStores, command: Command): boolean {
  const isWork = (operation: Operation): boolean =>
    grownBy(keys, operation).some((grown) => grown.isWork === true);
  const hasWork = ({ whenMet, otherwise }: Transaction): boolean =>
    whenMet.some(isWork) || otherwise.some(isWork);
  if (command.kind === "operation") return isWork(command.operation);
  if (command.kind === "transaction") return hasWork(command.transaction);
  if (command.kind !== "run") return false;
  return command.run
    .flatMap((part) => (part.kind === "block" ? part.steps : [part]))
    .some((step) =>
      step.kind === "operation" ? isWork(step.operation) : hasWork(step.transaction),
    );
}

export function grownBy(keys: KeyStores, operation: Operation): readonly Grown[] {
  return rowOf(operation).growth(keys, operation);
}

/** Each operation on an absent stream counts the new stream's head. Counts that head only once. */
export function grownTogether(keys: KeyStores, operations: readonly Operation[]): readonly Grown[] {
  const created = new TextSet();
  return operations.flatMap((operation) =>
    grownBy(keys, operation).map((grown) => {
      const isJob = operation.kind === "add-job";
      if (!(isJob || operation.kind === "change-stream") || grown.keys === 0) return grown;
      const { key, bytes } = grown;
      if (created.has(textOf(key))) {
        const sharedBytes = isJob ? grownByJobs(keys, key, 0).bytes : emptyStreamBytes(key);
        return { key, bytes: bytes - sharedBytes, keys: 0 };
      }
      created.add(textOf(key));
      return grown;
    }),
  );
}

/** Uses the branch that grows more, since it is not known which one will be executed. */
function growthOfTransaction(keys: CountedKeys, { whenMet, otherwise }: Transaction): number {
  const [first, second] = [whenMet, otherwise].map((operations) =>
    operations.reduce((sum, operation) => sum + growthOfOperation(keys, operation), 0),
  );
  return Math.max(first ?? 0, second ?? 0);
}

/** Uses the branch that grows more in each transaction, as above. */
function growthOfNested(keys: CountedKeys, { whenMet, otherwise }: NestedTransaction): number {
  const growthOf = (operation: NestedOperation): number => {
    switch (operation.kind) {
      case "put":
        return operation.value === undefined
          ? 0
          : bytesOf(keys, grownByPut(keys, operation.key, lengthOf(operation.value)));
      case "delete":
        return "key" in operation.keys
          ? bytesOf(keys, grownByRemoval(keys, operation.keys.key))
          : 0;
      case "read":
        return 0;
      case "transaction":
        return growthOfNested(keys, operation.transaction);
      default:
        return unreachable(operation);
    }
  };
  const [first, second] = [whenMet, otherwise].map((operations) =>
    operations.reduce((sum, operation) => sum + growthOf(operation), 0),
  );
  return Math.max(first ?? 0, second ?? 0);
}

/** The steps may write a key twice, so space that one of them frees is not counted. */
function growthOfRun(keys: CountedKeys, run: Run): number {
  let growth = 0;
  for (const part of run) {
    for (const step of part.kind === "block" ? part.steps : [part]) {
      const one =
        step.kind === "operation"
          ? growthOfOperation(keys, step.operation)
          : growthOfTransaction(keys, step.transaction);
      growth += Math.max(0, one);
    }
  }
  return growth;
}
