import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { FLAGS, frame, numbersFrame, PREFACE, settingsFrame, TYPES } from "./http2/frames.ts";
import { openInnerPort } from "./testing/inner-port.ts";
import { PROTOBUF } from "./wire/form.ts";
import { RANGE_REQUEST, TRANSACTION_REQUEST } from "./wire/kv-messages.ts";
import { WATCH_REQUEST } from "./wire/watch-messages.ts";

const SEED = 7;
const CONNECTIONS = 3_000;
const ALL = { key: "\0", range_end: "\0" };

const CALLS: readonly (readonly [string, Buffer])[] = [
  ["KV/Range", PROTOBUF.encode(RANGE_REQUEST, { ...ALL, limit: 5, sort_target: 1 })],
  ["KV/Txn", PROTOBUF.encode(TRANSACTION_REQUEST, { success: [{ request_range: ALL }] })],
  ["Watch/Watch", PROTOBUF.encode(WATCH_REQUEST, { create_request: ALL })],
];

/** `:method: POST`, `:scheme: http`, and a path as it is. */
function headersOf(method: string): Buffer {
  const path = Buffer.from(`/etcdserverpb.${method}`);
  return Buffer.concat([Buffer.from([0x83, 0x86, 0x04, path.length]), path]);
}

function conversation(random: SeededRandom): Buffer {
  const frames = [PREFACE, settingsFrame([[4, 1_000_000]]), numbersFrame(TYPES.window, 0, 9_999)];
  for (let id = 1; id < 8; id += 2) {
    const [method, message] = CALLS[random.below(CALLS.length)] ?? ["", Buffer.alloc(0)];
    frames.push(frame(TYPES.headers, FLAGS.endHeaders, id, headersOf(method)));
    frames.push(frame(TYPES.data, FLAGS.endStream, id, message));
  }
  return Buffer.concat(frames);
}

function damaged(bytes: Buffer, random: SeededRandom): Buffer {
  const copy = Buffer.from(bytes);
  for (let left = 1 + random.below(4); left > 0; left -= 1) {
    const at = PREFACE.length + random.below(copy.length - PREFACE.length);
    copy[at] = random.below(2) === 0 ? random.below(256) : (copy[at] ?? 0) ^ (1 << random.below(8));
  }
  return copy.subarray(0, random.below(4) === 0 ? random.below(copy.length) : copy.length);
}

test(`damaged requests break nothing, and leave nothing behind (seed ${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const { connect, hub } = openInnerPort();
  let answeredBytes = 0;
  for (let count = 0; count < CONNECTIONS; count += 1) {
    const connection = connect((bytes) => {
      answeredBytes += bytes.length;
      return random.below(8) > 0;
    });
    connection.receive(damaged(conversation(random), random));
    if (random.below(4) === 0) await new Promise((resolve) => setImmediate(resolve));
    connection.drained();
    connection.closed();
    assert.equal(connection.heldBytes, 0, `connection ${count} still holds memory`);
  }
  assert.ok(answeredBytes > CONNECTIONS);
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.equal(hub.size, 0, "a watch is left");
});
