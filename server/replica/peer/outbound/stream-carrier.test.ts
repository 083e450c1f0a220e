import assert from "node:assert/strict";
import { test } from "node:test";
import { InboundStream } from "../inbound/inbound-stream.ts";
import type { AcceptedStream } from "../inbound/peer-door.ts";
import { RECORD_PREFIX_BYTES, RecordSealer } from "../security/seal.ts";
import type { ByteStream, StreamEvents } from "../wire.ts";
import { keepAliveRecord, StreamCarrier } from "./stream-carrier.ts";

const KEYS = { fromCaller: Buffer.alloc(32, 1), fromCallee: Buffer.alloc(32, 2) };
/** The other end closes a connection on which nothing arrives for this many ticks. */
const TICKS_OF_THE_OTHER_END = 10;

/** The carrier on a connection whose other end answers as long as `isAlive`. */
function connection() {
  const answers = new RecordSealer(KEYS.fromCallee);
  const seen = { keepAlives: 0, isAlive: true, lost: "" };
  let events: StreamEvents | undefined;
  const stream: ByteStream = {
    queuedBytes: 0,
    isClosed: false,
    listen: (given) => {
      events = given;
    },
    write: (record) => {
      if (record.length !== keepAliveRecord().length) return;
      seen.keepAlives += 1;
      if (!seen.isAlive) return;
      const answer = keepAliveRecord();
      answers.seal(answer);
      events?.data(answer);
    },
    writeAll: () => assert.fail("no frame of these tests is long"),
    close: () => {},
  };
  const carrier = new StreamCarrier(stream, KEYS, {
    alive: () => {},
    lost: (reason) => {
      seen.lost = reason;
    },
  });
  return { carrier, seen };
}

test("a connection that is used is asked at every tick", () => {
  const { carrier, seen } = connection();
  for (let tick = 0; tick < 20; tick += 1) {
    carrier.send(Buffer.alloc(RECORD_PREFIX_BYTES + 100));
    carrier.tick();
  }
  assert.equal(seen.keepAlives, 20);
});

test("an unused one is asked seldom, but before the other end gives it up", () => {
  const { carrier, seen } = connection();
  let longest = 0;
  for (let tick = 0, silent = 0; tick < 40; tick += 1) {
    const before = seen.keepAlives;
    carrier.tick();
    silent = seen.keepAlives === before ? silent + 1 : 0;
    longest = Math.max(longest, silent);
  }
  assert.equal(seen.keepAlives, 10);
  assert.ok(longest < TICKS_OF_THE_OTHER_END / 2, `${longest} ticks without a keep-alive`);
});

test("a peer that does not answer is given up as soon after a message as ever", () => {
  const { carrier, seen } = connection();
  for (let tick = 0; tick < 6; tick += 1) carrier.tick();
  seen.isAlive = false;
  carrier.send(Buffer.alloc(RECORD_PREFIX_BYTES + 100));
  for (let tick = 0; tick < 4; tick += 1) carrier.tick();
  assert.equal(seen.lost, "");
  carrier.tick();
  assert.equal(seen.lost, "keep-alives stay unanswered");
});

/** Sends a frame of 8 MiB. `deliver` passes its next record, and returns the answers so far. */
function largeFrame(now: () => number) {
  let answers = 0;
  const queued: Buffer[] = [];
  const listeners: StreamEvents[] = [];
  const streamTo = (write: (record: Buffer) => unknown): ByteStream => ({
    queuedBytes: 0,
    isClosed: false,
    close: () => {},
    listen: (events) => void listeners.push(events),
    write: (record) => void write(Buffer.from(record)),
    writeAll: (parts) => {
      for (const part of parts) write(Buffer.from(part));
    },
  });
  const events = { alive: () => {}, lost: assert.fail };
  const carrier = new StreamCarrier(
    streamTo((record) => queued.push(record)),
    KEYS,
    events,
  );
  const fail = () => assert.fail();
  const pass = () => {};
  new InboundStream(
    { keys: KEYS, channel: "entries" } as AcceptedStream,
    streamTo((record) => {
      answers += 1;
      listeners[0]?.data(record);
    }),
    {
      now,
      term: () => 1,
      heard: pass,
      message: fail,
      aside: fail,
      protocolError: fail,
      closed: fail,
    },
  ).start();
  const frame = Buffer.alloc(8 * 1024 * 1024);
  frame.writeUInt32LE(frame.length - RECORD_PREFIX_BYTES - 4, RECORD_PREFIX_BYTES);
  carrier.send(frame);
  const deliver = (): number => {
    // The prefix and the contents of one record.
    listeners[1]?.data(Buffer.concat(queued.splice(0, 2)));
    return answers;
  };
  return { carrier, deliver };
}

test("A connection stays while a large frame arrives in front of its keep-alives", () => {
  let ticks = 0;
  const { carrier, deliver } = largeFrame(() => 1_000 * ticks);
  for (; ticks < 2 * TICKS_OF_THE_OTHER_END; ticks += 1) {
    carrier.tick();
    deliver();
    assert.equal(carrier.isAwaiting, false);
  }
});

test("A fast stream gets an unasked answer only every 20 ms", () => {
  let nowMs = 0;
  const { deliver } = largeFrame(() => nowMs);
  const answers: number[] = [];
  for (nowMs of [0, 1, 19, 20, 39, 40]) answers.push(deliver());
  assert.deepEqual(answers, [1, 1, 1, 2, 2, 3]);
});
