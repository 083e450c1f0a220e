/**
 * The reply to a command that may wait: the command finds something, its time is up, the node
 * cannot serve it any more, or its client goes.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { Rest } from "../execution/steps.ts";
import type { Reply } from "../wire/reply.ts";
import type { Waiter, Waiting } from "./waiting.ts";

export type WriteReply = (reply: Reply) => Rest;

/** Is called when a command begins to wait, with a function that ends its time. */
export type OnWait = (endWait: () => void) => void;

export interface PendingParts {
  readonly clock: Pick<Clock, "after">;
  readonly waiting: Waiting;
}

/** When the command gives up, and its reply then. */
interface Patience {
  readonly waitMs: number | undefined;
  readonly answerNone: WriteReply;
}

export class PendingReply {
  readonly #parts: PendingParts;
  readonly #patience: Patience;
  readonly #done: (answer: WriteReply) => void;
  #onWait: OnWait | undefined;
  #timer: Timer | undefined;
  /** Leaves the places at all keys. */
  #leave: (() => void) | undefined;
  #isTrying = false;
  #isLate = false;
  #isOver = false;

  constructor(parts: PendingParts, patience: Patience, done: (answer: WriteReply) => void) {
    this.#parts = parts;
    this.#patience = patience;
    this.#done = done;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Whether the timeout has passed while an attempt is still in progress. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /** Whether the command has places at its keys. */
  get hasPlaces(): boolean {
    return this.#leave !== undefined;
  }

  start(onWait: OnWait): void {
    this.#onWait = onWait;
    const { waitMs } = this.#patience;
    if (waitMs === undefined || !Number.isFinite(waitMs)) return;
    this.#timer = this.#parts.clock.after(waitMs, () => this.#timeIsUp());
  }

  /** An attempt begins. */
  trying(): void {
    this.#isTrying = true;
  }

  /** The attempt found nothing. Must be called in the turn in which there was nothing. */
  wait(waiter: Waiter): void {
    this.#isTrying = false;
    const { waitMs, answerNone } = this.#patience;
    if (waitMs === undefined || this.#isLate) this.answer(answerNone);
    else if (this.#leave === undefined && !this.#isOver) {
      this.#leave = this.#parts.waiting.join(waiter);
      this.#onWait?.(() => this.#timeIsUp());
    }
  }

  answer(answer: WriteReply): void {
    if (this.#isOver) return;
    this.#end();
    this.#done(answer);
  }

  fail(text: string): void {
    this.answer((reply) => reply.error(text));
  }

  /** The node cannot serve those who wait. An attempt has its own end. */
  lost(text: string): void {
    if (!this.#isTrying) this.fail(text);
  }

  /** Returns false if it will have its reply soon, for which the client is still there. */
  cancel(isThere: boolean): boolean {
    if (isThere && this.#isTrying) {
      this.#isLate = true;
      return false;
    }
    this.#end();
    return true;
  }

  #end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#leave?.();
  }

  #timeIsUp(): void {
    this.#isLate = true;
    // An attempt in progress may still take elements, which must not be lost.
    if (!this.#isTrying) this.answer(this.#patience.answerNone);
  }
}
