import assert from "node:assert/strict";
import { test } from "node:test";
import { type CallRunner, Calls } from "./calls.ts";
import type { ForwardedWaiter } from "./waiter.ts";
import { WaitingList } from "./waiting-list.ts";

function forwarded(id: number): ForwardedWaiter {
  const sender = { from: 1, incarnation: 1, sequence: 1, receivedThrough: id, fencedThrough: 0 };
  return { kind: "forwarded", from: 1, incarnation: 1, id, term: 1, sender };
}

/** Calls that add to one number, which others may change. The result says what they saw. */
const NOTHING_LONG = {
  longWork: { attempt: () => assert.fail("no call is long") },
  defer: () => assert.fail("no call is long"),
};

function newList(refused: string[] = []): WaitingList<number> {
  const refuse = (_waiter: unknown, reason: string): void => void refused.push(reason);
  const deps = { requestClock: { now: () => 0 }, askTurn: () => {}, refuse };
  return new WaitingList(deps, { patienceMs: 1_000, whenLate: "overloaded" });
}

function setUp() {
  const state = { number: 0 };
  const answers: string[] = [];
  const runner: CallRunner<number> = {
    isCall: () => true,
    executionOf: () => assert.fail("no origin is logged"),
    run: (calls) => {
      const seen = state.number;
      return {
        ran: calls.map((_, at) => at),
        loggedReplyOf: () => undefined,
        onUnknown: () => void answers.push("the runner knows"),
        command: Uint8Array.of(seen, calls.length),
        answers: (result) => (result === seen ? calls.map((_, at) => seen + at + 1) : undefined),
      };
    },
  };
  const waiting = newList(answers);
  const calls = new Calls<number>({
    waiting,
    hold: () => assert.fail("no call waits for evictions"),
    room: { bytes: Number.POSITIVE_INFINITY },
    ...NOTHING_LONG,
    runner,
    answer: (waiter, outcome) => {
      const id = waiter.kind === "forwarded" ? waiter.id : 0;
      answers.push(`${id}: ${outcome.kind === "applied" ? outcome.result : outcome.kind}`);
    },
    askTurn: () => {},
  });
  const add = (id: number): void => {
    waiting.add(Uint8Array.of(0), forwarded(id));
  };
  /** Applies effects as the log does: only if the number is still the one that was seen. */
  const apply = (effects: ReturnType<typeof calls.run>): void => {
    assert.ok(typeof effects === "object");
    const [seen = 0, more = 0] = effects.command;
    const result = state.number;
    if (result === seen) state.number += more;
    effects.waiter.done({ kind: "applied", result });
  };
  return { state, answers, calls, waiting, add, apply };
}

test("calls wait until the effects of those before them are applied", () => {
  const { answers, calls, add, apply } = setUp();
  add(1);
  add(2);
  const effects = calls.run(false);
  add(3);
  assert.equal(calls.run(false), undefined);
  apply(effects);
  assert.deepEqual(answers, ["1: 1", "2: 2"]);
  apply(calls.run(false));
  assert.deepEqual(answers, ["1: 1", "2: 2", "3: 3"]);
});

test("calls run again, and alone, if something changed that they had seen", () => {
  const { state, answers, calls, add, apply } = setUp();
  add(1);
  add(2);
  const effects = calls.run(false);
  state.number = 10;
  apply(effects);
  assert.deepEqual(answers, []);
  assert.equal(state.number, 10);
  assert.equal(calls.needsAlone, true);
  assert.equal(calls.run(false), undefined);
  apply(calls.run(true));
  assert.deepEqual(answers, ["1: 11", "2: 12"]);
  assert.equal(calls.needsAlone, false);
});

test("calls whose outcome is unknown do not run again", () => {
  const { answers, calls, waiting, add } = setUp();
  add(1);
  const effects = calls.run(false);
  assert.ok(typeof effects === "object");
  effects.waiter.done({ kind: "unknown", reason: "leadership-lost" });
  assert.deepEqual(answers, ["the runner knows", "1: unknown"]);
  assert.equal(waiting.size, 0);
});

test("a call that waited too long is refused", () => {
  const { answers, waiting, add } = setUp();
  add(1);
  waiting.refuseLate(999);
  assert.deepEqual([answers, waiting.size], [[], 1]);
  waiting.refuseLate(1_000);
  assert.deepEqual([answers, waiting.size], [["overloaded"], 0]);
});

test("calls without effects that do not fit together run in turns of their own", () => {
  const runner: CallRunner<number> = {
    isCall: () => true,
    executionOf: () => assert.fail("no origin is logged"),
    run: () => ({
      ran: [0],
      command: undefined,
      answers: () => [1],
      loggedReplyOf: () => undefined,
    }),
  };
  let answered = 0;
  let turns = 0;
  const waiting = newList();
  const calls = new Calls({
    waiting,
    hold: () => assert.fail("no call waits for evictions"),
    room: { bytes: Number.POSITIVE_INFINITY },
    ...NOTHING_LONG,
    runner,
    answer: () => answered++,
    askTurn: () => turns++,
  });
  for (const _ of [1, 2]) waiting.add(Uint8Array.of(0), forwarded(1));
  turns = 0;
  calls.run(true);
  assert.deepEqual([answered, turns], [1, 1]);
  calls.run(true);
  assert.deepEqual([answered, turns], [2, 1]);
});
