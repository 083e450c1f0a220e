/**
 * Turns the replies of calls into answers once their effects are applied: on the leader, and at the
 * origin of a forwarded call, which finds the replies in the log (docs/design/replica.md).
 */
import {
  answerToCall,
  type ByteString,
  type KvResult,
  type StepResult,
} from "../../../kv/index.ts";
import { LOGGED_REPLY_BYTES_MAX } from "../../../platform/limits.ts";
import type { Execution } from "../../../replica/index.ts";
import type { Outbox } from "../channels/outbox.ts";

/** What one unit of a call did. */
export interface Answered {
  readonly text: ByteString;
  /** The number of steps of the draft up to here. */
  readonly end: number;
  readonly outbox: Outbox | undefined;
  /** Returns the line with the unit's changed keys. Later units of the batch may shorten it. */
  readonly changes?: (() => ByteString) | undefined;
}

const HALF_DONE =
  "UNCERTAIN outcome unknown: a command of the script was refused, and its others were applied";
/** Stands in the log for replies that are too large for it. */
const OMITTED = "";
/** With the largest effects, the entry still fits into a frame (platform/limits.ts). */
const ENTRY_REPLY_BYTES_MAX = 3 * LOGGED_REPLY_BYTES_MAX;

/** The replies that the log carries beside the effects of one batch of calls. */
export class LoggedReplies {
  readonly #answers: readonly (readonly Answered[])[];
  #countedBytes = 0;
  #loggedBytes = 0;

  /** `answers` grows while the batch runs. */
  constructor(answers: readonly (readonly Answered[])[]) {
    this.#answers = answers;
  }

  /** Whether further calls must wait for the next entry. */
  get isFull(): boolean {
    return this.#countedBytes > LOGGED_REPLY_BYTES_MAX;
  }

  count(position: number): void {
    for (const { text } of this.#answers[position] ?? []) this.#countedBytes += text.length;
  }

  /**
   * Returns the number of `refusals` among all steps of the draft, the lengths of the units'
   * replies, a semicolon, and the replies.
   */
  replyOf(position: number, refusals: number): string | undefined {
    const units = this.#answers[position] ?? [];
    const from = this.#answers[position - 1]?.at(-1)?.end ?? 0;
    if (!units.some(({ end, outbox }) => end > from || outbox?.hasMessages)) return undefined;
    const texts = units.map(textOf);
    const bytes = texts.reduce((sum, { length }) => sum + length, 0);
    const room = Math.min(LOGGED_REPLY_BYTES_MAX, ENTRY_REPLY_BYTES_MAX - this.#loggedBytes);
    if (bytes > room) return OMITTED;
    this.#loggedBytes += bytes;
    return `${refusals},${texts.map(({ length }) => length).join()};${texts.join("")}`;
  }
}

function textOf({ text, changes }: Answered): ByteString {
  return changes === undefined ? text : changes() + text;
}

export function refusalsIn(kinds: readonly (StepResult["kind"] | undefined)[]): number {
  return kinds.reduce((count, kind) => (kind === "refused" ? count + 1 : count), 0);
}

function textsIn(reply: string): readonly ByteString[] {
  let at = reply.indexOf(";") + 1;
  const lengths = reply.slice(reply.indexOf(",") + 1, at - 1).split(",");
  return lengths.map((length) => {
    const from = at;
    at += Number(length);
    return reply.slice(from, at);
  });
}

type Applied =
  | { readonly kind: "executed"; readonly results: readonly StepResult[] }
  /** Something had changed, so that the log did nothing. */
  | { readonly kind: "conflict" }
  /** The result is the answer to each call. */
  | { readonly kind: "refused"; readonly result: KvResult };

/** `result` is undefined if the calls had no effects. */
function appliedAs(result: KvResult | undefined): Applied {
  if (result !== undefined && result.kind !== "run") return { kind: "refused", result };
  const block = result?.results[0];
  if (block?.kind === "refused") return { kind: "refused", result: block };
  if (block?.kind !== "block") return { kind: "executed", results: [] };
  return block.succeeded ? { kind: "executed", results: block.results } : { kind: "conflict" };
}

/** Returns undefined after a conflict. Otherwise also sends the messages of the calls. */
export function answersFor(
  answers: readonly (readonly Answered[])[],
  expected: readonly (StepResult["kind"] | undefined)[],
  result: KvResult | undefined,
): readonly KvResult[] | undefined {
  const applied = appliedAs(result);
  if (applied.kind === "conflict") return undefined;
  if (applied.kind === "refused") return answers.map(() => applied.result);
  let from = 0;
  return answers.map((units) => {
    const texts = units.map((unit) => {
      const isOther = applied.results
        .slice(from, unit.end)
        .some((one, place) => one.kind === "refused" && expected[from + place] !== one.kind);
      from = unit.end;
      // The draft is meant to exclude this. If it ever fails to, the reply must not hide that.
      if (isOther) return `-${HALF_DONE}\r\n`;
      unit.outbox?.send();
      return textOf(unit);
    });
    return answerToCall(texts);
  });
}

/** See `CallRunner`. Only the leader knows which call an unexpected refusal belongs to. */
export function executionOf(reply: string, result: KvResult): Execution<KvResult> {
  const applied = appliedAs(result);
  if (applied.kind === "conflict") return { kind: "none" };
  if (applied.kind === "refused") return { kind: "applied", result: applied.result };
  const refusals = refusalsIn(applied.results.map(({ kind }) => kind));
  if (reply === OMITTED || !reply.startsWith(`${refusals},`)) return { kind: "unanswered" };
  return { kind: "applied", result: answerToCall(textsIn(reply)) };
}
