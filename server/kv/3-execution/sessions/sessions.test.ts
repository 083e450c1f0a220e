import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeCloseSession,
  encodeDelete,
  encodeOpenSession,
  encodePut,
} from "../../2-commands/command/command.ts";
import { encodeOperation, encodeTransaction } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { ANSWER_NUMBERS } from "./session.ts";
import { SESSION_LIMITS, type SessionLimits } from "./sessions.ts";

const HOUR_MS = 60 * 60 * 1000;
const EXPIRED: KvResult = { kind: "session-expired" };
const CONFLICT: KvResult = { kind: "session-conflict" };

function start(limits: SessionLimits = SESSION_LIMITS): {
  machine: KvStateMachine;
  log: LogWriter;
  id: string;
} {
  const machine = new KvStateMachine({ sessionLimits: limits });
  const log = new LogWriter(machine);
  return { machine, log, id: log.openSession() };
}

function put(id: string, sequence: number, lowestUnanswered: number, value = "v"): Uint8Array {
  const session = { id, sequence, lowestUnanswered };
  return encodePut({ key: "k", value: bytes(value), type: "text", session });
}

test("a session id has its creation time, its log index and the proposer's random bits", () => {
  const log = new LogWriter(new KvStateMachine(), 36 ** 3, 35);
  const random = new Uint8Array([0xde, 0xad, 0xbe, 0xef, 0, 1, 2, 3]);
  assert.deepEqual(log.apply(encodeOpenSession({ random })), {
    kind: "session-opened",
    id: "1000-10-deadbeef00010203",
    ttlMs: HOUR_MS,
  });
});

test("a retry gets the same answer and changes nothing", () => {
  const { machine, log, id } = start();
  const first = log.apply(put(id, 1, 1));
  log.apply(encodePut({ key: "k", value: bytes("other"), type: "text" }));
  assert.deepEqual(log.apply(put(id, 1, 1)), first);
  assert.equal(machine.revision, 2);
  assert.equal(machine.reader.get("k")?.value, "other");
});

test("the answer to a retry marks the previous record as omitted", () => {
  const { log, id } = start();
  log.apply(encodePut({ key: "k", value: bytes("old"), type: "text" }));
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  const command = encodeDelete({ key: "k", wantPrevious: true, session });
  const first = log.apply(command);
  assert.ok(first.kind === "deleted" && first.previous !== "omitted");
  assert.equal(first.previous?.value, "old");
  const repeated: KvResult = { kind: "deleted", deleted: 1, revision: 2, previous: "omitted" };
  assert.deepEqual(log.apply(command), repeated);
});

test("the answer to a retry still shows that there was no previous record", () => {
  const { log, id } = start();
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  const put = { key: "k", value: bytes("1"), type: "text", wantPrevious: true, session } as const;
  const first = log.apply(encodePut(put));
  assert.ok(first.kind === "put" && "previous" in first && first.previous === undefined);
  assert.deepEqual(log.apply(encodePut(put)), first);
});

test("a retried failed condition shows its record only while the record is unchanged", () => {
  const { machine, log, id } = start();
  log.apply(encodePut({ key: "k", value: bytes("old"), type: "text" }));
  const current = machine.reader.get("k");
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  const condition = { kind: "absent" } as const;
  const command = encodePut({ key: "k", value: bytes("new"), type: "text", condition, session });
  const refused = { kind: "condition-failed", revision: 1, currentRevision: 1 } as const;
  assert.deepEqual(log.apply(command), { ...refused, current });
  assert.deepEqual(log.apply(command), { ...refused, current });
  log.apply(encodeDelete({ key: "k" }));
  assert.deepEqual(log.apply(command), { ...refused, current: "omitted" });
  log.apply(encodePut({ key: "k", value: bytes("old"), type: "text" }));
  assert.deepEqual(log.apply(command), { ...refused, current: "omitted" });
});

test("a refused copy shows the record that it would have replaced, also on a retry", () => {
  const { log, id } = start();
  // Both keys have the same revision.
  const put = (key: string) => ({ kind: "put", key, value: bytes(key), type: "text" }) as const;
  const plain = {
    condition: { kind: "none" },
    expiry: { kind: "none" },
    wantPrevious: false,
  } as const;
  const whenMet = [put("from"), put("to")].map((each) => ({ ...each, ...plain }));
  log.apply(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  const copy = { kind: "copy", key: "from", to: "to", isReplacing: false } as const;
  const command = encodeOperation(copy, { session });
  const refused = log.apply(command);
  assert.ok(refused.kind === "condition-failed" && refused.current !== "omitted");
  assert.equal(refused.current?.value, "to");
  assert.deepEqual(log.apply(command), refused);
});

test("answers to failed conditions store no values, however large the record is", () => {
  const { machine, log, id } = start();
  const bytesOf = () => captureChunks(machine).reduce((sum, { length }) => sum + length, 0);
  log.apply(encodePut({ key: "big", value: Buffer.alloc(1_000_000, "v"), type: "text" }));
  const before = bytesOf();
  const condition = { kind: "revision", revision: 999 } as const;
  for (let sequence = 1; sequence <= 128; sequence += 1) {
    const session = { id, sequence, lowestUnanswered: 1 };
    log.apply(encodeDelete({ key: "big", condition, session }));
  }
  // Below feature level 8, a snapshot omits the fingerprint of the request.
  assert.equal(bytesOf() - before, 128 * 8 * (ANSWER_NUMBERS - 1));
});

test("concurrent writes may arrive in any order", () => {
  const { machine, log, id } = start();
  const kinds = [3, 1, 4, 2].map((sequence) => log.apply(put(id, sequence, 1)).kind);
  assert.deepEqual(kinds, ["put", "put", "put", "put"]);
  const repeated = [1, 2, 3, 4].map((sequence) => log.apply(put(id, sequence, 1)));
  assert.deepEqual(
    repeated.map((result) => (result.kind === "put" ? result.revision : 0)),
    [2, 4, 1, 3],
  );
  assert.equal(machine.revision, 4);
});

test("the same sequence with another body is a conflict and is not executed", () => {
  const { machine, log, id } = start();
  log.apply(put(id, 1, 1, "one"));
  assert.deepEqual(log.apply(put(id, 1, 1, "two")), CONFLICT);
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  assert.deepEqual(log.apply(encodeDelete({ key: "k", session })), CONFLICT);
  assert.equal(machine.reader.get("k")?.value, "one");
});

test("a sequence whose answer was acknowledged is a conflict, executed or not", () => {
  const { machine, log, id } = start();
  log.apply(put(id, 1, 1));
  log.apply(put(id, 3, 3));
  assert.deepEqual(log.apply(put(id, 1, 1)), CONFLICT);
  assert.deepEqual(log.apply(put(id, 2, 2)), CONFLICT);
  assert.equal(machine.revision, 2);
});

test("a client cannot run further ahead than the window", () => {
  const { machine, log, id } = start();
  assert.deepEqual(log.apply(put(id, 1025, 1)), CONFLICT);
  assert.equal(log.apply(put(id, 1024, 1)).kind, "put");
  assert.equal(log.apply(put(id, 1025, 2)).kind, "put");
  assert.deepEqual(log.apply(put(id, 5, 9)), CONFLICT);
  assert.equal(log.apply(put(id, 5, 2)).kind, "put");
  assert.equal(machine.revision, 3);
});

test("a command in an unknown session, or in another principal's, is never executed", () => {
  const { machine, log, id } = start();
  assert.deepEqual(log.apply(put(`${id}0`, 1, 1)), EXPIRED);
  const session = { id, sequence: 1, lowestUnanswered: 1 };
  assert.deepEqual(log.apply(encodeDelete({ key: "k", session, principal: "eve" })), EXPIRED);
  assert.deepEqual(log.apply(encodeCloseSession({ id, principal: "eve" })), EXPIRED);
  assert.equal(machine.revision, 0);
  assert.equal(machine.sessionCount, 1);
});

test("a closed session is gone", () => {
  const { log, id } = start();
  assert.deepEqual(log.apply(encodeCloseSession({ id })), { kind: "session-closed" });
  assert.deepEqual(log.apply(encodeCloseSession({ id })), EXPIRED);
  assert.deepEqual(log.apply(put(id, 1, 1)), EXPIRED);
});

test("only cluster time ends a session, one hour after its last use", () => {
  const { machine, log, id } = start();
  assert.equal(machine.nextDeadline(), 1_000 + HOUR_MS);
  log.wait(HOUR_MS - 1);
  assert.equal(log.apply(put(id, 1, 1)).kind, "put");
  assert.equal(machine.nextDeadline(), 1_000 + 2 * HOUR_MS - 1);
  log.wait(HOUR_MS - 1);
  assert.equal(log.apply(put(id, 1, 1)).kind, "put");
  log.wait(HOUR_MS);
  assert.deepEqual(log.apply(put(id, 1, 1)), EXPIRED);
  assert.deepEqual(log.apply(put(id, 2, 1)), EXPIRED);
  assert.equal(machine.revision, 1);
  assert.equal(machine.nextDeadline(), undefined);
});

test("a refused command does not keep its session alive", () => {
  const { machine, log, id } = start();
  log.wait(1_000);
  log.apply(put(id, 2000, 1));
  assert.equal(machine.nextDeadline(), 1_000 + HOUR_MS);
});

test("a time entry alone ends every session that is due", () => {
  const { machine, log } = start();
  log.openSession();
  log.wait(1);
  const id = log.openSession();
  log.wait(HOUR_MS - 1);
  log.tick();
  assert.equal(machine.sessionCount, 1);
  assert.equal(log.apply(put(id, 1, 1)).kind, "put");
});

test("a full table refuses new sessions until old ones end", () => {
  const limits = { ...SESSION_LIMITS, sessionsMax: 2 };
  const { log } = start(limits);
  const open = encodeOpenSession({ random: new Uint8Array(8) });
  assert.equal(log.apply(open).kind, "session-opened");
  assert.deepEqual(log.apply(open), { kind: "sessions-full" });
  log.wait(HOUR_MS);
  assert.equal(log.apply(open).kind, "session-opened");
});

test("sessions survive a snapshot with their answers and deadlines", () => {
  const { machine, log, id } = start();
  log.wait(5);
  const other = log.openSession();
  log.wait(5);
  const first = log.apply(put(id, 1, 1));
  log.apply(encodeDelete({ key: "none", session: { id, sequence: 2, lowestUnanswered: 1 } }));
  const condition = { kind: "exists" } as const;
  const session = { id: other, sequence: 1, lowestUnanswered: 1 };
  log.apply(encodeDelete({ key: "none", condition, session }));

  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  const restoredLog = new LogWriter(restored, 1_010, log.index);
  assert.equal(restored.nextDeadline(), machine.nextDeadline());
  assert.deepEqual(restoredLog.apply(put(id, 1, 1)), first);
  assert.deepEqual(restoredLog.apply(put(id, 1, 1, "x")), CONFLICT);
  assert.equal(restored.revision, 1);
});

// ---- From feature level 2 on -------------------------------------------------------------------

function startLevel2(limits: Partial<SessionLimits> = {}) {
  const machine = new KvStateMachine({ sessionLimits: { ...SESSION_LIMITS, ...limits } });
  const log = new LogWriter(machine);
  log.raiseLevel(2);
  return { machine, log };
}

/** Opens a session from a source. Returns its id, or undefined if it is refused. */
function openFrom(log: LogWriter, source: number): string | undefined {
  const result = log.apply(encodeOpenSession({ random: new Uint8Array(8), source }));
  assert(result.kind === "session-opened" || result.kind === "sessions-full");
  return result.kind === "session-opened" ? result.id : undefined;
}

test("an expired session is unusable at once, and all replicas remove it at the same entry", () => {
  const { machine, log } = startLevel2();
  const ids: string[] = [];
  for (let n = 0; n < 1_000; n += 1) {
    ids.push(log.openSession());
    if (n % 3 === 0) log.wait(1);
  }
  log.wait(HOUR_MS);
  for (const id of ids.slice(-50)) assert.deepEqual(log.apply(put(id, 1, 1)), EXPIRED);
  const left = machine.sessionCount;
  assert.ok(left > 1_000 - 50 * 11 && left < 1_000 - 50 * 8, `${left} are left`);

  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  const restoredLog = new LogWriter(restored, log.time, log.index);
  for (let ticks = 0; machine.sessionCount > 0; ticks += 1) {
    assert.ok(ticks < 5, "a time entry removes many");
    assert.ok((machine.nextDeadline() ?? Number.POSITIVE_INFINITY) <= log.time, "and is due");
    for (const each of [log, restoredLog]) each.tick();
    assert.deepEqual(restored.hash, machine.hash);
  }
  assert.equal(machine.nextDeadline(), undefined);
});

test("each source may hold half of what the others leave", () => {
  const { machine, log } = startLevel2({ sessionsMax: 64 });
  const held = [1, 2, 3, 4].map((source) => {
    let count = 0;
    while (openFrom(log, source) !== undefined) count += 1;
    return count;
  });
  assert.deepEqual(held, [32, 16, 8, 4]);
  assert.notEqual(openFrom(log, 5), undefined, "there is always something left for the next one");
  assert.equal(machine.sessionCount, 61);
});

test("a source that closes a session may open another one, also after a restart", () => {
  const { machine, log } = startLevel2({ sessionsMax: 4 });
  const id = openFrom(log, 7);
  assert(id !== undefined);
  assert.notEqual(openFrom(log, 7), undefined);
  assert.equal(openFrom(log, 7), undefined);
  const restored = new KvStateMachine({ sessionLimits: { ...SESSION_LIMITS, sessionsMax: 4 } });
  restoreFrom(restored, captureChunks(machine));
  const restoredLog = new LogWriter(restored, log.time, log.index);
  assert.equal(openFrom(restoredLog, 7), undefined);
  restoredLog.apply(encodeCloseSession({ id }));
  assert.notEqual(openFrom(restoredLog, 7), undefined);
});

test("a full table evicts the sessions that never wrote, oldest first", () => {
  const { machine, log } = startLevel2({ sessionsMax: 4 });
  const writer = log.openSession();
  log.wait(1);
  const idle = log.openSession();
  log.wait(1);
  const young = log.openSession();
  const last = log.openSession();
  log.apply(put(writer, 1, 1));
  log.wait(9_000);
  const open = encodeOpenSession({ random: new Uint8Array(8) });
  assert.deepEqual(log.apply(open), { kind: "sessions-full" }, "they may still be about to write");
  log.wait(1_000);
  assert.equal(log.apply(open).kind, "session-opened");
  assert.deepEqual(log.apply(put(idle, 1, 1)), EXPIRED);
  for (const id of [young, last]) assert.equal(log.apply(put(id, 1, 1)).kind, "put");
  assert.equal(log.apply(put(writer, 2, 2)).kind, "put");
  log.wait(10_000);
  assert.equal(log.apply(open).kind, "session-opened", "in the place of the new one");
  for (const id of [writer, young, last]) assert.equal(log.apply(put(id, 3, 3)).kind, "put");
  assert.equal(machine.sessionCount, 4);
});

test("unused sessions that fill a source's share do not block a new session of that source", () => {
  const { log } = startLevel2({ sessionsMax: 8 });
  const first = openFrom(log, 7);
  assert(first !== undefined);
  log.apply(put(first, 1, 1));
  while (openFrom(log, 7) !== undefined) log.wait(1);
  log.wait(10_000);
  assert.notEqual(openFrom(log, 7), undefined);
  assert.equal(log.apply(put(first, 2, 2)).kind, "put");
});

test("a source above its share does not evict further unused sessions of other sources", () => {
  const { machine, log } = startLevel2({ sessionsMax: 16 });
  const neighbours = [1, 2, 3, 4].map((source) => {
    log.wait(1);
    return openFrom(log, source);
  });
  log.wait(10_000);
  let opened = 0;
  for (let tries = 0; tries < 20; tries += 1) if (openFrom(log, 7) !== undefined) opened += 1;
  assert.equal(opened, 7, "half of what the others leave, and the place of one of them");
  assert.equal(machine.sessionCount, neighbours.length - 1 + opened);
});

test("unacknowledged answers are bounded in total, and do not block other sessions", () => {
  const { machine, log } = startLevel2({ ownAnswersMax: 2, answersMax: 10 });
  const greedy = log.openSession();
  const modest = log.openSession();
  const full: KvResult = { kind: "sessions-full" };
  for (let sequence = 2; sequence <= 11; sequence += 1) {
    assert.equal(log.apply(put(greedy, sequence, 1)).kind, "put");
  }
  const { revision } = machine;
  assert.deepEqual(log.apply(put(greedy, 12, 1)), full);
  assert.equal(machine.revision, revision, "and nothing is executed that could not be remembered");
  assert.equal(log.apply(put(greedy, 1, 1)).kind, "put", "what all others wait for is");
  assert.equal(log.apply(put(modest, 2, 1)).kind, "put");
  assert.equal(log.apply(put(modest, 3, 1)).kind, "put");
  assert.deepEqual(log.apply(put(modest, 4, 1)), full);
  assert.equal(
    log.apply(put(greedy, 12, 12)).kind,
    "put",
    "with the answers fetched, there is room",
  );
  assert.equal(log.apply(put(modest, 4, 1)).kind, "put");
});
