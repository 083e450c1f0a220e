/**
 * How much a script may do. A script first runs by the short rules, between other work. If it
 * exceeds them, its changes are undone, and it runs again as long work, by the long rules.
 */
import { type ByteString, budgetText, type Draft, type Excess } from "../../../kv/index.ts";
import { STEPS_MAX, TOO_LONG } from "./lua/step-counter.ts";
import { LONG_TIME, SHORT_TIME, SUSPECT_TIME, type TimeLimit } from "./work-limit.ts";

export interface ScriptRules {
  readonly time: TimeLimit;
  readonly stepsMax: number;
  /** Returns the size that the replies to one call may have. `roomBytes` is what memory allows. */
  replyBytesMax(roomBytes: number): number;
  /**
   * Returns the error of a script that did too much, or "long" if it may do that as long work.
   * `exceededBytes` is the limit on the replies, if they exceed it.
   */
  problemOf(
    draft: Draft,
    reply: ByteString,
    exceededBytes: number | undefined,
  ): ByteString | undefined;
}

/** Sending a longer reply to another node is long work. */
const SHORT_REPLY_BYTES_MAX = 4 * 1024 * 1024;

export const SHORT_RULES: ScriptRules = {
  time: SHORT_TIME,
  stepsMax: STEPS_MAX,
  replyBytesMax: () => SHORT_REPLY_BYTES_MAX,
  problemOf({ meter }, reply, exceededBytes) {
    const isLong = meter.stop !== undefined || exceededBytes !== undefined || isLate(reply);
    return isLong ? "long" : undefined;
  },
};

export const LONG_RULES: ScriptRules = {
  time: LONG_TIME,
  stepsMax: Number.MAX_SAFE_INTEGER,
  replyBytesMax: (roomBytes) => roomBytes,
  problemOf({ meter }, _reply, exceededBytes) {
    const ofReply: Excess | undefined =
      exceededBytes === undefined ? undefined : { limit: "reply", most: exceededBytes };
    const stop = meter.stop ?? ofReply;
    return typeof stop === "object" ? `-ERR ${budgetText(stop)}\r\n` : undefined;
  },
};

const NOT_REPEATED =
  "-TRYAGAIN the leader failed while it had this script, which takes too long to be repeated " +
  "safely; nothing was done\r\n";

/** Replaces the long rules for a script that may have hung a leader, and must not stop another. */
export const SUSPECT_RULES: ScriptRules = {
  ...LONG_RULES,
  time: SUSPECT_TIME,
  stepsMax: STEPS_MAX,
  problemOf: (draft, reply, exceededBytes) =>
    isLate(reply) ? NOT_REPEATED : LONG_RULES.problemOf(draft, reply, exceededBytes),
};

function isLate(reply: ByteString): boolean {
  return reply.startsWith("-") && reply.includes(TOO_LONG);
}
