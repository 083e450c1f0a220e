import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { Entry, Envelope } from "../../../../raft/index.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { FRAME_BYTES_MAX, KIB, LONG_FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import { encodeEnvelope, encodeMessage } from "../encoding/peer-codec.ts";
import { mixedForwards } from "../testing/loopback.ts";
import { CARRIER_PREFIX_BYTES } from "./carrier.ts";
import { Outbox } from "./outbox.ts";

function sentBy(outbox: Outbox): readonly Uint8Array[] {
  const sent: Uint8Array[] = [];
  outbox.sendWith({
    send: (bytes) => sent.push(bytes) < 0,
    sendParts: (parts) => void sent.push(...parts),
  });
  return sent;
}

test("A long command is counted and sent without a copy, in the same frame as ever", () => {
  const outbox = new Outbox();
  const copied = new ByteWriter();
  const forwards = mixedForwards();
  for (const forward of forwards) {
    outbox.addForward(forward);
    encodeMessage(copied, forward);
  }
  assert.equal(outbox.length, CARRIER_PREFIX_BYTES + copied.length);
  const sent = sentBy(outbox);
  assert.ok(Buffer.concat(sent).equals(copied.take()));
  const isShared = forwards.map(({ requests }) =>
    requests.some(({ command }) => sent.includes(command)),
  );
  assert.deepEqual(isShared, [false, true, false, true, false]);
  assert.deepEqual(sentBy(outbox), []);
});

test("A cleared outbox sends no long command", () => {
  const outbox = new Outbox();
  for (const forward of mixedForwards()) outbox.addForward(forward);
  outbox.clear();
  assert.deepEqual(sentBy(outbox), []);
});

test("A command that is too large for a frame is refused, and adds nothing", () => {
  const outbox = new Outbox();
  const requests = [{ id: 1, command: Buffer.allocUnsafe(LONG_FRAME_BYTES_MAX) }];
  for (const forward of mixedForwards())
    assert.equal(outbox.addForward({ ...forward, requests }), false);
  assert.deepEqual(sentBy(outbox), []);
});

function appendOf(encodings: readonly Uint8Array[]): Envelope {
  const entries = encodings.map((encoded, at): Entry => {
    return { type: "command", group: 0, term: 1, index: at + 1, time: 0, data: encoded, encoded };
  });
  const message = {
    kind: "append-entries",
    prevLogIndex: 0,
    prevLogTerm: 0,
    commitIndex: 0,
    entries,
  } as const;
  return { group: 0, from: 1, to: 2, term: 1, isRecovering: false, message };
}

test("Long entries are counted and sent without a copy, unless they lie in a larger buffer", () => {
  const short = randomBytes(100);
  const medium = randomBytes(20 * KIB);
  const long = randomBytes(40 * KIB);
  const embedded = randomBytes(400 * KIB).subarray(KIB, 41 * KIB);
  const outbox = new Outbox();
  const copied = new ByteWriter();
  for (const entries of [[short], [long], [medium], [short, long, long, embedded], [], [short]]) {
    assert.ok(outbox.addEnvelope(appendOf(entries)));
    encodeEnvelope(copied, appendOf(entries));
  }
  assert.equal(outbox.length, CARRIER_PREFIX_BYTES + copied.length);
  const sent = sentBy(outbox);
  // A slow connection still holds the parts when the next frames are written.
  outbox.addEnvelope(appendOf([randomBytes(KIB)]));
  assert.ok(Buffer.concat(sent).equals(copied.take()));
  assert.equal(sent.filter((part) => part === long).length, 3);
  assert.ok(sent.every(({ buffer }) => buffer !== embedded.buffer));
});

test("Entries that are too large for a frame are refused, and add nothing", () => {
  const outbox = new Outbox();
  const embedded = Buffer.alloc(3 * FRAME_BYTES_MAX).subarray(0, FRAME_BYTES_MAX);
  for (const entry of [Buffer.alloc(FRAME_BYTES_MAX), embedded])
    assert.equal(outbox.addEnvelope(appendOf([entry])), false);
  assert.deepEqual(sentBy(outbox), []);
});
