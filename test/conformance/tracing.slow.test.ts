/** What a subscriber of the channel `raft-kv:call` sees. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, tracingChannel, unsubscribe } from "node:diagnostics_channel";
import { describe, type TestContext, test } from "node:test";
import type { CallTrace } from "../../clients/index.ts";
import { harness } from "../../clients/testing/harness.ts";
import { tracingChannelOf } from "../../clients/transport/connections/runtime.ts";
import { isSubscribed, traced } from "../../clients/transport/tracing.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

const EVENTS = ["start", "end", "error", "asyncStart", "asyncEnd"] as const;
const skip = tracingChannelOf("test") === undefined && "needs Node.js 20.16 or 22.3";

function listen(t: TestContext, event: string, onTrace: (trace: CallTrace) => void): void {
  const listener = (message: unknown): void => onTrace(Object(message));
  subscribe(`tracing:raft-kv:call:${event}`, listener);
  t.after(() => unsubscribe(`tracing:raft-kv:call:${event}`, listener));
}

function endedIn(t: TestContext): readonly CallTrace[] {
  const traces: CallTrace[] = [];
  listen(t, "asyncEnd", (trace) => traces.push(trace));
  return traces;
}

/** Calls that succeed although a node refuses one of their requests, and clean stops. */
const SUCCESSES: Readonly<Record<string, (client: ObservedClient) => Promise<unknown>>> = {
  "a putItem of a new item": ({ kv }) => kv.txn().putItem(kv.collection("c"), "k", 1).commit(),
  "a getMany of a queue's key": async ({ kv }) => {
    await kv.queue("q").add(1);
    await kv.getMany(["q"]);
  },
  "a long wait for a lock": async ({ store }) => {
    const first = await store.elect("l");
    const second = store.another().elect("l");
    await store.advance(50_000);
    await first.release();
    await (await second).release();
  },
  "the close during a wait for a lock": async (client) => {
    await client.store.elect("l");
    const waiting = assert.rejects(client.kv.elect("l"), { code: "CLIENT_CLOSED" });
    await client.pass(100);
    await client.clock.settle(Promise.all([waiting, client.kv.close()]));
  },
  "the stop of an idle worker": async (client) => {
    const worker = await client.kv.queue("q").work(() => {});
    await client.pass(100);
    await client.clock.settle(worker.stop());
  },
  "the close with an idle worker and a schedule": async (client) => {
    await client.kv.queue("q").work(() => {});
    await client.kv.queue("q").schedule("s", 1, { every: "1h" });
    await client.pass(100);
  },
  "the close during a renewal": async (client) => {
    await client.kv.lease({ ttl: "3s" });
    client.beforeAnswer = (url) => (url.endsWith("keepalive") ? client.sleep(500) : undefined);
    await client.pass(1_100);
  },
};

describe("with a subscriber", { skip }, () => {
  test("a call has the events of a traced promise, and a result is no error", async (t) => {
    const kv = openKv(":memory:");
    const events: string[] = [];
    for (const event of EVENTS) listen(t, event, () => events.push(event));
    await kv.get("absent");
    await kv.put("absent", "1", { ifExists: true });
    const succeeded = EVENTS.filter((event) => event !== "error");
    assert.deepEqual(events.splice(0), [...succeeded, ...succeeded]);
    await assert.rejects(kv.put("k", "1", { lease: { id: 9 } }), { code: "NO_SUCH_LEASE" });
    assert.deepEqual(events, EVENTS);
  });

  test("a trace has the last node, the tries and the code, and nothing else", async (t) => {
    const traces = endedIn(t);
    const kv = openKv(":memory:", { client: { token: "" } });
    await kv.put("secret key", "secret value");
    await assert.rejects(kv.counter("secret key").add(), { code: "NOT_A_NUMBER" });
    const [node] = kv.endpoints;
    assert.deepEqual(traces, [
      { operation: "put", database: 0, node, tries: 1, error: undefined },
      { operation: "txn", database: 0, node, tries: 1, error: { code: "NOT_A_NUMBER" } },
    ]);
  });

  test("a call that moves to the leader has one trace", async (t) => {
    const traces = endedIn(t);
    const { client, cluster, clock } = harness();
    cluster.leader = "n3:8003";
    await clock.settle(client.get("k"));
    const trace = { operation: "get", node: "http://n3:8003", tries: 2, error: undefined };
    assert.deepEqual(traces, [{ ...trace, database: 0 }]);
  });

  test("a trace names its database", async (t) => {
    const traces = endedIn(t);
    const kv = openKv(":memory:").database(3);
    await kv.get("k");
    await kv.put("k", "1");
    await kv.queue("q").add(1);
    await kv.queue("q").counts();
    assert.deepEqual(new Set(traces.map(({ database }) => database)), new Set([3]));
  });

  for (const [name, run] of Object.entries(SUCCESSES)) {
    test(`no trace fails at ${name}`, async (t) => {
      const traces = endedIn(t);
      const client = new ObservedClient();
      await run(client);
      await client.clock.settle(client.kv.close());
      assert.notEqual(traces.length, 0);
      assert.deepEqual(
        traces.filter(({ error }) => error !== undefined),
        [],
      );
    });
  }

  test("a wait that runs out, and a signal that fires for a fault, are failures", async (t) => {
    const kv = openKv(":memory:");
    await kv.elect("l");
    const traces = endedIn(t);
    await assert.rejects(kv.elect("l", { waitMs: 0 }), { code: "LOCK_HELD" });
    const signal = AbortSignal.abort(new DOMException("too late", "TimeoutError"));
    await assert.rejects(kv.get("k", { signal }), { code: "ABORTED" });
    assert.deepEqual(
      traces.map(({ error }) => error?.code),
      ["LOCK_HELD", "ABORTED"],
    );
    await kv.close();
  });

  test("each kind of call has its name", async (t) => {
    const traces = endedIn(t);
    const kv = openKv(":memory:");
    await kv.getMany(["a"]);
    await kv.rateLimit("r", { limit: 1, window: "1s" });
    await kv.update("a", () => "1");
    await kv.lock("l", () => kv.status());
    for await (const _ of kv.watch({ snapshot: true })) break;
    for await (const _ of kv.backup());
    await kv.queue("q").add(1);
    await (await kv.queue("q").receive())[0]?.acknowledge();
    assert.equal(
      traces.map(({ operation }) => operation).join(" "),
      "getMany rateLimit get put lock status lock.release watch backup queue.add queue.claim job.ack",
    );
  });

  test("adds that share a request each have a trace, in the context of their caller", async (t) => {
    const storage = new AsyncLocalStorage<number>();
    const client = new ObservedClient();
    const queue = client.kv.queue("q");
    const addThree = () => Promise.all([1, 2, 3].map((n) => storage.run(n, () => queue.add(n))));
    await addThree();
    let requests = 0;
    client.beforeAnswer = () => (++requests === 1 ? Promise.reject(new Error("lost")) : undefined);
    const callers: unknown[] = [];
    listen(t, "start", () => callers.push(storage.getStore()));
    const traces = endedIn(t);
    await client.clock.settle(addThree());
    assert.deepEqual([callers, requests], [[1, 2, 3], 2]);
    assert.deepEqual(
      traces.map(({ operation, tries }) => `${operation} ${tries}`),
      Array(3).fill("queue.add 2"),
    );
  });

  test("a store that is bound to the channel is active in the call's fetch", async (t) => {
    const storage = new AsyncLocalStorage<CallTrace>();
    const { start } = tracingChannel<CallTrace>("raft-kv:call");
    start.bindStore(storage);
    t.after(() => start.unbindStore(storage));
    const seen: unknown[] = [];
    const { kv } = new ObservedClient({}, (fetch) => (url, init) => {
      seen.push(storage.getStore()?.operation);
      return fetch(url, init);
    });
    await kv.get("k");
    assert.deepEqual(seen, ["get"]);
  });
});

test("Without a subscriber, a call gets no further promise and no listener", () => {
  const result = Promise.resolve();
  const run = (onTry: unknown) => (onTry === undefined ? result : assert.fail("it is traced"));
  assert.equal(traced({ name: "get" }, 0, run), result);
});

test("A channel whose hasSubscribers is a method, as in Cloudflare Workers, is asked", () => {
  for (const answer of [false, true]) {
    const channel = {
      answer,
      hasSubscribers() {
        return this.answer;
      },
    };
    assert.equal(isSubscribed(channel), answer);
    assert.equal(isSubscribed({ hasSubscribers: answer }), answer);
  }
});

test("A runtime without the module has no channel", () => {
  const versions = { node: "22.0.0" };
  for (const globals of [
    {},
    { process: { versions } },
    { process: { getBuiltinModule: () => assert.fail("unsupported") } },
    { process: { versions, getBuiltinModule: () => undefined } },
    { process: { versions, getBuiltinModule: () => ({}) } },
  ]) {
    assert.equal(tracingChannelOf("test", globals), undefined);
  }
});
