import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../../storage/index.ts";
import { LONG_FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import { encodeMessage } from "../encoding/peer-codec.ts";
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
