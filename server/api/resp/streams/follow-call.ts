/**
 * Executes XREAD and XREADGROUP with BLOCK. Who finds nothing waits for changes of the streams
 * (blocking/waiting.ts), and tries again. For a group, the log decides who gets an entry.
 */

import { encodeRun, type PausableReader } from "../../../kv/index.ts";
import { keyScope, readShowing } from "../../due/shown.ts";
import type { Follow } from "../action.ts";
import { type OnWait, PendingReply, type WriteReply } from "../blocking/pending-reply.ts";
import type { TakeParts } from "../blocking/takes.ts";
import type { Waiter } from "../blocking/waiting.ts";
import { evaluate } from "../execution/found.ts";
import { failureText, readRefusalText, refusalText, UNKNOWN } from "../execution/refusals.ts";
import { finish } from "../execution/steps.ts";

const STREAM_GONE = "UNBLOCKED the stream key no longer exists";

/** Executes one command, with its attempts and waits, until it has a reply. */
export class FollowCall {
  readonly #parts: TakeParts;
  readonly #reader: PausableReader;
  readonly #action: Follow;
  readonly #pending: PendingReply;
  readonly #waiter: Waiter;
  /** An attempt of a consumer has found its stream without new entries. */
  #hasBlocked = false;

  /** The answer may read further pages from `reader`. */
  constructor(
    parts: TakeParts,
    reader: PausableReader,
    action: Follow,
    done: (answer: WriteReply) => void,
  ) {
    this.#parts = parts;
    this.#reader = reader;
    this.#action = action;
    this.#pending = new PendingReply(parts, action, done);
    this.#waiter = {
      of: "stream",
      keys: action.keys,
      group: action.group,
      wake: (tried) => this.#try(tried),
      hasMore: (key, others) => this.#hasMore(key, others),
      lost: (text) => this.#pending.lost(text),
    };
  }

  start(onWait: OnWait): PendingReply {
    this.#pending.start(onWait);
    this.#try(() => {});
    return this.#pending;
  }

  /** Must be called within a granted read, or when something was applied. */
  #hasMore(key: string, others: number): boolean {
    return this.#action.hasMore(key, others, (operation) => {
      const found = finish(evaluate(this.#reader, [operation]));
      return "kind" in found ? undefined : found[0];
    });
  }

  /** `after` is called when this attempt is over. */
  #try(after: () => void): void {
    this.#pending.trying();
    const attempt = this.#action.attempt();
    if (attempt.isWriting) {
      this.#write(attempt, after);
      return;
    }
    this.#read((): void => {
      const found = finish(evaluate(this.#reader, attempt.operations));
      if ("kind" in found) this.#pending.fail(failureText(found));
      else {
        const answer = attempt.understand(found);
        if (answer === undefined) this.#pending.wait(this.#waiter);
        else this.#pending.answer(answer);
      }
    }, after);
  }

  #read(work: () => void, after: () => void): void {
    const request = readShowing(() => this.#action.keys.map(keyScope));
    this.#parts.store.read(request, (outcome) => {
      if (outcome.kind === "refused")
        this.#pending.fail(readRefusalText(outcome.reason, this.#parts.store));
      else if (!this.#pending.isOver) work();
      after();
    });
  }

  #write(attempt: ReturnType<Follow["attempt"]>, after: () => void): void {
    const { operations: whenMet, understand, refusal } = attempt;
    const transaction = { compares: [], whenMet, otherwise: [] };
    const command = encodeRun([{ kind: "transaction", transaction }], {});
    this.#parts.store.submit({ command, forward: true }, (outcome) => {
      if (outcome.kind !== "applied") {
        this.#pending.fail(outcome.kind === "unknown" ? UNKNOWN : refusalText(outcome.reason));
        return after();
      }
      const [result] = outcome.result.kind === "run" ? outcome.result.results : [outcome.result];
      if (result?.kind === "refused") {
        const isMissing = result.reason === "no-such-key" || result.reason === "no-such-group";
        const isGone = result.reason === "no-such-key" || result.reason === "wrong-type";
        if (isGone && this.#hasBlocked) this.#pending.fail(STREAM_GONE);
        else this.#pending.fail(isMissing ? refusal(result.at) : failureText(result));
        return after();
      }
      const results = result?.kind === "transaction" ? result.results : "omitted";
      const answer = results === "omitted" ? undefined : understand(results);
      if (answer !== undefined) {
        this.#pending.answer(answer);
        return after();
      }
      this.#hasBlocked = true;
      // Something may have come since then.
      this.#read(() => {
        const hasMore = this.#action.keys.some((key) => this.#hasMore(key, 0));
        if (hasMore && !this.#pending.hasPlaces && !this.#pending.isLate) this.#try(() => {});
        else this.#pending.wait(this.#waiter);
      }, after);
    });
  }
}
