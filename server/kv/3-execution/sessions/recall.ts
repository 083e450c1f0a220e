/** Converts the result of a write into what its session remembers, and back for a retry. */

import { unreachable } from "../../../../raft/index.ts";
import type { Features } from "../../../platform/features.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import type { ExecutableCommand } from "../../2-commands/command/command-decoder.ts";
import { keysWrittenBy } from "../operations/table.ts";
import { fromNumbers, toNumbers, type WriteResult } from "./remembered-result.ts";
import type { Remembered } from "./session.ts";
import { decodeWhole, encodeWhole } from "./whole-answer.ts";

/** Results that numbers do not describe completely. */
const HAVE_RECORDS: ReadonlySet<WriteResult["kind"]> = new Set([
  "transaction",
  "record",
  "range",
  "elements",
  "described",
]);

/**
 * The jobs of a claim may have megabytes, but stay in their queue, so only their ids are kept. A
 * claim without jobs is not remembered, so that its request can try another command or queue.
 */
export function remember(
  result: WriteResult,
  command: ExecutableCommand,
  { hasRepeatedClaims }: Features,
): Remembered | undefined {
  if (!hasRepeatedClaims || !isClaim(command)) return rememberAll(result, command);
  if (result.kind !== "elements" || result.items.length === 0) return undefined;
  const items = result.items.map((job) => job && { ...job, value: "" });
  return rememberAll({ ...result, items }, command);
}

function isClaim(command: ExecutableCommand): boolean {
  if (command.kind !== "operation") return false;
  return command.operation.kind === "change-queue" && command.operation.change.does === "claim";
}

/** Numbers describe a plain write completely: the records are in the store, or deleted. */
function rememberAll(result: WriteResult, { author }: ExecutableCommand): Remembered {
  const isPlain = !HAVE_RECORDS.has(result.kind) && !("violation" in result);
  const whole = isPlain ? undefined : encodeWhole(result)?.toString("latin1");
  return { result: toNumbers(result), whole, author };
}

/** Rebuilds a remembered result, with the current record if that record is still unchanged. */
export function recall(
  remembered: Remembered,
  command: ExecutableCommand,
  records: RecordView,
): WriteResult {
  if (remembered.whole !== undefined) return decodeWhole(remembered.whole);
  const result = fromNumbers(remembered.result);
  const operation = command.kind === "operation" ? command.operation : command;
  switch (result.kind) {
    case "condition-failed": {
      // The record of the target is shown.
      const key = operation.kind === "transaction" ? undefined : keysWrittenBy(operation).at(-1);
      const current = key === undefined ? undefined : records.find(key);
      const isSame = current !== undefined && current.revision === result.currentRevision;
      return isSame ? { ...result, current: current.copy() } : result;
    }
    case "put":
      if (!wantsPrevious(operation)) return result;
      return { ...result, previous: result.version === 1 ? undefined : "omitted" };
    case "deleted":
      if (!wantsPrevious(operation) || result.deleted === 0) return result;
      return { ...result, previous: "omitted" };
    case "record":
    case "range":
    case "number":
    case "rate":
    case "elements":
    case "changed":
    case "described":
    case "refused":
    case "transaction":
      return result;
    default:
      return unreachable(result);
  }
}

function wantsPrevious(operation: object): boolean {
  return "wantPrevious" in operation && operation.wantPrevious === true;
}
