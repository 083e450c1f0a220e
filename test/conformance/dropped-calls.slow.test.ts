/**
 * A serverless runtime drops the calls that a request has not awaited: their timers and answers
 * never come. The stage `runtimes` checks the same in workerd.
 */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { after, test } from "node:test";
import type { ClientClock, Fetch, KvClientOptions } from "../../clients/index.ts";
import { FakeClock } from "../../clients/testing/fake-clock.ts";
import { FakeCluster } from "../../clients/testing/fake-cluster.ts";
import { harness, NODES } from "../../clients/testing/harness.ts";

const dropped = new AsyncLocalStorage<{ hasEnded: boolean }>();
after(() => dropped.disable());

/** `drop` makes calls in a request that ends at once. */
function serverless(options: Partial<KvClientOptions> = {}) {
  const time = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  const clock: ClientClock = {
    now: () => {
      // The runtime would not resume a dropped call that another one wakes.
      if (dropped.getStore()?.hasEnded) throw new Error("the request has ended");
      return time.now();
    },
    after: (delayMs, run) => (dropped.getStore() ? () => {} : time.after(delayMs, run)),
  };
  const link = { delayMs: 0 };
  const fetch: Fetch = async (url, init) => {
    if (dropped.getStore()) return new Promise(() => {});
    if (link.delayMs > 0) await new Promise<void>((resolve) => time.after(link.delayMs, resolve));
    return cluster.fetch(url, init);
  };
  const { client } = harness({ clock, fetch, ...options });
  const drop = async (count: number, call: () => Promise<unknown>): Promise<void> => {
    const request = { hasEnded: false };
    void Promise.allSettled(dropped.run(request, () => Array.from({ length: count }, call)));
    await time.idle();
    request.hasEnded = true;
  };
  return { kv: client, time, cluster, link, drop };
}

const CLIENTS: Readonly<Record<string, Partial<KvClientOptions>>> = {
  "a client": {},
  "a client with one endpoint": { endpoints: NODES[0] },
  "a client without a session": { session: false, endpoints: NODES[0] },
  "a client without a timeout": { timeoutMs: Number.POSITIVE_INFINITY },
};

for (const [name, options] of Object.entries(CLIENTS)) {
  test(`After its first calls were dropped, ${name} writes, reads and closes`, async () => {
    for (const count of [1, 200]) {
      const { kv, time, drop } = serverless(options);
      await drop(count, () => kv.put("dropped", "1"));
      await time.settle(kv.put("a", "1"));
      assert.equal((await time.settle(kv.get("a")))?.value, "1");
      await time.settle(kv.close());
      assert.ok(time.now() <= 2_000, `${time.now()} ms`);
      assert.equal(time.timerCount, 0);
    }
  });
}

test("A dropped write does not fill its session's window", async () => {
  const { kv, time, cluster, drop } = serverless();
  await kv.put("a", "1");
  await drop(1, () => kv.put("dropped", "1"));
  await time.settle(Promise.all(Array.from({ length: 600 }, () => kv.put("a", "2"))));
  assert.equal(cluster.applied.length, 601);
});

test("Calls that are only slow keep their session and their slots", async () => {
  const { kv, time, cluster, link } = serverless({
    endpoints: NODES[0],
    timeout: "1m",
    batch: false,
  });
  link.delayMs = 4_000;
  await time.settle(Promise.all(Array.from({ length: 60 }, () => kv.put("a", "1"))));
  assert.equal(cluster.sessions.size, 1);
  assert.equal(time.now(), 3 * 4_000, "the session, 48 writes, and the other writes");
});

test("A call with a short timeout frees what was dropped a second ago", async () => {
  for (const count of [1, 200]) {
    const { kv, time, drop } = serverless({ timeoutMs: 100 });
    await drop(count, () => kv.put("dropped", "1"));
    await time.settle(new Promise<void>((resolve) => time.after(1_000, resolve)));
    await time.settle(kv.put("a", "1"));
  }
});

test("A new call takes no slot from slow calls, whenever it begins", async () => {
  for (const startMs of [10, 49, 549, 1_049, 1_551]) {
    const { kv, time, link } = serverless({ endpoints: NODES[0], session: false, batch: false });
    link.delayMs = 4_000;
    const slow = Array.from({ length: 48 }, () => kv.get("a"));
    await time.settle(new Promise<void>((resolve) => time.after(startMs, resolve)));
    await time.settle(Promise.all([...slow, kv.get("a")]));
    assert.equal(time.now(), 2 * 4_000);
  }
});

test("The calls of a burst set no timers while they wait for their turn", async (t) => {
  const timersOf = async (length: number): Promise<number> => {
    const { kv, time, link } = serverless({ endpoints: NODES[0], session: false });
    link.delayMs = 4_000;
    const stopping = new AbortController();
    const burst = Array.from({ length }, () => kv.put("a", "1", { signal: stopping.signal }));
    await time.idle();
    const timers = t.mock.method(time, "after").mock;
    await time.settle(new Promise<void>((resolve) => time.after(2_000, resolve)));
    stopping.abort();
    await time.settle(Promise.allSettled(burst));
    return timers.callCount();
  };
  assert.equal(await timersOf(100), await timersOf(50));
});

test("A test can run all timers at once, as Jest does, to let a call time out", async () => {
  const timers = new Set<() => void>();
  let nowMs = 0;
  const clock: ClientClock = {
    now: () => nowMs,
    after: (_, run) => {
      timers.add(run);
      return () => timers.delete(run);
    },
  };
  const fetch: Fetch = (_, { signal }) =>
    new Promise((__, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const read = harness({ clock, fetch, endpoints: NODES[0] }).client.get("a");
  for (const run of timers) {
    nowMs += 10_000;
    assert.ok(nowMs < 1_000_000, "the timers never end");
    run();
  }
  await assert.rejects(read, { code: "TIMEOUT" });
});
