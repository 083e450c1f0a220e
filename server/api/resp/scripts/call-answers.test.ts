import assert from "node:assert/strict";
import { test } from "node:test";
import { answerToCall, type KvResult, type StepResult } from "../../../kv/index.ts";
import { LOGGED_REPLY_BYTES_MAX } from "../../../platform/limits.ts";
import type { Outbox } from "../channels/outbox.ts";
import { type Answered, executionOf, LoggedReplies } from "./call-answers.ts";

const CHANGED: StepResult = { kind: "number", value: 1 };
const REFUSED: StepResult = { kind: "refused", reason: "over-quota", at: 0 };

function unit(text: string, end: number, hasMessages = false): Answered {
  return { text, end, outbox: { hasMessages } as Outbox };
}

function effects(succeeded: boolean, ...results: readonly StepResult[]): KvResult {
  return { kind: "run", results: [{ kind: "block", succeeded, results }] };
}

test("The log carries the replies of calls that write or publish, and of no other", () => {
  const calls = [
    [unit("read", 0)],
    [unit("read", 0), unit("wrote", 1)],
    [unit("read", 1)],
    [unit("published", 1, true)],
  ];
  const replies = new LoggedReplies(calls);
  assert.deepEqual(
    calls.map((_, at) => replies.replyOf(at, 0)),
    [undefined, "0,4,5;readwrote", undefined, "0,9;published"],
  );
});

test("The origin answers with the logged replies only if the effects were executed", () => {
  const texts = ["1,2;3", "", "\xff"];
  const reply = new LoggedReplies([texts.map((text) => unit(text, 1))]).replyOf(0, 0) ?? "";
  const answer = { kind: "applied", result: answerToCall(texts) };
  assert.deepEqual(executionOf(reply, effects(true, CHANGED)), answer);
  assert.deepEqual(executionOf(reply, effects(false)), { kind: "none" });
  assert.deepEqual(executionOf(reply, REFUSED), { kind: "applied", result: REFUSED });
  assert.deepEqual(executionOf(reply, effects(true, REFUSED)), { kind: "unanswered" });
});

test("A refusal that the script has seen does not withhold its reply", () => {
  const reply = new LoggedReplies([[unit("caught", 1)]]).replyOf(0, 1) ?? "";
  assert.equal(executionOf(reply, effects(true, REFUSED)).kind, "applied");
});

test("The replies of one call and of one entry are limited", () => {
  const largest = "r".repeat(LOGGED_REPLY_BYTES_MAX);
  const calls = [`${largest}r`, largest, largest, largest, "r"].map((text, at) => [
    unit(text, at + 1),
  ]);
  const replies = new LoggedReplies(calls);
  assert.deepEqual(
    calls.map((_, at) => executionOf(replies.replyOf(at, 0) ?? "?", effects(true)).kind),
    ["unanswered", "applied", "applied", "applied", "unanswered"],
  );
});
