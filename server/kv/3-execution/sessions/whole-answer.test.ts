import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeTransaction } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { SESSION_LIMITS, type SessionLimits } from "./sessions.ts";
import { ANSWER_BYTES_MAX } from "./whole-answer.ts";

function start(limits: Partial<SessionLimits> = {}) {
  const machine = new KvStateMachine({ sessionLimits: { ...SESSION_LIMITS, ...limits } });
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  return { machine, log };
}

const add = (by: bigint): Operation<Bytes> => ({ kind: "add", key: "n", by });

function put(key: string, length: number, wantPrevious = false): Operation<Bytes> {
  const plain = { condition: { kind: "none" }, expiry: { kind: "none" }, type: "text" } as const;
  return { kind: "put", key, value: "v".repeat(length), wantPrevious, ...plain };
}

/** Encodes the operations as one transaction in a session. */
function batch(id: string, sequence: number, whenMet: readonly Operation<Bytes>[], lowest = 1) {
  const session = { id, sequence, lowestUnanswered: lowest };
  return encodeTransaction({ compares: [], whenMet, otherwise: [] }, { session });
}

function resultsOf(result: KvResult) {
  assert(result.kind === "transaction");
  return result.results;
}

test("a retried transaction gets the complete first answer, also after a restart", () => {
  const { machine, log } = start();
  const id = log.openSession();
  log.apply(batch(id, 1, [put("a", 10), add(5n)]));
  const command = batch(id, 2, [{ kind: "get", key: "a" }, add(2n), put("a", 3)]);
  const first = log.apply(command);
  assert.notEqual(resultsOf(first), "omitted");
  log.apply(batch(id, 3, [put("a", 99), add(100n)]));
  assert.deepEqual(log.apply(command), first);

  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  const restoredLog = new LogWriter(restored, log.time, log.index);
  assert.deepEqual(restoredLog.apply(command), first);
  assert.deepEqual(log.apply(command), first);
  assert.deepEqual(restored.hash, machine.hash);
});

test("the answer to a retry omits previous records, but shows whether they existed", () => {
  const { log } = start();
  const id = log.openSession();
  const command = batch(id, 1, [put("a", 1, true), put("a", 2, true)]);
  const first = resultsOf(log.apply(command));
  const again = resultsOf(log.apply(command));
  assert(first !== "omitted" && again !== "omitted");
  assert.deepEqual(again[0], first[0], "there was none");
  assert.deepEqual(again[1], { ...first[1], previous: "omitted" });
});

test("an answer that is too large is remembered without its results", () => {
  const { log } = start();
  const id = log.openSession();
  log.apply(batch(id, 1, [put("a", ANSWER_BYTES_MAX)]));
  const command = batch(id, 2, [add(1n), { kind: "get", key: "a" }]);
  const first = log.apply(command);
  assert(first.kind === "transaction" && first.results !== "omitted");
  assert.deepEqual(log.apply(command), { ...first, results: "omitted" });
});

test("complete answers are bounded in total, and a session gets half of what others leave", () => {
  const { machine, log } = start({ wholeBytesMax: 1_000 });
  const greedy = log.openSession();
  const modest = log.openSession();
  const isWhole = (id: string, sequence: number): boolean => {
    const command = batch(id, sequence, [add(1n)]);
    log.apply(command);
    return resultsOf(log.apply(command)) !== "omitted";
  };
  const count = (id: string): number => {
    for (let sequence = 1; ; sequence += 1) if (!isWhole(id, sequence)) return sequence - 1;
  };
  const held = count(greedy);
  assert.ok(held >= 4, `${held} answers`);
  const left = count(modest);
  assert.ok(left >= 2 && left < held, `${left} answers`);

  log.apply(batch(greedy, held + 2, [add(1n)], held + 2));
  assert.ok(isWhole(modest, left + 2), "what a client has fetched makes room");
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual(restored.hash, machine.hash);
});
