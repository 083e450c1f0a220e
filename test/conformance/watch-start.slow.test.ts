/** A watch begins at its call, however late its loop does. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

type Events = AsyncIterable<{ readonly kind: string; readonly revision?: number }>;

const WATCHES: Readonly<Record<string, (kv: KvClient) => Events>> = {
  prefix: (kv) => kv.watch("c/"),
  all: (kv) => kv.watch(),
  keys: (kv) => kv.watch({ keys: ["c/k"] }),
  collection: (kv) => kv.collection("c").watch(),
};

/** Returns the revisions of the changes before the watch has caught up. */
async function missed(events: Events): Promise<readonly unknown[]> {
  const revisions: unknown[] = [];
  for await (const { kind, revision } of events) {
    if (kind === "synced") break;
    revisions.push(revision);
  }
  return revisions;
}

/** Returns a client whose requests for a revision wait for `pass`. */
function heldClient(context: TestContext) {
  const store = openKv(":memory:");
  const paths: string[] = [];
  let pass = (): void => {};
  const passed = new Promise<void>((resolve) => {
    pass = resolve;
  });
  const kv = new KvClient({
    endpoints: store.endpoints,
    batch: false,
    fetch: async (url, init) => {
      paths.push(new URL(url).pathname);
      if (url.includes("/v1/txn")) {
        await new Promise((resolve, reject) => {
          init.signal.addEventListener("abort", () => reject(init.signal.reason));
          void passed.then(resolve);
        });
      }
      return store.fetch(url, init);
    },
  });
  context.after(() => kv.close());
  return { kv, paths, pass };
}

test("Each watch reports the changes between its call and its loop, and no earlier one", async () => {
  for (const [name, watch] of Object.entries(WATCHES)) {
    const kv = openKv(":memory:");
    // The first round begins in an empty store.
    for (const value of [1, 2]) {
      const events = watch(kv);
      const { revision } = await kv.putJson("c/k", value);
      assert.deepEqual(await missed(events), [revision], name);
    }
  }
});

test("No later read or write of the client overtakes the start of a watch", async (context) => {
  const { kv, paths, pass } = heldClient(context);
  await kv.put("c/k", "0");
  paths.length = 0;
  const events = kv.watch("c/");
  const calls = Promise.all([kv.put("c/k", "1"), kv.list({ prefix: "c/" })]);
  await kv.get("c/k", { consistency: "stale" });
  await assert.rejects(kv.put("late", "1", { timeoutMs: 1 }), { outcome: "not_applied" });
  assert.deepEqual(new Set(paths), new Set(["/v1/kv/c/k", "/v1/txn"]));
  assert.equal(paths.length, 2);
  pass();
  const [{ revision }] = await calls;
  assert.deepEqual(await missed(events), [revision]);
});

test("A watch opens no stream and throws nothing before its loop", async (context) => {
  const { kv, paths } = heldClient(context);
  const ending = new AbortController();
  const aborted = kv.watch("c/", { signal: ending.signal });
  const closed = kv.watch("c/");
  const wrong = kv.watch(null as never);
  ending.abort();
  await setImmediate();
  const written = kv.put("c/k", "1");
  await kv.close();
  assert.ok((await written).ok);
  // An unhandled rejection would fail the test in this turn.
  await setImmediate();
  assert.ok(!paths.includes("/v1/watch"));
  await assert.rejects(aborted.next(), { code: "ABORTED" });
  await assert.rejects(closed.next(), { code: "CLIENT_CLOSED" });
  await assert.rejects(wrong.next(), { code: "INVALID_ARGUMENT" });
});

test("A watch needs no permission beyond its own range", async (context) => {
  const store = openKv(":memory:");
  const roles = [{ prefix: "c/", may: ["read", "write"] }] as const;
  await store.admin.createToken({ name: "root", admin: true });
  const { token } = await store.admin.createToken({ name: "ann", roles });
  await store.admin.changeSettings({ tokensRequired: true });
  const kv = new KvClient({ endpoints: "127.0.0.1:8001", fetch: store.fetch, token });
  context.after(() => kv.close());
  const events = kv.watch("c/");
  const { revision } = await kv.put("c/k", "1");
  assert.deepEqual(await missed(events), [revision]);
  await assert.rejects(kv.watch("other/").next(), { code: "FORBIDDEN" });
});
