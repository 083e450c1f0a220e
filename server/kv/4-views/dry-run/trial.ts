/**
 * Below feature level 6, lets the leader try a block (`MULTI`) on a draft before it appends it.
 *
 * The log only predicts the size of a block, from the state before its first step. A step may still
 * meet a limit or a quota, and the log then goes on with the next one: the read of a list fails,
 * and its deletion is done. That is the meaning of such entries, so the leader keeps them out of
 * the log.
 *
 * At every level, it does the same with a transaction that may meet a limit of a stream half-way.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { Clocks } from "../../1-store/text/value.ts";
import { type Command, decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Block, Operation, Run, Transaction } from "../../2-commands/command/operation.ts";
import {
  beginsWithBlock,
  isSystemWrite,
  mayChangeStreamInSteps,
} from "../../2-commands/command/wide-command.ts";
import type { Refused, RunDone } from "../../2-commands/results/result.ts";
import { recordsPerElement } from "../../3-execution/collections/picked.ts";
import { limitMetInBlock } from "../../3-execution/transaction/limit-met.ts";
import { LEVEL_5_LIMITS, PAGED_LIMITS } from "../../3-execution/transaction/limits.ts";
import type { Draft } from "../draft/draft.ts";
import type { KvReader } from "../reader/reader.ts";
import { mayMeetStreamLimit } from "./stream-trial.ts";

type Refusal = "over-quota" | "too-large";

export class BlockTrials {
  readonly #reader: KvReader;
  readonly #clocks: Clocks;

  constructor(reader: KvReader, clocks: Clocks) {
    this.#reader = reader;
    this.#clocks = clocks;
  }

  mayChangeQuotas(command: Uint8Array): boolean {
    return isSystemWrite(command);
  }

  /** Redis connections put a block first in its run, so that other runs are not decoded here. */
  isNeeded(command: Uint8Array, areQuotasKnown: boolean): boolean {
    if (mayChangeStreamInSteps(command)) {
      const decoded = decodeCommand(command);
      return (
        decoded.kind === "transaction" && mayMeetStreamLimit(decoded.transaction, this.#reader)
      );
    }
    if (!beginsWithBlock(command) || this.#reader.budget !== undefined) return false;
    const isPredictable = areQuotasKnown && this.#reader.quotas.length === 0;
    return runIn(decodeCommand(command)).run.some(
      (part) => part.kind === "block" && hasSeveralSteps(part) && !(isPredictable && isFixed(part)),
    );
  }

  /** Each trial sees the effects of the earlier ones that were not refused. */
  begin(): { readonly isFull: boolean; refusalOf(command: Uint8Array): Refusal | undefined } {
    const { clusterTime, wallTimeMs } = this.#clocks;
    const draft = this.#reader.draft(clusterTime, 0, wallTimeMs);
    // The draft does not know whether the log will execute a transaction, or repeat its answer.
    let hasTransaction = false;
    return {
      get isFull() {
        return hasTransaction || draft.isFull;
      },
      refusalOf: (command) => {
        const decoded = decodeCommand(command);
        if (decoded.kind === "transaction") {
          hasTransaction = true;
          return isDoneInPart(draft, decoded.transaction) ? "too-large" : undefined;
        }
        const { run, author } = runIn(decoded);
        const reason = limitInBlocks(run, draft.run(run, author));
        if (reason === undefined) draft.keep();
        else draft.undo();
        return reason && (reason === "over-quota" ? reason : "too-large");
      },
    };
  }
}

/** A malformed command does nothing. */
function runIn(command: Command): { readonly run: Run; readonly author: number } {
  return command.kind === "run" ? command : { run: [], author: 0 };
}

/** A transaction that is refused as a whole goes into the log, which remembers that answer. */
function isDoneInPart(draft: Draft, transaction: Transaction): boolean {
  const run = [{ kind: "transaction", transaction }] as const;
  const [done] = draft.run(run, 0, PAGED_LIMITS).results;
  if (done?.kind !== "transaction" || done.results === "omitted") return false;
  return done.results.some(({ kind }) => kind === "refused");
}

function limitInBlocks(run: Run, { results }: RunDone): Refused["reason"] | undefined {
  for (const [at, done] of results.entries()) {
    const part = run[at];
    const reason = part && limitMetInBlock(part, done);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** One step does everything or nothing by itself. */
function hasSeveralSteps({ steps }: Block): boolean {
  return steps.length > 1;
}

/** Whether the block is within the limits if the log predicts that, whatever the keys have. */
function isFixed({ steps }: Block): boolean {
  const operations = steps.flatMap((step) =>
    step.kind === "operation"
      ? step.operation
      : [...step.transaction.whenMet, ...step.transaction.otherwise],
  );
  // Names count for nothing in the prediction if an earlier step creates their collection.
  const named = operations.reduce((sum, operation) => sum + recordsNamedBy(operation), 0);
  return named <= LEVEL_5_LIMITS.elementsMax && operations.every(hasFixedSize);
}

function recordsNamedBy(operation: Operation): number {
  if (operation.kind !== "take" || operation.pick.by !== "name") return 0;
  return operation.pick.names.length * recordsPerElement(operation.of);
}

function hasFixedSize(operation: Operation): boolean {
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
      return operation.values.every((value) => fitsElement(value));
    case "set-elements":
      return operation.elements.every(({ name, value }) => fitsElement(name, value));
    default:
      return false;
  }
}

function fitsElement(...parts: readonly ByteRange[]): boolean {
  return parts.reduce((sum, { from, to }) => sum + to - from, 0) <= LEVEL_5_LIMITS.valueBytesMax;
}
