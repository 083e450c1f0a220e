import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/skip-list.ts";
import { SnapshotFormatError, UnsupportedFeatureLevelError } from "../../1-store/errors.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import { encodeDelete, encodePut } from "../../2-commands/command/command.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../kv-state-machine.ts";
import { CHUNK_BYTES, decodeSummary, encodeSummary } from "./snapshot-format.ts";

const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);
const EMPTY_STATE_BYTES = 47 + 5 * 10;

function put(key: string, value: Uint8Array): Uint8Array {
  return encodePut({ key, value, type: "binary" });
}

/** Returns a machine with sessions, small values, and values that are larger than a chunk. */
function filled(): KvStateMachine {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  for (let n = 0; n < 3_000; n += 1) {
    log.apply(put(`key-${(n * 7) % 3_000}`, Buffer.alloc(n % 300, n)));
  }
  log.apply(put("large", Buffer.alloc(1024 * 1024, 0xff)));
  log.apply(put("larger", Buffer.alloc(3 * CHUNK_BYTES, 1)));
  for (let n = 0; n < 20; n += 1) {
    const id = log.openSession();
    for (let sequence = 1; sequence <= n; sequence += 1) {
      const session = { id, sequence, lowestUnanswered: 1 };
      log.apply(encodeDelete({ key: `key-${sequence}`, session }));
    }
  }
  return machine;
}

function smallState(): Buffer {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.apply(put("a", bytes("1")));
  log.apply(put("b", bytes("2")));
  const id = log.openSession();
  log.apply(encodeDelete({ key: "c", session: { id, sequence: 1, lowestUnanswered: 1 } }));
  return Buffer.concat(captureChunks(machine));
}

function refuses(state: Uint8Array, pattern: RegExp): void {
  const machine = new KvStateMachine();
  new LogWriter(machine).apply(put("mine", bytes("1")));
  assert.throws(
    () => restoreFrom(machine, [state]),
    (error) => error instanceof SnapshotFormatError && pattern.test(error.message),
  );
  assert.equal(machine.reader.keyCount, 1, "a refused snapshot leaves the state as it was");
}

test("every kind of store restores a state from chunks that reuse one buffer", () => {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(FEATURE_LEVEL_MAX);
  for (let key = 0; key < 3_000; key += 1) {
    log.apply(encodePut({ key: `key-${key}`, value: bytes("x".repeat(90)), type: "text" }));
  }
  // From here on they only exist as records, without history.
  machine.leap(10_000);
  const state = Buffer.concat(captureChunks(machine));
  for (const open of [openMemoryStore, openEngineStore]) {
    const restored = new KvStateMachine({ openStore: open });
    const piece = Buffer.alloc(4_096);
    const restore = restored.beginRestore();
    for (let at = 0; at < state.length; at += piece.length) {
      restore.chunk(piece.subarray(0, state.copy(piece, 0, at)));
    }
    restore.end();
    assert.deepEqual(restored.hash, machine.hash);
    assert.equal(restored.revision, 10_000);
  }
});

test("a state goes through a snapshot unchanged, wherever the chunks are cut", () => {
  const machine = filled();
  const chunks = captureChunks(machine);
  assert.ok(chunks.length > 5);
  assert.ok(chunks.slice(0, -1).every((chunk) => chunk.length === CHUNK_BYTES));
  assert.ok((chunks.at(-1)?.length ?? 0) <= CHUNK_BYTES);
  const whole = Buffer.concat(chunks);
  const cuts: Uint8Array[] = [];
  for (let at = 0; at < whole.length; at += 999_983) cuts.push(whole.subarray(at, at + 999_983));
  for (const pieces of [chunks, [whole], cuts]) {
    const restored = new KvStateMachine();
    restoreFrom(restored, pieces);
    assert.equal(restored.revision, machine.revision);
    assert.equal(restored.reader.keyCount, machine.reader.keyCount);
    assert.equal(restored.sessionCount, machine.sessionCount);
    assert.deepEqual(captureChunks(restored), chunks);
  }
});

test("a small state may arrive byte by byte, in a reused buffer", () => {
  const state = smallState();
  const machine = new KvStateMachine();
  const restore = machine.beginRestore();
  const one = new Uint8Array(1);
  for (const byte of state) {
    one[0] = byte;
    restore.chunk(one);
  }
  assert.equal(machine.reader.keyCount, 0, "nothing is visible before the end");
  restore.end();
  assert.deepEqual(Buffer.concat(captureChunks(machine)), state);
});

test("a pinned state does not see later writes", () => {
  const machine = filled();
  const expected = captureChunks(machine);
  const capture = machine.capture();
  const produced: Uint8Array[] = [];
  const log = new LogWriter(machine, 1_000, 10_000);
  let n = 0;
  for (const chunk of capture.chunks()) {
    produced.push(chunk);
    for (let writes = 0; writes < 200; writes += 1) {
      n += 1;
      log.apply(put(`key-${n * 3}`, bytes("changed")));
      log.apply(encodeDelete({ key: `key-${n * 5}` }));
      log.apply(put(`new-${n}`, bytes("new")));
    }
    log.wait(60 * 60 * 1000);
    log.tick();
  }
  capture.release();
  // An empty piece only gives the event loop a turn.
  const pieces = produced.filter(({ length }) => length > 0);
  assert.deepEqual(pieces, expected);
});

test("a snapshot step writes at most 100 records, or reads about a thousand", () => {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  for (let n = 0; n < 5_000; n += 1) log.apply(put(String.fromCharCode(n >> 6, n & 63), bytes("")));
  const pieces = captureChunks(machine);
  assert.ok(pieces.length >= 5, `${pieces.length} pieces`);
  const steps = [...machine.capture().chunks()].length;
  assert.ok(steps >= 50, `${steps} steps`);
});

test("a capture is released with its last chunk, before the file is checked", () => {
  const capture = filled().capture();
  for (const _chunk of capture.chunks());
  assert.throws(() => [...capture.chunks()], /released/);
  capture.release();
});

test("a released capture cannot be read", () => {
  const capture = new KvStateMachine().capture();
  capture.release();
  assert.throws(() => [...capture.chunks()], /released/);
});

test("a restore replaces the whole previous state", () => {
  const machine = filled();
  const chunks = captureChunks(new KvStateMachine());
  assert.equal(Buffer.concat(chunks).length, EMPTY_STATE_BYTES);
  restoreFrom(machine, chunks);
  const { revision, sessionCount } = machine;
  const { keyCount } = machine.reader;
  assert.deepEqual(
    { revision, keyCount, sessionCount },
    { revision: 0, keyCount: 0, sessionCount: 0 },
  );
  assert.equal(machine.nextDeadline(), undefined);
});

test("the summary names revision, feature level, cluster time and hash", () => {
  const machine = filled();
  const { revision, hash } = machine;
  const summary = { revision, compactedRevision: 0, featureLevel: 0, clusterTime: 1_000, hash };
  assert.deepEqual(decodeSummary(machine.capture().summary), summary);
  assert.throws(() => decodeSummary(new Uint8Array(41)), /summary version/);
  assert.throws(() => decodeSummary(encodeSummary(summary).subarray(1)), SnapshotFormatError);
  assert.throws(() => decodeSummary(new Uint8Array(0)), SnapshotFormatError);
});

test("a truncated state is refused, and so are bytes after its end", () => {
  const state = smallState();
  for (let length = 0; length < state.length; length += 1) {
    refuses(state.subarray(0, length), /ends before/);
  }
  refuses(Buffer.concat([state, Buffer.from([0])]), /follow the end/);
});

test("an unknown version, section or order stops with an error", () => {
  const change = (offset: number, value: number): Buffer => {
    const state = smallState();
    state.writeUInt8(value, offset);
    return state;
  };
  refuses(change(0, 0), /not a state/);
  refuses(change(4, 2), /format version 2/);
  refuses(change(46, 8), /8 sections/);
  refuses(change(47, 2), /unexpected section 2/);
  refuses(change(48, 9), /version 9 of section 1/);
  const last = smallState().length - 10;
  refuses(change(last, 6), /unexpected section 6/);
  refuses(change(last + 2, 1), /ends before its last section/);
  const item = 57 + 4;
  refuses(change(item + 2, "z".charCodeAt(0)), /order of their keys/);
  refuses(change(item + 3, 7), /7 is outside a list/);
});

test("a snapshot of a newer feature level is refused", () => {
  const state = smallState();
  state.writeUInt32LE(1_000, 22);
  state.writeUInt32LE(0, 34);
  const machine = new KvStateMachine();
  assert.throws(() => restoreFrom(machine, [state]), UnsupportedFeatureLevelError);
});

test("a state from a newer release is refused for its feature level, before other checks", () => {
  const state = smallState();
  // The positions follow from the header: a magic number, two versions, two revisions, and the
  // number of sections at the end.
  state.writeUInt32LE(FEATURE_LEVEL_MAX + 1, 22);
  state.writeUInt8(99, 46);
  assert.throws(() => restoreFrom(new KvStateMachine(), [state]), UnsupportedFeatureLevelError);
});
