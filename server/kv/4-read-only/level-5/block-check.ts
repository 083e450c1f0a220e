/**
 * Below feature level 6, the leader tries a block (`MULTI`) on a draft before it appends the block.
 *
 * The log only predicts the size of a block, from the state before its first step. A step may still
 * meet a limit or a quota, and the log then continues with the next step: for example, the read of
 * a list fails, but the list is deleted. The meaning of such entries is frozen, so the leader keeps
 * them out of the log.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { type Command, decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Block, Operation, Run } from "../../2-commands/command/operation.ts";
import { beginsWithBlock } from "../../2-commands/command/wide-command.ts";
import type { Refused, RunDone } from "../../2-commands/results/result.ts";
import { recordsPerElement } from "../../3-execution/formats/head.ts";
import { limitMetInBlock } from "../../3-execution/limits/limit-met.ts";
import type { CommandLimits } from "../../3-execution/limits/limits.ts";
import type { Draft } from "../draft/draft.ts";
import type { KvReader } from "../reader/reader.ts";
import { Level5Draft } from "./draft.ts";

/** Redis connections put a block first in its run, so other runs need not be decoded here. */
export function needsBlockDryRun(
  command: Uint8Array,
  reader: KvReader,
  areQuotasKnown: boolean,
): boolean {
  if (!beginsWithBlock(command)) return false;
  const isPredictable = areQuotasKnown && reader.quotas.length === 0;
  return runIn(decodeCommand(command)).run.some(
    (part) =>
      part.kind === "block" &&
      hasSeveralSteps(part) &&
      !(isPredictable && isFixed(part, reader.limits)),
  );
}

/**
 * Returns why the log would execute a block only in part. Otherwise the draft keeps the changes.
 */
export function refusalOfBlocks(
  draft: Draft,
  command: Command,
): "over-quota" | "too-large" | undefined {
  // The level may have risen while the command waited for its dry run.
  if (!(draft instanceof Level5Draft)) return undefined;
  const { run, author } = runIn(command);
  const reason = limitInBlocks(run, draft.run(run, author));
  if (reason === undefined) draft.keep();
  else draft.undo();
  return reason && (reason === "over-quota" ? reason : "too-large");
}

/** A malformed command does nothing. */
function runIn(command: Command): { readonly run: Run; readonly author: number } {
  return command.kind === "run" ? command : { run: [], author: 0 };
}

function limitInBlocks(run: Run, { results }: RunDone): Refused["reason"] | undefined {
  for (const [at, done] of results.entries()) {
    const part = run[at];
    const reason = part && limitMetInBlock(part, done);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** A single step is atomic anyway. */
function hasSeveralSteps({ steps }: Block): boolean {
  return steps.length > 1;
}

/** Whether the log's prediction of the block's size is reliable, whatever the keys contain. */
function isFixed({ steps }: Block, limits: CommandLimits): boolean {
  const operations = steps.flatMap((step) =>
    step.kind === "operation"
      ? step.operation
      : [...step.transaction.whenMet, ...step.transaction.otherwise],
  );
  // The prediction ignores names if an earlier step of the block creates their collection.
  const named = operations.reduce((sum, operation) => sum + recordsNamedBy(operation), 0);
  return (
    named <= limits.elementsMax && operations.every((operation) => hasFixedSize(operation, limits))
  );
}

function recordsNamedBy(operation: Operation): number {
  if (operation.kind !== "take" || operation.pick.by !== "name") return 0;
  return operation.pick.names.length * recordsPerElement(operation.of);
}

function hasFixedSize(operation: Operation, limits: CommandLimits): boolean {
  switch (operation.kind) {
    case "put":
    case "delete":
      return !operation.wantPrevious;
    case "add":
    case "describe":
    case "set-expiry":
      return true;
    case "elements":
      return operation.shows === "count" && operation.pick.by === "rank";
    case "take":
      return operation.shows === "count" && operation.pick.by === "name";
    case "push":
      return operation.values.every((value) => fitsElement(limits, value));
    case "set-elements":
      return operation.elements.every(({ name, value }) => fitsElement(limits, name, value));
    default:
      return false;
  }
}

function fitsElement(limits: CommandLimits, ...parts: readonly ByteRange[]): boolean {
  return parts.reduce((sum, { from, to }) => sum + to - from, 0) <= limits.valueBytesMax;
}
