/**
 * Results are sent and remembered without keys, because the command has them. This file finds the
 * keys to show in an answer.
 */

import { textOf } from "../../1-store/bytes/byte-range.ts";
import { nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Operation } from "../command/operation.ts";
import type { WideCommand } from "../command/wide-command.ts";
import type { KeyedAnswer } from "./result.ts";

/**
 * Returns the key to show with the result of an operation in a transaction; empty if none is shown.
 */
export function shownKey(operation: Operation): ByteString {
  const { kind } = operation;
  return kind === "get" || kind === "add" || kind === "append" ? nameOf(textOf(operation.key)) : "";
}

/** Returns one key for each result of the answer. */
export function shownKeysOf(command: WideCommand, answer: KeyedAnswer): readonly ByteString[] {
  if (command.kind === "operation") {
    // The id of a new job is shown without the right to read the queue.
    if (command.operation.kind === "add-job") return [];
    return "key" in command.operation ? [nameOf(textOf(command.operation.key))] : [];
  }
  if (command.kind !== "transaction" || answer.kind !== "transaction") return [];
  const { whenMet, otherwise } = command.transaction;
  return (answer.succeeded ? whenMet : otherwise).map(shownKey);
}

/** Returns the database of the keys that an answer shows. A request over HTTP has only one. */
export function shownDatabaseOf(command: WideCommand): number {
  if (command.kind === "operation") return databaseOfOperation(command.operation);
  if (command.kind !== "transaction") return 0;
  const first = command.transaction.whenMet[0] ?? command.transaction.otherwise[0];
  return first === undefined ? 0 : databaseOfOperation(first);
}

function databaseOfOperation(operation: Operation): number {
  return ("key" in operation ? operation.key : operation.start).database ?? 0;
}
