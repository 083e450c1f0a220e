/**
 * Executes the commands that take elements from the first of several keys, and may wait for some.
 *
 * The state here only shows where to try: the log decides who gets an element. Whoever finds none
 * looks again after a linearizable read, and waits if there is still nothing.
 *
 * - An election does not end a wait: what was certainly not done is tried again for some seconds.
 * - An element that was taken when the leader died still reaches its client (remembered-take.ts).
 * - If the client has gone before its elements came, they are given back.
 */

import type { ByteString } from "../../../kv/index.ts";
import { OVERLOADS, type ReadRefusal } from "../../../replica/outcome.ts";
import { keyScope, readShowing } from "../../due/shown.ts";
import type { Elements, Take } from "../action.ts";
import { unchanged } from "../commands/derived.ts";
import type { PatientStore } from "../execution/patience.ts";
import { failureText, readRefusalText, UNKNOWN, WRONG_TYPE } from "../execution/refusals.ts";
import { giveBack } from "./giving-back.ts";
import { type OnWait, type PendingParts, PendingReply, type WriteReply } from "./pending-reply.ts";
import { submitTake } from "./remembered-take.ts";
import type { Waiter } from "./waiting.ts";

/** For about as long as it takes to choose a leader several times. */
const AGAIN_MS = 200;
const AGAIN_TIMES_MAX = 25;
const PASSING: ReadonlySet<string> = new Set([
  "no-leader",
  "not-leader",
  "overloaded",
  ...OVERLOADS,
  "timeout",
  "behind",
  "beyond",
  "expiring",
]);

export interface TakeParts extends PendingParts {
  readonly store: PatientStore;
}

/** Executes one command, with its attempts and waits, until it has a reply. */
export class TakeCall {
  readonly #parts: TakeParts;
  readonly #action: Take;
  readonly #pending: PendingReply;
  readonly #waiter: Waiter;
  #refusals = 0;

  constructor(parts: TakeParts, action: Take, done: (answer: WriteReply) => void) {
    this.#parts = parts;
    this.#action = action;
    this.#pending = new PendingReply(parts, action, done);
    const { of, keys } = action;
    this.#waiter = {
      of,
      keys,
      wake: (tried) => this.#try(tried),
      lost: (text) => this.#pending.lost(text),
    };
  }

  start(onWait: OnWait): PendingReply {
    this.#pending.start(onWait);
    this.#try(() => {});
    return this.#pending;
  }

  /** `after` is called when this attempt is over. */
  #try(after: () => void): void {
    this.#pending.trying();
    const place = this.#find();
    if (typeof place === "number") this.#take(place, after);
    else this.#look(after);
  }

  /** Returns the first key with elements, as far as this node knows. */
  #find(): number | "nothing" | "wrong-type" {
    const { keys, of } = this.#action;
    const { withCollections } = this.#parts.store.reader;
    for (const [at, key] of keys.entries()) {
      const record = withCollections.get(key);
      if (record === undefined) continue;
      if (record.collection?.kind === of) {
        if (this.#hasSome(key)) return at;
        // A client that is already blocked ignores keys of other types.
      } else if (!this.#pending.hasPlaces) return "wrong-type";
    }
    return "nothing";
  }

  /** A blocking command leaves elements to earlier waiters. Other commands take any. */
  #hasSome(key: ByteString): boolean {
    const { of, waitMs } = this.#action;
    const { waiting, store } = this.#parts;
    if (waitMs !== undefined) return waiting.hasFree(key, this.#waiter);
    return store.reader.withCollections.get(key)?.collection?.kind === of;
  }

  #look(after: () => void): void {
    const request = readShowing(() => this.#action.keys.map(keyScope));
    this.#parts.store.read(request, (outcome) => {
      if (this.#pending.isOver) return after();
      // A client that has just come can still go to another node.
      if (outcome.kind === "refused") {
        return this.#refused(outcome.reason, this.#pending.hasPlaces, after);
      }
      this.#refusals = 0;
      const place = this.#find();
      if (typeof place === "number") return this.#take(place, after);
      if (place === "wrong-type") {
        this.#pending.fail(WRONG_TYPE);
        return after();
      }
      this.#pending.wait(this.#waiter);
      after();
    });
  }

  #take(at: number, after: () => void): void {
    const { store } = this.#parts;
    const { keys, operation, answer } = this.#action;
    const key = keys[at] ?? "";
    const expiresAt = store.reader.withCollections.get(key)?.expiresAt ?? 0;
    const earlier = keys.slice(0, at);
    const compares = unchanged(earlier, store.reader.revision);
    const transaction = { compares, whenMet: [operation(key)], otherwise: [] };
    submitTake(this.#parts, transaction, (outcome, isLarge) => {
      if (outcome.kind === "undone") return this.#look(after);
      if (outcome.kind === "not-applied") return this.#refused(outcome.reason, true, after);
      if (outcome.kind === "unknown") {
        this.#pending.fail(UNKNOWN);
        return after();
      }
      const { result } = outcome;
      // The condition on the earlier keys was overtaken by a compaction, so nothing was taken.
      if (result.kind === "refused" && result.reason !== "compacted") {
        this.#pending.fail(failureText(result));
        return after();
      }
      const [taken] =
        result.kind === "transaction" && result.results !== "omitted" ? result.results : [];
      if (taken?.kind !== "elements" || taken.items.length === 0) return this.#look(after);
      if (this.#pending.isOver) this.#giveBack(key, taken, expiresAt, isLarge);
      this.#pending.answer((reply) => answer(key, taken, reply));
      after();
    });
  }

  /** Nothing was done. */
  #refused(reason: ReadRefusal, mayRepeat: boolean, after: () => void): void {
    const { waitMs, answerNone } = this.#action;
    this.#refusals += 1;
    const isPassing = PASSING.has(reason) && this.#refusals <= AGAIN_TIMES_MAX;
    if (this.#pending.isOver) after();
    else if (waitMs === undefined || !mayRepeat || !isPassing) {
      this.#pending.fail(readRefusalText(reason, this.#parts.store));
      after();
    } else if (this.#pending.isLate) {
      this.#pending.answer(answerNone);
      after();
    } else {
      this.#parts.clock.after(AGAIN_MS, () => (this.#pending.isOver ? after() : this.#try(after)));
    }
  }

  #giveBack(key: ByteString, taken: Elements, expiresAt: number, isLarge = false): void {
    const operation = this.#action.giveBack?.(key, taken);
    if (operation !== undefined) giveBack(this.#parts, { key, operation, expiresAt, isLarge });
  }
}
