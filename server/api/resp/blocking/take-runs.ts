/**
 * Executes the runs of take-plan.ts for one connection. Whatever a run leaves undone is sent again,
 * and takes.ts does all waiting. As with a lone pop, the elements survive the leader
 * (remembered-take.ts), and are given back if their client has gone.
 */

import { encodeRun, type RunDone, type StepResult } from "../../../kv/index.ts";
import { carriedLimitOf } from "../../access/value-limit.ts";
import type { Elements } from "../action.ts";
import { answerWrite } from "../execution/blocks.ts";
import { failureText, UNKNOWN } from "../execution/refusals.ts";
import type { Reply } from "../wire/reply.ts";
import { giveBack } from "./giving-back.ts";
import { submitNamed, type TakeOutcome } from "./remembered-take.ts";
import { type CommandAt, type Planned, planTakeRun } from "./take-plan.ts";
import type { TakeParts } from "./takes.ts";

/** A client that has closed its sending side may have gone. */
export type Presence = "there" | "half-closed" | "gone";

export interface TakeClient {
  readonly reply: Reply;
  readonly presence: () => Presence;
  /** With `isCut`, some of the executed commands have no reply, so the connection must end. */
  readonly done: (executed: number, isCut: boolean) => void;
}

interface TakeRunParts extends TakeParts {
  readonly valueBytesMax: () => number;
}

type Executed = Planned & { readonly result: StepResult };

export class TakeRuns {
  readonly #parts: TakeRunParts;
  /** How many of the next pops are sent unbatched, because a run has executed no command. */
  #aloneLeft = 0;

  constructor(parts: TakeRunParts) {
    this.#parts = parts;
  }

  /** Returns nothing if the next commands must be executed unbatched. */
  plan(commandAt: CommandAt): readonly Planned[] {
    const { store, waiting } = this.#parts;
    if (this.#aloneLeft === 0) return planTakeRun(commandAt, store.reader, waiting);
    this.#aloneLeft -= 1;
    return [];
  }

  start(run: readonly Planned[], client: TakeClient): void {
    const { store, valueBytesMax } = this.#parts;
    const steps = run.map(({ step }) => step);
    const limit = carriedLimitOf(valueBytesMax(), store.reader);
    submitNamed(
      this.#parts,
      (requestKey) => encodeRun(steps, { requestKey, valueBytesMax: limit }),
      (outcome) => this.#end(run, outcome, client),
    );
  }

  #end(run: readonly Planned[], outcome: TakeOutcome, client: TakeClient): void {
    if (outcome.kind === "unknown") {
      for (const _command of run) client.reply.error(UNKNOWN);
      client.done(run.length, false);
      return;
    }
    const result = outcome.kind === "applied" ? outcome.result : undefined;
    const executed = executedOf(run, result?.kind === "run" ? result.results : []);
    if (executed.length === 0) {
      // A refusal may concern only some commands, and would recur for each shorter run.
      const isPassing = result?.kind === "run" || (result?.kind === "deferred" && !result.isLong);
      this.#aloneLeft = isPassing ? 1 : run.length;
    }
    const answered = answerableOf(executed, client.presence());
    for (const one of executed.slice(0, answered)) answer(one, client.reply);
    // Push back in reverse order, which restores the original order of the elements.
    for (const one of executed.slice(answered).reverse()) this.#giveBack(one);
    client.done(executed.length, answered < executed.length);
  }

  #giveBack(one: Executed): void {
    const taken = takenIn(one.result);
    if (taken === undefined || !("key" in one)) return;
    const { action, key, expiresAt } = one;
    const operation = action.giveBack?.(key, taken);
    if (operation !== undefined)
      giveBack(this.#parts, { key, operation, expiresAt, isLarge: false });
  }
}

/** Returns the commands before the first one that did nothing and has no reply yet. */
function executedOf(run: readonly Planned[], results: RunDone["results"]): readonly Executed[] {
  const executed: Executed[] = [];
  for (const [at, planned] of run.entries()) {
    const result = ownResultIn(results[at]);
    if (result === undefined) break;
    const isEmpty = result.kind === "elements" && result.items.length === 0;
    if (isEmpty && "key" in planned && !planned.mayFindNothing) break;
    executed.push({ ...planned, result });
  }
  return executed;
}

/** Undefined if the log has stopped before the step, or if its conditions have failed. */
function ownResultIn(step: RunDone["results"][number] | undefined): StepResult | undefined {
  if (step?.kind === "refused") return step;
  return step?.kind === "transaction" && step.results !== "omitted" ? step.results[0] : undefined;
}

/** A blocking pop gives nothing to a client that may have gone. */
function answerableOf(executed: readonly Executed[], presence: Presence): number {
  if (presence !== "half-closed") return presence === "there" ? executed.length : 0;
  const at = executed.findIndex(
    ({ action }) =>
      action.kind === "take" && action.waitMs !== undefined && action.giveBack !== undefined,
  );
  return at === -1 ? executed.length : at;
}

function takenIn(result: StepResult): Elements | undefined {
  return result.kind === "elements" && result.items.length > 0 ? result : undefined;
}

function answer(one: Executed, reply: Reply): void {
  const { result } = one;
  const taken = takenIn(result);
  if (!("key" in one)) answerWrite(one.action, result, reply);
  else if (taken !== undefined) one.action.answer(one.key, taken, reply);
  else if (result.kind === "refused") reply.error(failureText(result));
  else one.action.answerNone(reply);
}
