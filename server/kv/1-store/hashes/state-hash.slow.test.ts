/** Tests that the hash depends only on the state, and on every field of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { InvariantError, SeededRandom } from "../../../../raft/index.ts";
import { encodeCloseSession, encodeDelete, encodePut } from "../../2-commands/command/command.ts";
import { Session, type SessionState } from "../../3-execution/sessions/session.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { rangeOf } from "../bytes/byte-range.ts";
import { SnapshotFormatError } from "../errors.ts";
import type { ByteString, KvRecord } from "../records/record.ts";
import { HashSum } from "./hash-sum.ts";
import { HASH_VERSION, hashRecord, type StateNumbers, stateHash } from "./state-hash.ts";

const NUMBERS: StateNumbers = {
  revision: 7,
  compactedRevision: 0,
  featureLevel: 1,
  clusterTime: 2 ** 40 + 5,
};
const RECORD: KvRecord = {
  value: "some value",
  type: "text",
  revision: 2 ** 33 + 1,
  createRevision: 3,
  version: 2,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
};
/** The sequence, the fingerprint, and the kind, revisions and version of a put. */
const ANSWER = [4, 99, 0, 6, 6, 1, 0];
const SESSION: SessionState = {
  id: "id",
  principal: "ada",
  source: 2 ** 45,
  birth: 100,
  lastUse: 200,
  lowestUnanswered: 3,
  answers: ANSWER,
  whole: new Map(),
};

function hashOf(fill: (sum: HashSum) => void, numbers = NUMBERS): string {
  const sum = new HashSum();
  fill(sum);
  return stateHash(sum, numbers).value;
}

function add(sum: HashSum, key: ByteString, record: KvRecord): void {
  hashRecord(sum, { ...record, key: rangeOf(key), valueBytes: rangeOf(record.value.toString()) });
  sum.add();
}

function addSession(sum: HashSum, session: SessionState): void {
  new Session(session, sum).addTo(sum);
}

/** Restores the state into an empty machine, which calculates the hash from the beginning. */
function hashFromState(machine: KvStateMachine): string {
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  return restored.hash.value;
}

/** Applies a random command: a write with or without a session, a moved window, or an expiry. */
function step(random: SeededRandom, log: LogWriter, sessions: Map<string, number>): void {
  const key = `key-${random.below(12)}`;
  const value = Buffer.alloc(random.below(40), random.below(256));
  const ids = [...sessions.keys()];
  const id = ids[random.below(ids.length + 1)];
  const next = id === undefined ? 0 : (sessions.get(id) ?? 0) + 1;
  const lowestUnanswered = Math.max(1, next - random.below(5));
  const session = id === undefined ? undefined : { id, sequence: next, lowestUnanswered };
  if (id !== undefined) sessions.set(id, next);
  switch (random.below(10)) {
    case 0:
      sessions.set(log.openSession(), 0);
      return;
    case 1:
      if (id !== undefined) log.apply(encodeCloseSession({ id }));
      return;
    case 2:
    case 3:
      log.apply(encodeDelete({ key, session }));
      return;
    case 4:
      log.wait(random.below(20 * 60 * 1000));
      log.tick();
      return;
    case 5:
      log.apply(encodePut({ key, value, type: "text", condition: { kind: "absent" }, session }));
      return;
    default:
      log.apply(encodePut({ key, value, type: "binary", session }));
      if (random.below(4) === 0) log.apply(encodePut({ key, value, type: "binary", session }));
  }
}

test("after any history, the incremental hash equals the hash computed from the state", () => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = new SeededRandom(seed);
    const machine = new KvStateMachine();
    const log = new LogWriter(machine);
    const sessions = new Map<string, number>();
    if (seed % 2 === 0) log.raiseLevel(FEATURE_LEVEL_MAX);
    for (let n = 0; n < 200; n += 1) {
      step(random, log, sessions);
      if (n % 20 === 0) assert.equal(machine.hash.value, hashFromState(machine), `seed ${seed}`);
    }
    assert.equal(machine.hash.value, hashFromState(machine), `seed ${seed}`);
  }
});

test("a restored replica keeps the same hash as a replica that never stopped", () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const steady = new KvStateMachine();
    let restless = new KvStateMachine();
    let restlessLog = new LogWriter(restless);
    const steadyLog = new LogWriter(steady);
    for (let n = 0; n < 100; n += 1) {
      const command = encodePut({ key: `k${n % 7}`, value: bytes(`${seed}-${n}`), type: "text" });
      steadyLog.apply(command);
      restlessLog.apply(command);
      assert.deepEqual(restless.hash, steady.hash, `seed ${seed}, step ${n}`);
      if (n % 9 === seed % 9) {
        const restored = new KvStateMachine();
        restoreFrom(restored, captureChunks(restless));
        restless = restored;
        restlessLog = new LogWriter(restless, 1_000, restlessLog.index);
      }
    }
  }
});

test("the hash depends neither on the order of items nor on items that were removed", () => {
  const keys = Array.from({ length: 50 }, (_, n) => `key-${n}`);
  const forward = hashOf((sum) => {
    for (const key of keys) add(sum, key, RECORD);
  });
  const backward = hashOf((sum) => {
    for (const key of [...keys].reverse()) {
      add(sum, `${key}-gone`, RECORD);
      add(sum, key, RECORD);
      hashRecord(sum, {
        ...RECORD,
        key: rangeOf(`${key}-gone`),
        valueBytes: rangeOf(RECORD.value.toString()),
      });
      sum.subtract();
    }
  });
  assert.equal(forward, backward);
});

test("every field changes both halves of the hash", () => {
  const records: KvRecord[] = [
    RECORD,
    { ...RECORD, value: "some valuf" },
    { ...RECORD, value: "some value\0" },
    { ...RECORD, value: "" },
    { ...RECORD, type: "binary" },
    { ...RECORD, revision: 1 },
    { ...RECORD, createRevision: 4 },
    { ...RECORD, version: 3 },
    { ...RECORD, lease: 1 },
    { ...RECORD, expiresAt: 1 },
  ];
  const sessions: SessionState[] = [
    SESSION,
    { ...SESSION, id: "ie" },
    { ...SESSION, principal: "" },
    { ...SESSION, source: 0 },
    { ...SESSION, birth: 101 },
    { ...SESSION, lastUse: 201 },
    { ...SESSION, lowestUnanswered: 4 },
    { ...SESSION, answers: [] },
    ...ANSWER.map((number, at) => ({ ...SESSION, answers: ANSWER.with(at, number + 1) })),
    { ...SESSION, answers: [...ANSWER, ...ANSWER.with(0, 5)] },
    { ...SESSION, whole: new Map([[4, "whole"]]) },
    { ...SESSION, whole: new Map([[4, "wholf"]]) },
  ];
  const numbers: StateNumbers[] = [
    { ...NUMBERS, revision: 8 },
    { ...NUMBERS, compactedRevision: 1 },
    { ...NUMBERS, featureLevel: 0 },
    { ...NUMBERS, clusterTime: 5 },
  ];
  const hashes = [
    hashOf(() => {}),
    ...records.map((record) => hashOf((sum) => add(sum, "key", record))),
    hashOf((sum) => add(sum, "kez", RECORD)),
    ...sessions.map((session) => hashOf((sum) => addSession(sum, session))),
    ...numbers.map((changed) => hashOf(() => {}, changed)),
  ];
  assert.equal(new Set(hashes.map((hash) => hash.slice(0, 8))).size, hashes.length);
  assert.equal(new Set(hashes.map((hash) => hash.slice(8))).size, hashes.length);
});

test("flipping any bit of a value, or swapping two adjacent words, changes the hash", () => {
  const random = new SeededRandom(5);
  const value = Buffer.from(Array.from({ length: 512 }, () => random.below(256)));
  const hashOfValue = (changed: Buffer) =>
    hashOf((sum) => add(sum, "k", { ...RECORD, value: changed.toString("latin1") }));
  const seen = new Set([hashOfValue(value)]);
  for (let bit = 0; bit < value.length * 8; bit += 1) {
    const changed = Buffer.from(value);
    changed[bit >>> 3] = (changed[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
    seen.add(hashOfValue(changed));
  }
  for (let at = 0; at + 8 <= value.length; at += 4) {
    const changed = Buffer.from(value);
    value.copy(changed, at, at + 4, at + 8);
    value.copy(changed, at + 4, at, at + 4);
    seen.add(hashOfValue(changed));
  }
  assert.equal(seen.size, 1 + value.length * 8 + value.length / 4 - 1);
});

test("swapping the values of two keys changes the hash", () => {
  const other = { ...RECORD, value: "other" };
  const straight = hashOf((sum) => {
    add(sum, "a", RECORD);
    add(sum, "b", other);
  });
  const crossed = hashOf((sum) => {
    add(sum, "a", other);
    add(sum, "b", RECORD);
  });
  assert.notEqual(straight, crossed);
});

test("a snapshot whose contents do not match its hash is refused", () => {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.apply(encodePut({ key: "a", value: bytes("the value"), type: "text" }));
  const state = Buffer.concat(captureChunks(machine));
  const at = state.indexOf("the value");
  state.writeUInt8(state.readUInt8(at) ^ 1, at);
  assert.throws(
    () => restoreFrom(new KvStateMachine(), [state]),
    (error) => error instanceof SnapshotFormatError && /hash/.test(error.message),
  );
  const hashVersionAt = 34;
  assert.equal(state.readUInt32LE(hashVersionAt), HASH_VERSION);
  state.writeUInt32LE(HASH_VERSION + 1, hashVersionAt);
  restoreFrom(new KvStateMachine(), [state]);
});

test("a record that was corrupted in memory is not written to a snapshot", ({ mock }) => {
  const allocate = mock.method(Buffer, "allocUnsafeSlow");
  for (const [text, distance] of [
    ["the value", 0],
    ["the key", 0],
    // The revision is before the key.
    ["the key", -48],
  ] as const) {
    const machine = new KvStateMachine();
    new LogWriter(machine).apply(
      encodePut({ key: "the key", value: bytes("the value"), type: "text" }),
    );
    const memory = allocate.mock.calls.map(({ result }) => result);
    const chunk = memory.findLast((buffer) => buffer?.includes("the key") === true);
    assert(chunk !== undefined);
    const at = chunk.indexOf(text) + distance + 6;
    chunk.writeUInt8(chunk.readUInt8(at) ^ 1, at);
    assert.throws(() => captureChunks(machine), InvariantError);
  }
});

test("the hash is pinned: changing it needs a new HASH_VERSION", () => {
  const value = hashOf((sum) => {
    add(sum, "key", RECORD);
    addSession(sum, SESSION);
  });
  assert.deepEqual({ version: HASH_VERSION, value }, { version: 2, value: "bc1fa51ad947a5b3" });
});
