import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decodeCommand,
  encodeOperation,
  encodePut,
  isSupportedCommand,
  KvStateMachine,
  withAuthor,
  withRequestFingerprint,
} from "../../index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_7, LEVEL_8 } from "../../testing/levels.ts";

const REQUEST = 2 ** 52 - 1;
const OTHER_REQUEST = 77;
const PUT = {
  kind: "put",
  key: "k",
  type: "text",
  condition: { kind: "none" },
  expiry: { kind: "none" },
  wantPrevious: false,
} as const;

function stampOf(id: string) {
  return { id, sequence: 1, lowestUnanswered: 1 };
}

/** Each function encodes a write. Two values stand for two compilations of one request. */
const WRITES: Readonly<Record<string, (value: string, sessionId: string) => Buffer>> = {
  "a plain write in a session": (value, id) => encodePut({ ...PUT, value, session: stampOf(id) }),
  "a wide write in a session": (value, id) =>
    encodeOperation({ ...PUT, value }, { session: stampOf(id) }),
  "a write with an Idempotency-Key": (value) =>
    encodeOperation({ ...PUT, value }, { requestKey: { name: "n", source: 0, keepMs: 60_000 } }),
};

for (const [name, encode] of Object.entries(WRITES)) {
  const start = (level: number) => {
    const log = new LogWriter(new KvStateMachine());
    log.raiseLevel(level);
    const id = log.openSession();
    const write = (value: string, request?: number): Buffer =>
      request === undefined
        ? encode(value, id)
        : withRequestFingerprint(encode(value, id), request);
    return { log, write };
  };

  test(`${name} is a retry if its request or its command is the same`, () => {
    const { log, write } = start(LEVEL_8);
    const first = log.apply(write("a", REQUEST));
    const restored = new KvStateMachine();
    restoreFrom(restored, captureChunks(log.machine));
    assert.deepEqual(restored.hash, log.machine.hash);
    for (const each of [log, new LogWriter(restored, 1_000, 10)]) {
      for (const retry of [write("b", REQUEST), write("a", OTHER_REQUEST), write("a")]) {
        assert.deepEqual(each.apply(retry), first);
      }
      for (const other of [write("b", OTHER_REQUEST), write("b"), write("b", 0)]) {
        assert.match(each.apply(other).kind, /-conflict$/u);
      }
      assert.equal(each.machine.revision, 1);
    }
  });

  test(`${name} from level 7 is recognised at level 8 by its command alone`, () => {
    const { log, write } = start(LEVEL_7);
    const first = log.apply(write("a"));
    log.raiseLevel(LEVEL_8);
    assert.deepEqual(log.apply(write("a", REQUEST)), first);
    assert.match(log.apply(write("b", REQUEST)).kind, /-conflict$/u);
    assert.match(log.apply(write("b", 0)).kind, /-conflict$/u);
  });

  test(`the hash of the state covers the request of ${name}`, () => {
    const hashes = [REQUEST, OTHER_REQUEST, undefined].map((request) => {
      const { log, write } = start(LEVEL_8);
      log.apply(write("a", request));
      return log.machine.hash.value;
    });
    assert.equal(new Set(hashes).size, 3);
  });

  test(`${name} can have the fingerprint of a request only from level 8 on`, () => {
    const { log, write } = start(LEVEL_7);
    const command = write("a", REQUEST);
    assert.equal(isSupportedCommand(command, LEVEL_7), false);
    assert.equal(isSupportedCommand(command, LEVEL_8), true);
    assert.equal(log.apply(command).kind, "malformed");
  });

  test(`${name} keeps that fingerprint with an author, and is malformed if it is damaged`, () => {
    const command = start(LEVEL_8).write("a", REQUEST);
    const signed = decodeCommand(withAuthor(command, 5));
    assert.ok("requestFingerprint" in signed);
    assert.deepEqual([signed.requestFingerprint, signed.author], [REQUEST, 5]);
    for (let length = 0; length < command.length; length += 1) {
      assert.equal(decodeCommand(command.subarray(0, length)).kind, "malformed");
    }
    assert.equal(decodeCommand(command.fill(0xff, command.length - 8)).kind, "malformed");
  });
}
