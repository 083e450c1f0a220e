/** Sends scripts, and transactions with scripts, to the leader, and answers with its replies. */

import { type ByteString, encodeCall, type Keys, textsOfAnswer } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import type { WriteOutcome } from "../../../replica/outcome.ts";
import { carriedLimitOf } from "../../access/value-limit.ts";
import type { Action, CallTransaction, LeaderCall } from "../action.ts";
import type { Channels } from "../channels/channels.ts";
import type { GapListener } from "../channels/other-nodes.ts";
import { sendMessagesIn } from "../channels/outbox.ts";
import { isPublishing } from "../channels/starting.ts";
import { answerNow } from "../execution/found.ts";
import type { Store } from "../execution/patience.ts";
import { failureText, refusalText, UNKNOWN } from "../execution/refusals.ts";
import type { Done, Short } from "../execution/runs.ts";
import type { RespLimits } from "../limits.ts";
import type { Reply } from "../wire/reply.ts";
import { skipReplies } from "../wire/skip-replies.ts";
import {
  changesInAnswer,
  encodeCallText,
  hasScripts,
  NEEDS_SCRIPTS,
  partsOfAnswer,
  type Unit,
} from "./call-text.ts";
import type { ScriptTexts } from "./script-texts.ts";

/** The reply to EXEC is a list only if its commands were executed. */
const EXECUTED = /^\*\d/u;
/** The reply to EXEC if a watched key has changed, in RESP2 and RESP3. */
const ABORTED = /^(?:\*-1|_)\r/u;

/**
 * The scripts that a leader had when it fell silent. They stay suspects if the next leader needs
 * their texts, or leaves them for another run.
 */
const suspects = new WeakSet<Action>();

/** For the audit log: what the leader has written for each call, which only it knows. */
export type WrittenKeys = WeakMap<Action, readonly Keys<ByteString>[]>;

export function isCalling(action: Action): action is LeaderCall | CallTransaction {
  return action.kind === "call" || action.kind === "call-transaction";
}

export interface CallParts {
  readonly store: Pick<Store, "submit" | "reader">;
  readonly valueBytesMax: () => number;
  readonly written: WrittenKeys | undefined;
  readonly limits: RespLimits;
  readonly channels: Channels;
  readonly gaps?: Pick<GapListener, "uncertain"> | undefined;
}

/** `run` has only calls, and actions with an immediate reply. */
export function callLeader(
  parts: CallParts,
  run: readonly Short[],
  reply: Reply,
  done: Done,
): void {
  const { store, written } = parts;
  const calls = run.filter(isCalling);
  const units = calls.map(unitOf);
  // A transaction without scripts has no texts.
  const texts = calls.find((call) => call.texts !== undefined)?.texts;
  const wantsMessages = parts.channels.others.isConnected;
  const ask = (isLastTry: boolean): void => {
    const text = encodeCallText({
      protocol: reply.protocol,
      isLastTry,
      scripts: isLastTry
        ? textsFor(calls, units, texts)
        : calls.filter(isLoading).flatMap(({ sent }) => sent),
      units,
      wantsKeys: written !== undefined,
      wantsMessages,
      wantsChanges: calls[0]?.onChanged !== undefined,
      isSuspect: calls.some((call) => suspects.has(call)),
      valueBytesMax: carriedLimitOf(parts.valueBytesMax(), store.reader),
    });
    store.submit({ command: encodeCall(text), forward: true }, (outcome) => {
      if (outcome.kind === "not-applied" && outcome.reason === "leader-silent") {
        const scripts = calls.filter((call) => hasScripts(unitOf(call)));
        const isSecond = scripts.some((call) => suspects.has(call));
        for (const call of scripts) suspects.add(call);
        if (!isSecond) return ask(isLastTry);
      }
      const answers = answersOf(outcome);
      if (answers === UNKNOWN && wantsMessages && units.some(mayPublish)) parts.gaps?.uncertain();
      if (typeof answers !== "string" && answers[0] === NEEDS_SCRIPTS && !isLastTry) ask(true);
      else done(answerAll(run, answers, reply, parts));
    });
  };
  ask(false);
}

function mayPublish(unit: Unit): boolean {
  return hasScripts(unit) || unit.commands.some(isPublishing);
}

function unitOf(action: LeaderCall | CallTransaction): Unit {
  const { database } = action;
  return action.kind === "call"
    ? { database, commands: [action.words], watched: undefined }
    : { database, commands: action.commands, watched: action.watched.revisions };
}

/** The scripts that the units name, as far as this node knows them. */
function textsFor(
  calls: readonly (LeaderCall | CallTransaction)[],
  units: readonly Unit[],
  texts: ScriptTexts | undefined,
): readonly ByteString[] {
  const shas = units.flatMap(({ commands }) =>
    commands.flatMap(([name = "", sha = ""]) => (name.startsWith("evalsha") ? [sha] : [])),
  );
  const known = [...new TextSet(shas)].flatMap((sha) => texts?.find(sha) ?? []);
  return [...new TextSet([...calls.flatMap(({ sent }) => sent), ...known])];
}

/** Whether the call has a SCRIPT LOAD, whose text the leader always needs. */
function isLoading(call: LeaderCall | CallTransaction): boolean {
  return unitOf(call).commands.some(([name, what]) => name === "script" && what === "load");
}

/** One text for each unit that was executed, or one error for all of them. */
function answersOf(outcome: WriteOutcome): readonly ByteString[] | string {
  switch (outcome.kind) {
    case "applied": {
      const { result } = outcome;
      if (result.kind === "refused") return failureText(result);
      const texts = textsOfAnswer(result) ?? [];
      return texts.length === 0 ? UNKNOWN : texts;
    }
    case "not-applied":
      return refusalText(outcome.reason);
    case "unknown":
      return UNKNOWN;
  }
}

/** The leader has refused each local command, so this node's reply replaces that error. */
function answerExecuted(
  { local, onExecuted }: CallTransaction,
  text: ByteString,
  reply: Reply,
  limits: RespLimits,
): void {
  onExecuted?.();
  let at = text.indexOf("\n") + 1;
  let next = 0;
  reply.whole(text.slice(0, at));
  for (const [position, action] of local) {
    const { end } = skipReplies(text, at, position - next);
    reply.whole(text.slice(at, end));
    answerNow(action, reply, limits);
    at = skipReplies(text, end, 1).end;
    next = position + 1;
  }
  reply.whole(text.slice(at));
}

/** Passes the keys that a call has changed to whoever asked for them. */
function withoutChanges(action: Short, answer: ByteString): ByteString {
  if (!("onChanged" in action)) return answer;
  const { changed, rest } = changesInAnswer(answer);
  action.onChanged?.(changed);
  return rest;
}

/** Units without an answer were not executed, so the connection sends them again. */
function answerAll(
  run: readonly Short[],
  answers: readonly ByteString[] | ByteString,
  reply: Reply,
  { written, limits, channels }: CallParts,
): number {
  let answered = 0;
  let at = 0;
  for (const action of run) {
    if (action.kind === "now") action.answer(reply);
    else if (typeof answers === "string") reply.error(answers);
    else {
      const answer = answers[at];
      if (answer === undefined) return answered;
      const { keys, text: withMessages } = partsOfAnswer(withoutChanges(action, answer));
      const text = sendMessagesIn(withMessages, channels);
      written?.set(action, keys);
      if (action.kind !== "call-transaction") reply.whole(text);
      else if (EXECUTED.test(text)) answerExecuted(action, text, reply, limits);
      else if (ABORTED.test(text)) action.watched.abort(reply);
      else reply.whole(text);
      at += 1;
    }
    answered += 1;
  }
  return answered;
}
