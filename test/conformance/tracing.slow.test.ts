/** What a subscriber of the channel `raft-kv:call` sees. */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe, tracingChannel, unsubscribe } from "node:diagnostics_channel";
import { describe, type TestContext, test } from "node:test";
import type { CallTrace } from "../../clients/index.ts";
import { harness } from "../../clients/testing/harness.ts";
import { tracingChannelOf } from "../../clients/transport/connections/runtime.ts";
import { traced } from "../../clients/transport/tracing.ts";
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
      { operation: "put", node, tries: 1, error: undefined },
      { operation: "txn", node, tries: 1, error: { code: "NOT_A_NUMBER" } },
    ]);
  });

  test("a call that moves to the leader has one trace", async (t) => {
    const traces = endedIn(t);
    const { client, cluster, clock } = harness();
    cluster.leader = "n3:8003";
    await clock.settle(client.get("k"));
    const trace = { operation: "get", node: "http://n3:8003", tries: 2, error: undefined };
    assert.deepEqual(traces, [trace]);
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
      "getMany rateLimit rateLimit get put lock status lock.release watch backup queue.add queue.claim job.ack",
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
  assert.equal(traced({ name: "get" }, run), result);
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
