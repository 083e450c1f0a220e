import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { SystemClock } from "../../platform/clock.ts";
import type { WriteCaller } from "../../replica/outcome.ts";
import type { Gateway } from "../gateway.ts";
import { Inflow } from "./inflow.ts";
import { PING_EVERY_MS } from "./input-delay.ts";
import { INPUT_BUDGET_MS, InputTurns } from "./input-turns.ts";
import { type EtcdPort, withPort } from "./testing/etcd-port.ts";
import {
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
} from "./wire/kv-messages.ts";

const PUT = [PUT_REQUEST, PUT_RESPONSE] as const;
const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;
const TXN = [TRANSACTION_REQUEST, TRANSACTION_RESPONSE] as const;

function setUp(hasBacklog = true) {
  const shedWrite = (_connection: unknown, isLate: boolean): boolean => hasBacklog || isLate;
  const clock = new ManualClock();
  const turns = new InputTurns(clock);
  const paused = new Set<object>();
  const pings: number[] = [];
  const connect = (): Inflow => {
    const socket = {
      pause: (): void => void paused.add(socket),
      resume: (): void => void paused.delete(socket),
      bufferedBytes: (): number => 65_536,
      ping: (id: number): void => void pings.push(id),
    };
    return new Inflow(socket, { gateway: { shedWrite }, clock, turns });
  };
  const pass = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += PING_EVERY_MS) clock.advance(PING_EVERY_MS);
  };
  return { clock, paused, pings, pass, connect };
}

test("A pass of the event loop reads as many busy connections as fit its budget", () => {
  const { clock, paused, connect } = setUp();
  for (let count = 0; count < 100; count += 1) connect().handled(65_536, INPUT_BUDGET_MS / 4);
  connect().handled(100, 0.1);
  assert.equal(paused.size, 97);
  clock.runSoon();
  assert.equal(paused.size, 93);
});

test("A lone connection is read for the whole budget in each pass", () => {
  const { clock, paused, connect } = setUp();
  const inflow = connect();
  for (let passes = 0; passes < 3; passes += 1) {
    let chunks = 0;
    for (; paused.size === 0; chunks += 1) inflow.handled(65_536, 1);
    assert.equal(chunks, INPUT_BUDGET_MS);
    clock.runSoon();
  }
});

test("Many small calls end a turn, and the next turn counts with all that has arrived", () => {
  const { clock, paused, connect } = setUp();
  for (let count = 0; count < 100; count += 1) connect().handled(8_192, INPUT_BUDGET_MS / 16);
  assert.equal(paused.size, 85);
  clock.runSoon();
  assert.equal(paused.size, 83);
});

test("A connection is read again only when each reason for its pause has ended", () => {
  const { clock, paused, connect } = setUp();
  const inflow = connect();
  inflow.holdBack();
  inflow.pause("output");
  inflow.handled(65_536, INPUT_BUDGET_MS);
  clock.runSoon();
  inflow.resume("output");
  assert.equal(paused.size, 1);
  inflow.release();
  assert.equal(paused.size, 0);
});

test("Input is as old as the oldest ping that it precedes, and few pings are under way", () => {
  const { clock, pings, pass, connect } = setUp();
  const inflow = connect();
  inflow.holdBack();
  pass(60_000);
  assert.ok(pings.length < 30, `${pings.length} pings`);
  for (const id of pings) {
    assert.equal(inflow.delay.ms, clock.now() - id);
    inflow.delay.acknowledged(id + 1);
    inflow.delay.acknowledged(id);
  }
  assert.equal(inflow.delay.ms, 0);
});

test("The delay lasts while each pass has input, and ends when all input is read", () => {
  const { clock, pings, pass, connect } = setUp();
  const inflow = connect();
  for (let passes = 0; passes < 21; passes += 1) {
    clock.runSoon();
    inflow.handled(65_536, passes === 0 ? INPUT_BUDGET_MS : 1);
    pass(PING_EVERY_MS);
  }
  assert.equal(inflow.delay.ms, 20 * PING_EVERY_MS);
  while (clock.runSoon());
  const sent = pings.length;
  pass(1_000);
  assert.deepEqual([inflow.delay.ms, pings.length], [0, sent]);
});

test("A slow link, or a client that does not read, causes neither a delay nor a ping", () => {
  const { clock, pings, pass, connect } = setUp();
  const slow = connect();
  const deaf = connect();
  deaf.pause("output");
  deaf.holdBack();
  for (let chunks = 0; chunks < 100; chunks += 1) {
    slow.handled(65_536, INPUT_BUDGET_MS);
    while (clock.runSoon());
    pass(PING_EVERY_MS);
  }
  assert.deepEqual([slow.delay.ms, deaf.delay.ms, pings.length], [0, 0, 0]);
});

test("Unread input is a backlog only after a miss, and only while it is old", () => {
  const { pings, pass, connect } = setUp(false);
  const inflow = connect();
  inflow.holdBack();
  pass(4_000);
  assert.equal(inflow.sheds(5_000), false);
  inflow.missed(5_000);
  assert.deepEqual([inflow.sheds(5_000), inflow.sheds(60_000)], [true, false]);
  for (const id of pings.filter((sentMs) => sentMs < 3_000)) inflow.delay.acknowledged(id);
  assert.equal(inflow.sheds(5_000), false);
});

test("Retries alone keep a connection shedding for a minute at most", () => {
  const { clock, connect } = setUp();
  const inflow = connect();
  inflow.missed(5_000);
  let seconds = 0;
  for (; seconds < 100 && inflow.sheds(5_000); seconds += 1) clock.advance(1_000);
  assert.equal(seconds, 61);
});

/** Also gives the replica a backlog. */
function recordCallers(gateway: Gateway): readonly (WriteCaller | undefined)[] {
  const callers: (WriteCaller | undefined)[] = [];
  const plain = gateway.submit.bind(gateway);
  const submit: Gateway["submit"] = ({ command, forward, caller }, done) => {
    callers.push(caller);
    plain({ command, forward }, done);
  };
  Object.assign(gateway, { submit, shedWrite: () => true });
  return callers;
}

test("The time that a call waits in its socket counts against its deadline", async () => {
  await withPort(async ({ gateway, client }) => {
    const callers = recordCallers(gateway);
    const put = () => client.call("KV/Put", PUT, { key: "a" }, { "grpc-timeout": "1M" });
    await put();
    const connection = callers[0]?.connection ?? assert.fail("no caller");
    connection.holdBack();
    const held = put();
    await once(client.session, "ping");
    const pingedMs = performance.now();
    await once(client.session, "ping");
    connection.release();
    await held;
    const deadlineMs = performance.now() + (callers[1]?.leftMs() ?? Number.NaN);
    assert.ok(deadlineMs <= pingedMs + 60_000);
  });
});

test("A cancelled write begins shedding only if it may have waited long for its stream", async () => {
  const clock = new SystemClock();
  let skippedMs = 0;
  clock.now = () => performance.now() + skippedMs;
  const use = async ({ gateway, client }: EtcdPort): Promise<void> => {
    const callers = recordCallers(gateway);
    const hour = { "grpc-timeout": "1H" };
    await client.call("KV/Put", PUT, { key: "a" }, hour);
    const shedsAfterCancelling = async (minutesLater: number): Promise<boolean | undefined> => {
      const stream = client.open("KV/Put", hour);
      await client.call("KV/Range", RANGE, { key: "a" });
      skippedMs += minutesLater * 60_000;
      stream.reset();
      await stream.ended;
      await client.call("KV/Range", RANGE, { key: "a" });
      return callers[0]?.connection.sheds(3_600_000);
    };
    assert.equal(await shedsAfterCancelling(40), false);
    const crowd = Array.from({ length: 2_048 }, () => client.open("KV/Put"));
    assert.equal(await shedsAfterCancelling(20), false);
    assert.equal(await shedsAfterCancelling(20), true);
    for (const stream of crowd) stream.reset();
    await Promise.all(crowd.map(({ ended }) => ended));
  };
  await withPort(use, { clock });
});

test("After a miss, similar writes are refused, but reads and more patient writes are not", async () => {
  await withPort(async ({ gateway, client }) => {
    const callers = recordCallers(gateway);
    const minute = { "grpc-timeout": "1M" };
    await client.call("KV/Put", PUT, { key: "a" }, minute);
    const [caller] = callers;
    assert.deepEqual([caller?.timeoutMs, caller?.isCancelled()], [60_000, true]);
    caller?.connection.missed(60_000);
    const refused = await client.call("KV/Put", PUT, { key: "a" }, minute);
    assert.equal("text" in refused && refused.text, "etcdserver: too many requests");
    const write = { success: [{ request_put: { key: "a" } }] };
    assert.deepEqual(await client.call("KV/Txn", TXN, write, minute), refused);
    assert.equal(callers.length, 1);
    const read = { success: [{ request_range: { key: "a" } }] };
    assert.ok("header" in (await client.call("KV/Txn", TXN, read, minute)));
    assert.ok("kvs" in (await client.call("KV/Range", RANGE, { key: "a" }, minute)));
    assert.ok(
      "header" in (await client.call("KV/Put", PUT, { key: "a" }, { "grpc-timeout": "1H" })),
    );
  });
});
