import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";
import type { WriteCaller } from "../../replica/outcome.ts";
import type { Gateway } from "../gateway.ts";
import { INPUT_BUDGET_MS, Inflow } from "./inflow.ts";
import { withPort } from "./testing/etcd-port.ts";
import { PUT_REQUEST, PUT_RESPONSE, RANGE_REQUEST, RANGE_RESPONSE } from "./wire/kv-messages.ts";

const PUT = [PUT_REQUEST, PUT_RESPONSE] as const;
const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;

/** The replica always has a backlog. */
function setUp() {
  const clock = new ManualClock();
  const turns = new SlicedWork(clock, INPUT_BUDGET_MS);
  const paused = new Set<object>();
  const connect = (): Inflow => {
    const socket = {
      pause: (): void => void paused.add(socket),
      resume: (): void => void paused.delete(socket),
    };
    return new Inflow(socket, { gateway: { shedWrite: () => true }, clock, turns });
  };
  return { clock, paused, connect };
}

test("A pass of the event loop reads as many busy connections as fit its budget", () => {
  const { clock, paused, connect } = setUp();
  for (let count = 0; count < 100; count += 1) connect().handled(65_536, INPUT_BUDGET_MS / 4);
  connect().handled(100, 1);
  assert.equal(paused.size, 100);
  clock.runSoon();
  assert.equal(paused.size, 96);
});

test("A connection is read again only when each reason for its pause has ended", () => {
  const { clock, paused, connect } = setUp();
  const inflow = connect();
  inflow.holdBack();
  inflow.pause("output");
  inflow.handled(65_536, 1);
  clock.runSoon();
  inflow.resume("output");
  assert.equal(paused.size, 1);
  inflow.release();
  assert.equal(paused.size, 0);
});

test("Cancellations begin shedding only if there are many, and a hold can explain them", () => {
  const { clock, connect } = setUp();
  const inflow = connect();
  const cancel = (calls: number): void => {
    for (let call = 0; call < calls; call += 1) inflow.cancelled();
  };
  cancel(100);
  inflow.holdBack();
  clock.advance(5_000);
  cancel(3);
  assert.equal(inflow.sheds(5_000), false);
  cancel(20);
  assert.deepEqual([inflow.sheds(5_000), inflow.sheds(60_000)], [true, false]);
});

test("Retries alone keep a connection shedding for a minute at most", () => {
  const { clock, connect } = setUp();
  const inflow = connect();
  inflow.missed(5_000);
  let seconds = 0;
  for (; seconds < 100 && inflow.sheds(5_000); seconds += 1) clock.advance(1_000);
  assert.equal(seconds, 61);
});

test("After a miss, similar writes are refused, but reads and more patient writes are not", async () => {
  await withPort(async ({ gateway, client }) => {
    const callers: (WriteCaller | undefined)[] = [];
    const plain = gateway.submit.bind(gateway);
    const submit: Gateway["submit"] = (command, forward, done, _milestones, caller) => {
      callers.push(caller);
      plain(command, forward, done);
    };
    Object.assign(gateway, { submit, shedWrite: () => true });
    const minute = { "grpc-timeout": "1M" };
    await client.call("KV/Put", PUT, { key: "a" }, minute);
    const [caller] = callers;
    assert.deepEqual([caller?.timeoutMs, caller?.leftMs()], [60_000, 0]);
    caller?.connection.missed(60_000);
    const refused = await client.call("KV/Put", PUT, { key: "a" }, minute);
    assert.equal("text" in refused && refused.text, "etcdserver: too many requests");
    assert.equal(callers.length, 1);
    assert.ok("kvs" in (await client.call("KV/Range", RANGE, { key: "a" }, minute)));
    assert.ok(
      "header" in (await client.call("KV/Put", PUT, { key: "a" }, { "grpc-timeout": "1H" })),
    );
  });
});
