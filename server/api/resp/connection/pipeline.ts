/**
 * Chooses between LOADING and CLUSTERDOWN for a node that cannot serve. Celery survives only
 * LOADING, but redis-py repeats a whole pipeline after it. So no pipeline gets LOADING if an
 * earlier write of it may be applied, and none of its writes is executed after LOADING.
 *
 * The protocol does not mark the end of a pipeline. A request is one command or one transaction,
 * and a pause is a moment at which all input is answered. A pause ends a pipeline only between a
 * single small request and another small one, where no library divides its output.
 *
 * go-redis also repeats a whole pipeline if its first reply begins with TRYAGAIN or CLUSTERDOWN and
 * a space. Later commands may be applied, so that reply gets a colon after its first word.
 */
import type { Clock, MonotonicMs } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail } from "../action.ts";
import { isPublishing } from "../channels/starting.ts";
import type { CompiledCommand } from "../execution/next-run.ts";
import { isSlow, wayOf } from "../execution/runs.ts";
import { QUEUED } from "./transaction.ts";

/** The refusals of SENTINEL end differently, and keep their first word. */
const OUTAGE = /^(?:CLUSTERDOWN(?= .*; nothing was done$)|LOADING(?= this node ))/u;
const REPEATING = /^-(?:TRYAGAIN|CLUSTERDOWN)(?= )/u;
const WORD_BYTES = "-CLUSTERDOWN ".length;
/** redis-py sends a command of over 6,000 bytes apart from those around it. */
const LARGE_BYTES = 4_096;
/** The protocol adds at least this much to each word. */
const FRAME_BYTES = 6;
/** After this time, any pause ends a pipeline that has got LOADING. */
const REFUSED_MS = 10_000;

export class Pipeline {
  readonly #clock: Pick<Clock, "now">;
  readonly #mustStay: () => boolean;
  #hasWritten = false;
  #isWriting = false;
  #refusal: { readonly text: string; readonly untilMs: MonotonicMs } | undefined;
  #isAfterPause = true;
  #hasReplied = false;
  /** Whether the next pause may lie within the pipeline. */
  #mayGoOn = false;

  /** `mustStay` says whether the connection has a state for which it must not be closed. */
  constructor(clock: Pick<Clock, "now">, mustStay: () => boolean) {
    this.#clock = clock;
    this.#mustStay = mustStay;
  }

  /** Only a new connection shows that the client has given up this pipeline. */
  get needsClosing(): boolean {
    return this.#refusal !== undefined && this.#mayGoOn;
  }

  /** Whether the end of the connection might make the library repeat applied writes. */
  get isHalfDone(): boolean {
    return this.#hasWritten && this.#mayGoOn && this.#refusal === undefined;
  }

  paused(): void {
    this.#isAfterPause = true;
    this.#hasReplied = false;
  }

  /** Returns what to send for `replies`. `isAlone` says that only one command has arrived. */
  sending(replies: ByteString, isAlone: boolean): ByteString {
    if (this.#hasReplied || replies === "") return replies;
    this.#hasReplied = true;
    return isAlone ? replies : replies.replace(REPEATING, "$&:");
  }

  sendingPieces([first, ...rest]: readonly Buffer[], isAlone: boolean): readonly Buffer[] {
    if (first === undefined) return rest;
    const beginning = this.sending(first.toString("latin1", 0, WORD_BYTES), isAlone);
    return [Buffer.from(beginning, "latin1"), first.subarray(WORD_BYTES), ...rest];
  }

  received(bytes: number, wordCount: number, isInTransaction: boolean): void {
    const isFirst = this.#isAfterPause;
    this.#isAfterPause = false;
    if (isInTransaction) return;
    const isLarge = bytes + wordCount * FRAME_BYTES >= LARGE_BYTES;
    const isOld = this.#refusal !== undefined && this.#clock.now() >= this.#refusal.untilMs;
    if (isFirst && (isOld || !(this.#mayGoOn || isLarge))) {
      this.#hasWritten = false;
      this.#refusal = undefined;
    }
    this.#mayGoOn = isLarge || !isFirst;
  }

  /** Returns the actions to execute in place of `run`, whose commands are the first of `sent`. */
  begin(run: readonly Action[], sent: readonly CompiledCommand[]): readonly Action[] {
    const refusal = this.#refusal;
    if (refusal !== undefined) {
      return run.map((action, at) =>
        action.kind === "now" && !publishes(action, sent[at]) ? action : fail(refusal.text),
      );
    }
    for (let at = 0; at < run.length && !this.#hasWritten; at += 1) {
      const action = run[at];
      // A message is published even if the rest of its run is refused.
      if (action?.kind === "now") this.#hasWritten = publishes(action, sent[at]);
      else if (action !== undefined) this.#isWriting ||= mayWrite(action);
    }
    return run;
  }

  /** The run has done nothing, and its commands begin again. */
  undone(): void {
    this.#isWriting = false;
  }

  /** The writes of a run are refused together, so they count only from its end on. */
  end(): void {
    this.#hasWritten ||= this.#isWriting;
    this.#isWriting = false;
  }

  worded(error: string): string {
    if (!OUTAGE.test(error)) return error;
    if (this.#refusal !== undefined) return error.replace(OUTAGE, "LOADING");
    if (this.#hasWritten || (this.#mayGoOn && this.#mustStay())) {
      return error.replace(OUTAGE, "CLUSTERDOWN");
    }
    const text = error.replace(OUTAGE, "LOADING");
    this.#refusal = { text, untilMs: this.#clock.now() + REFUSED_MS };
    return text;
  }
}

function publishes(action: Action, sent: CompiledCommand | undefined): boolean {
  return action !== QUEUED && sent !== undefined && isPublishing(sent.words);
}

function mayWrite(action: Action): boolean {
  if (action.kind === "exec" && action.commands.some(isPublishing)) return true;
  return isSlow(action) || wayOf(action) !== "read";
}
