import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { deadlineMs } from "./grpc/deadline.ts";
import { type EtcdPort, withPort } from "./testing/etcd-port.ts";
import { PUT_REQUEST, PUT_RESPONSE, RANGE_REQUEST, RANGE_RESPONSE } from "./wire/kv-messages.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "./wire/watch-messages.ts";

const PUT = [PUT_REQUEST, PUT_RESPONSE] as const;
const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;
const EXCEEDED = { code: 4, text: "context deadline exceeded" };

test("a call ends at its deadline, also while its write still waits", async () => {
  await withPort(async ({ gateway, client }) => {
    gateway.isHolding = true;
    const metadata = { "grpc-timeout": "50m" };
    const calls = ["a", "b"].map((key) => client.call("KV/Put", PUT, { key }, metadata));
    assert.deepEqual(await Promise.all(calls), [EXCEEDED, EXCEEDED]);
    gateway.isHolding = false;
    gateway.release();
    const patient = { "grpc-timeout": "1H" };
    assert.ok("kvs" in (await client.call("KV/Range", RANGE, { key: "a" }, patient)));
  });
});

test("the deadline of a watch ends it, and leaves nothing behind", async () => {
  const clock = new ManualClock();
  clock.soon = (run) => void setImmediate(run);
  const watchUntilDeadline = async ({ server, client }: EtcdPort): Promise<void> => {
    const stream = client.open("Watch/Watch", { "grpc-timeout": "100000u" });
    stream.send(WATCH_REQUEST, { create_request: { key: "a" } });
    await stream.take(WATCH_RESPONSE, 1);
    assert.equal(server.watchCount, 1);
    clock.advance(200);
    assert.deepEqual(await stream.ended, EXCEEDED);
    assert.equal(server.watchCount, 0);
  };
  await withPort(watchUntilDeadline, { clock });
});

test("the time of a client is up before this side ends the call", () => {
  const delays = ["1S", "200m", "1u", "99999999H", "1H"].map(deadlineMs);
  assert.deepEqual(delays, [1_100, 300, 101, 2_147_483_647, 3_600_100]);
  for (const text of ["", "1", "1s", "123456789S", "-1S", "S"]) {
    assert.equal(deadlineMs(text), undefined, text);
  }
});

test("a call that nothing was done for can be repeated by clients in Go, also a write", async () => {
  await withPort(async ({ gateway, client }) => {
    const refusal = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;
    gateway.writeOutcome = refusal;
    const repeat = { code: 14, text: "there is no connection available" };
    assert.deepEqual(await client.call("KV/Put", PUT, { key: "a" }), repeat);
    gateway.writeOutcome = { kind: "unknown", reason: "link-lost" };
    const unknown = await client.call("KV/Put", PUT, { key: "a" });
    assert.ok("text" in unknown);
    assert.match(unknown.text, /^etcdserver: request timed out/u);
  });
});
