import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandEntry, encodeCommands } from "../../../../raft/index.ts";
import { KEPT_MS } from "./answers.ts";
import { encodeCall, type MachineAnswer, type MachineCall } from "./call.ts";
import { answerOf, HostedMachine } from "./hosted-machine.ts";

const CALL: MachineCall = {
  caller: 7,
  sequence: 1,
  lowestUnanswered: 1,
  sentAt: 1_000,
  json: '{"by":1}',
};

/** A counter that refuses to decrease. */
class Counter {
  readonly machine: HostedMachine;
  count = 0;
  /** The result of a call that adds nothing. */
  idle: unknown;
  #index = 0;

  constructor() {
    this.machine = new HostedMachine({
      apply: (command) => {
        const { by } = command as { by: number };
        if (by < 0) throw new RangeError("it only goes up");
        this.count += by;
        return by === 0 ? this.idle : this.count;
      },
      save: () => this.count,
      load: (count: number) => {
        this.count = count;
      },
    });
  }

  apply(time: number, ...calls: readonly MachineCall[]): readonly MachineAnswer[] {
    this.#index += 1;
    const data = encodeCommands(calls.map(encodeCall), 0);
    const entry: CommandEntry = {
      type: "command",
      group: 0,
      term: 1,
      index: this.#index,
      time,
      data,
    };
    const answers: MachineAnswer[] = [];
    this.machine.apply([entry], (_entry, _ordinal, result) => answers.push(answerOf(result)));
    return answers;
  }

  /** Returns another counter that was restored from this one's snapshot. */
  copy(): Counter {
    const copy = new Counter();
    const restore = copy.machine.beginRestore();
    for (const chunk of this.machine.capture().chunks()) restore.chunk(chunk);
    restore.end();
    return copy;
  }
}

test("a call that comes again is answered again, and carried out once, snapshots between", () => {
  const counter = new Counter();
  const one = { kind: "done", result: 1 };
  assert.deepEqual(counter.apply(1_000, CALL, CALL), [one, one]);
  const copy = counter.copy();
  assert.deepEqual(copy.apply(2_000, CALL), [one]);
  assert.equal(copy.count, 1);
});

test("a copy is refused when its answer has arrived, and when nobody could remember it", () => {
  const counter = new Counter();
  counter.apply(1_000, CALL);
  const next = { ...CALL, sequence: 2, lowestUnanswered: 2 };
  assert.deepEqual(counter.apply(1_001, next, CALL), [
    { kind: "done", result: 2 },
    { kind: "late" },
  ]);
  const muchLater = 1_000 + 3 * KEPT_MS;
  const other = { ...CALL, caller: 8, sentAt: muchLater };
  assert.deepEqual(counter.apply(muchLater, other, next), [
    { kind: "done", result: 3 },
    { kind: "late" },
  ]);
});

test("what the machine throws, and what is no command, is an answer", () => {
  const counter = new Counter();
  const down = { ...CALL, json: '{"by":-1}' };
  assert.deepEqual(counter.apply(1_000, down), [{ kind: "thrown", message: "it only goes up" }]);
  const entry = { group: 0, term: 1, index: 9, time: 1_000, type: "command" } as const;
  const answers: MachineAnswer[] = [];
  counter.machine.apply([{ ...entry, data: new Uint8Array([9]) }], (_entry, _ordinal, result) =>
    answers.push(answerOf(result)),
  );
  assert.deepEqual(answers, [{ kind: "thrown", message: "no command" }]);
});

test("members with the same answers have the same hash, a restored one too, and others do not", () => {
  const one = new Counter();
  const other = new Counter();
  one.apply(1_000, CALL);
  other.apply(1_000, CALL);
  assert.deepEqual(one.machine.hash, other.machine.hash);
  assert.deepEqual(one.copy().machine.hash, one.machine.hash);
  // Simulates a machine that depends on a clock.
  other.count += 1;
  const next = { ...CALL, sequence: 2 };
  one.apply(1_001, next);
  other.apply(1_001, next);
  assert.notDeepEqual(one.machine.hash, other.machine.hash);
});

test("a result that JSON changes is reported again after a snapshot, and has its old hash", () => {
  const call = { ...CALL, json: '{"by":0}' };
  const lossy = Object.assign(new Counter(), { idle: new Set([1]) });
  const plain = Object.assign(new Counter(), { idle: {} });
  const answers = lossy.apply(1_000, call);
  plain.apply(1_000, call);
  assert.match(Object(answers[0]).loss, /JSON cannot hold/u);
  const copy = lossy.copy();
  assert.deepEqual(copy.apply(1_001, call), answers);
  plain.apply(1_001, call);
  assert.deepEqual(copy.machine.hash, plain.machine.hash);
});
