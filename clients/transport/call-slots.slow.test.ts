import assert from "node:assert/strict";
import { test } from "node:test";
import { AbortedError, TimeoutError } from "../errors.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { FakeCluster } from "../testing/fake-cluster.ts";
import { harness, NODES, rejection } from "../testing/harness.ts";
import { LISTS_MAX } from "./call-slots.ts";
import type { Fetch } from "./http-try.ts";

const CALLS = 2_000;

/** Counts the requests in progress at the same time. */
function counting() {
  const cluster = new FakeCluster(NODES[0]);
  const count = { now: 0, most: 0 };
  const fetch: Fetch = async (url, init) => {
    count.now += 1;
    count.most = Math.max(count.most, count.now);
    await new Promise((resolve) => setImmediate(resolve));
    count.now -= 1;
    return await cluster.fetch(url, init);
  };
  return { ...harness({ fetch, batch: false }), cluster, count };
}

test("however many calls there are, a few dozen requests are on their way", async () => {
  const { client, cluster, count } = counting();
  const keys = Array.from({ length: CALLS }, (_, number) => `k${number}`);
  await Promise.all(keys.map((key) => client.put(key, "x")));
  const entries = await Promise.all(keys.map((key) => client.get(key)));
  assert.deepEqual(
    entries.map((entry) => entry?.key),
    keys,
  );
  assert.equal(cluster.applied.length, CALLS);
  assert.ok(count.most >= 32 && count.most <= 64, `${count.most} at once`);
});

test("who gives up while waiting for a turn sends nothing and keeps nobody waiting", async () => {
  const { client, cluster, clock } = counting();
  const controller = new AbortController();
  const { signal } = controller;
  const kept = Array.from({ length: 250 }, () => client.get("kept"));
  const others = Array.from({ length: 250 }, () => rejection(client.get("other", { signal })));
  controller.abort();
  for (const error of await Promise.all(others)) assert.ok(error instanceof AbortedError);
  await Promise.all(kept);
  assert.equal(cluster.seen.length, 250);
  assert.equal(clock.timerCount, 0);
});

test("a call that is aborted already waits for no turn", async () => {
  const { client, cluster, clock } = harness();
  cluster.fault = () => "hang";
  const busy = Array.from({ length: 100 }, () => rejection(client.get("a")));
  const signal = AbortSignal.abort();
  const error = await clock.settle(rejection(client.get("a", { signal })));
  assert.ok(error instanceof AbortedError);
  assert.equal(clock.now(), 0);
  await clock.settle(Promise.all(busy));
});

test("a burst that takes longer than any of its calls may ends well", async () => {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  const fetch: Fetch = async (url, init) => {
    await new Promise<void>((resolve) => clock.after(500, resolve));
    return await cluster.fetch(url, init);
  };
  const { client } = harness({ clock, fetch, timeoutMs: 2_000, batch: false });
  const keys = Array.from({ length: 500 }, (_, number) => `k${number}`);
  await clock.settle(Promise.all(keys.map((key) => client.get(key))));
  await clock.settle(Promise.all(keys.map((key) => client.put(key, "x"))));
  assert.equal(cluster.applied.length, 500);
  assert.ok(clock.now() > 2 * 5_000);
});

test("where nothing is answered, who waits for a turn times out like the others", async () => {
  const { client, cluster, clock } = harness({ timeoutMs: 1_000 });
  cluster.fault = () => "hang";
  const calls = Array.from({ length: 500 }, () => rejection(client.get("a")));
  for (const error of await clock.settle(Promise.all(calls))) {
    assert.ok(error instanceof TimeoutError);
  }
  assert.ok(clock.now() <= 1_000, `${clock.now()} ms`);
});

test("what any node can answer does not wait for what only a leader can", async () => {
  const { client, cluster, clock } = harness();
  cluster.leader = undefined;
  const writes = Array.from({ length: 500 }, () => rejection(client.put("a", "x")));
  assert.equal(await client.get("a", { consistency: "stale" }), undefined);
  assert.equal(clock.now(), 0);
  await clock.settle(Promise.all(writes));
});

test("a client asks for a few lists at a time, and for all else meanwhile", async () => {
  const { client, cluster, clock } = harness();
  const page = { status: 200, body: { items: [], revision: 1 } };
  const lists = () => cluster.seen.filter(({ path }) => path.startsWith("/v1/kv?")).length;
  cluster.fault = ({ path }) => (path.startsWith("/v1/kv?") ? "hang" : undefined);
  const listing = Array.from({ length: 60 }, () => client.list({ timeoutMs: 1_000 }));
  const ended = Promise.allSettled(listing);
  await clock.idle();
  assert.equal(lists(), LISTS_MAX);
  await client.put("a", "1");
  cluster.fault = ({ path }) => (path.startsWith("/v1/kv?") ? page : undefined);
  await clock.settle(ended);
});

test("Renewals do not wait behind the other calls of their client", async () => {
  const { client, cluster, clock } = harness();
  const body = { token: 7, id: 7, count: 1 };
  cluster.fault = ({ method }) => (method === "GET" ? "hang" : { status: 200, body });
  const lock = await clock.settle(client.elect("a", { ttl: "5s" }));
  const lease = await clock.settle(client.lease({ ttl: "5s" }));
  const busy = Array.from({ length: 100 }, () => rejection(client.get("a")));
  assert.equal(await clock.settle(client.queue("q").renew("1-1")), true);
  assert.equal(clock.now(), 0);
  await clock.settle(Promise.all(busy));
  assert.ok(clock.now() > 5_000);
  assert.deepEqual([lock.signal.aborted, lease.signal.aborted], [false, false]);
});
