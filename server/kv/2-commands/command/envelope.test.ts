/** Pins the bytes of envelopes, and checks that an envelope changes nothing but the level. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FieldWriter } from "../../1-store/bytes/bytes.ts";
import { UnsupportedCommandError } from "../../1-store/errors.ts";
import { keyIn } from "../../1-store/records/database.ts";
import { DraftSteps } from "../../4-read-only/draft/draft-steps.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { inOnePart } from "../../5-machine/staging.ts";
import { LogWriter } from "../../testing/entries.ts";
import { LEVEL_8, LEVEL_9 } from "../../testing/levels.ts";
import { withAuthor } from "./author.ts";
import { encodeOpenSession, encodePut } from "./command.ts";
import { decodeCommand, isSupportedCommand } from "./command-decoder.ts";
import { writeEnvelope } from "./envelope.ts";
import { LEVEL_FLAGS } from "./operation-encodings.ts";
import { withRequestFingerprint } from "./request-fingerprint.ts";
import {
  decodePart,
  encodeEffects,
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
  isBudgeted,
  isSystemWrite,
  requestIdOf,
} from "./wide-command.ts";

const APPEND = { kind: "append", key: "k", value: "v", onlyLength: true } as const;
/** Its database sets a flag of the header after the header was written. */
const ABSENT = { kind: "create-revision", key: keyIn(2, "c"), operator: "=", operand: 0 } as const;
const PUT = encodePut({ key: "k", value: "v", type: "text" });
const RUN = encodeRun([{ kind: "operation", operation: APPEND }], { requestId: 7 });

function wrapped(content: Uint8Array, level = LEVEL_9): Buffer {
  const writer = new FieldWriter(16);
  writeEnvelope(writer, level);
  return Buffer.concat([writer.moveOut(), content]);
}

function logAt(level: number): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(level);
  return log;
}

test("a command of level 9 is its usual bytes behind an envelope that names the level", () => {
  for (const key of ["k", keyIn(1, "k"), "k".repeat(2_000)]) {
    const steps = new DraftSteps();
    steps.add({ kind: "operation", operation: { ...APPEND, key } });
    const encode = (): Buffer => encodeEffects([ABSENT], steps, {}, true);
    const content = encode();
    steps.levelFlags |= LEVEL_FLAGS[LEVEL_9];
    assert.equal(encode().toString("hex"), `040900000000${content.toString("hex")}`);
  }
});

test("the newest level has a flag, from which its commands get their envelope", () => {
  assert.equal(Math.max(...Object.keys(LEVEL_FLAGS).map(Number)), FEATURE_LEVEL_MAX);
});

test("a command in an envelope is proposed and executed only from its level on", () => {
  for (const content of [PUT, RUN, encodeOpenSession({ random: new Uint8Array(8) })]) {
    const command = wrapped(content);
    assert.equal(isSupportedCommand(command, LEVEL_8), false);
    assert.equal(logAt(LEVEL_8).apply(command).kind, "malformed");
    assert.equal(isSupportedCommand(command, LEVEL_9), true);
    const plain = logAt(LEVEL_9);
    const enveloped = logAt(LEVEL_9);
    assert.deepEqual(enveloped.apply(command), plain.apply(content));
    assert.deepEqual(enveloped.machine.hash, plain.machine.hash);
    assert.deepEqual(logAt(LEVEL_9).apply(inOnePart(command)), logAt(LEVEL_9).apply(content));
  }
});

test("a write of level 8 that is retried in an envelope at level 9 takes effect once", () => {
  const log = logAt(LEVEL_8);
  const id = log.openSession();
  const session = (sequence: number) => ({ id, sequence, lowestUnanswered: 1 });
  const requestKey = { name: "once", source: 1, keepMs: 60_000 };
  const writes = [
    encodePut({ key: "p", value: "v", type: "text", session: session(1) }),
    encodeOperation(APPEND, { session: session(2) }),
    withRequestFingerprint(encodeOperation(APPEND, { session: session(3) }), 5),
    encodeOperation(APPEND, { requestKey }),
  ];
  const answers = writes.map((write) => log.apply(write));
  const { revision } = log.machine;
  assert.equal(log.machine.reader.get("k")?.value, "vvv");
  log.raiseLevel(LEVEL_9);
  const again = writes.map((write) => log.apply(write));
  assert.deepEqual(
    writes.map((write) => log.apply(wrapped(write))),
    again,
  );
  assert.deepEqual(again.slice(0, 3), answers.slice(0, 3));
  assert.equal(log.machine.revision, revision);
});

test("an author and the fingerprint of a request are added to the content", () => {
  for (const content of [PUT, RUN]) {
    assert.deepEqual(withAuthor(wrapped(content), 3), wrapped(withAuthor(content, 3)));
    assert.deepEqual(
      withRequestFingerprint(wrapped(content), 5),
      wrapped(withRequestFingerprint(content, 5)),
    );
  }
});

test("the kind of a command is seen through its envelope", () => {
  assert.equal(isBudgeted(wrapped(RUN)), true);
  assert.equal(isBudgeted(wrapped(PUT)), false);
  assert.equal(requestIdOf(wrapped(RUN)), 7);
  assert.equal(isSystemWrite(wrapped(encodeSystemWrite({ compares: [], changes: [] }))), true);
  assert.equal(decodePart(wrapped(inOnePart(PUT)))?.length, PUT.length);
});

test("a malformed envelope is not proposed, and changes nothing if it is in the log", () => {
  const command = wrapped(PUT);
  const malformed = [
    ...Array.from({ length: 7 }, (_, length) => command.subarray(0, length)),
    wrapped(PUT, 0),
    wrapped(PUT, LEVEL_8),
    wrapped(PUT, FEATURE_LEVEL_MAX + 1),
    wrapped(command),
    Buffer.concat([Buffer.from("0409ffffffff", "hex"), PUT]),
  ];
  const log = logAt(FEATURE_LEVEL_MAX);
  for (const bytes of malformed) {
    assert.equal(isSupportedCommand(bytes, FEATURE_LEVEL_MAX), false, bytes.toString("hex"));
    assert.equal(log.apply(bytes).kind, "malformed", bytes.toString("hex"));
  }
  assert.equal(log.apply(command.subarray(0, -1)).kind, "malformed");
  assert.equal(log.machine.revision, 0);
});

test("an unknown field or content is not proposed, and stops a node if it is in the log", () => {
  const withField = Buffer.concat([Buffer.from("040902000000c801", "hex"), PUT]);
  for (const command of [withField, wrapped(Buffer.of(5, 1, 0)), wrapped(Buffer.of(3, 15, 0))]) {
    assert.equal(isSupportedCommand(command, FEATURE_LEVEL_MAX), false);
    assert.throws(() => decodeCommand(command), UnsupportedCommandError);
  }
  assert.throws(() => decodeCommand(withField), /has field 200/u);
});
