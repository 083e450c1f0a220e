/** A client without any option loses no job, no expiry and no part of a value. */
import assert from "node:assert/strict";
import { beforeEach, type TestContext, test } from "node:test";
import superjson from "superjson";
import * as z from "zod";
import { forgetWarnings } from "../../clients/encoding/warnings.ts";
import type { QueueOptions, Transaction } from "../../clients/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";

const INVALID = { code: "INVALID_ARGUMENT" };

beforeEach(forgetWarnings);

function open(context: TestContext) {
  const warnings: string[] = [];
  context.mock.method(console, "warn", (text: string) => warnings.push(text));
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  return { kv, warnings, items: kv.collection<number>("items") };
}

/** Gives one job to a handler, which is told the number of its run. */
async function workOnce(
  kv: MemoryKv,
  handler: (txn: Transaction, run: number) => unknown,
  options: QueueOptions = {},
) {
  const queue = kv.queue("q", options);
  await queue.add(1);
  const errors: unknown[] = [];
  let runs = 0;
  const onError = (error: unknown) => errors.push(Object(error).code);
  const worker = await queue.work((_, __, txn) => handler(txn, ++runs), { onError });
  await worker.stop();
  const { waiting, claimed, delayed, dead } = await queue.counts();
  return { runs, errors, open: waiting + claimed + delayed, dead };
}

const DONE = { errors: [], open: 0, dead: 0 };

test("Each job of a worker takes effect although the jobs compete for an item", async (t) => {
  const { kv, items } = open(t);
  const queue = kv.queue("q", { maxDeliveries: 2 });
  await queue.addMany(Array(40).fill(1));
  const errors: unknown[] = [];
  const count = async (_: unknown, __: AbortSignal, txn: Transaction) => {
    const item = await items.get("a");
    txn.ifItem(items, "a", item).putItem(items, "a", (item?.value ?? 0) + 1);
  };
  await queue.work(count, { concurrency: 10, onError: (error) => errors.push(error) });
  await kv.advance(0);
  assert.deepEqual([(await items.get("a"))?.value, errors], [40, []]);
});

for (const hasOthers of [false, true]) {
  for (const wasAbsent of [false, true]) {
    const name = `${wasAbsent ? "an absent" : "a present"} item ${hasOthers ? "beside another condition" : "alone"}`;
    test(`A handler runs again after a change of ${name}`, async (t) => {
      const { kv, items, warnings } = open(t);
      if (!wasAbsent) await items.put("a", 1);
      const end = await workOnce(kv, async (txn, run) => {
        const item = await items.get("a");
        if (run === 1) await items.put("a", 10);
        if (hasOthers) txn.ifAbsent("done");
        txn.ifItem(items, "a", item).putItem(items, "a", (item?.value ?? 0) + 1);
      });
      assert.deepEqual(end, { ...DONE, runs: 2 });
      assert.deepEqual([(await items.get("a"))?.value, warnings], [11, []]);
    });
  }
}

test("A job fails after 20 runs, or after one if it may be delivered only once", async (t) => {
  for (const [maxDeliveries, end] of [
    [undefined, { runs: 20, open: 1, dead: 0 }],
    [1, { runs: 1, open: 0, dead: 1 }],
  ] as const) {
    const { kv, items } = open(t);
    await items.put("a", 1);
    const stale = async (txn: Transaction) => {
      txn.ifItem(items, "a", await items.get("a")).put("k", "v");
      await items.put("a", 2);
    };
    const errors = ["CONDITION_FAILED"];
    assert.deepEqual(await workOnce(kv, stale, { maxDeliveries }), { ...end, errors });
  }
});

test("A failed ifAbsent or a named else ends a job without a warning", async (t) => {
  const { kv, items, warnings } = open(t);
  await items.put("a", 1);
  const item = await items.get("a");
  const handlers: readonly ((txn: Transaction) => unknown)[] = [
    (txn) => txn.ifAbsent("items/a").put("k", "v"),
    (txn) => txn.ifAbsent("items/a").ifItem(items, "a", item).put("k", "v"),
    (txn) => txn.ifAbsent("items/a").ifItem(items, "b", undefined).put("k", "v"),
  ];
  for (const handler of handlers)
    assert.deepEqual(await workOnce(kv, handler), { ...DONE, runs: 2 }, String(handler));
  const withElse = (txn: Transaction) => txn.ifRevision("items/a", 0).put("k", "v").else();
  assert.deepEqual(await workOnce(kv, withElse), { ...DONE, runs: 1 });
  assert.deepEqual([await kv.get("k"), warnings], [undefined, []]);
});

test("A handler that runs again and again until the end of the close keeps its job", async () => {
  const client = new ObservedClient();
  const { kv, store, clock } = client;
  await store.queue("q").add(1);
  const worker = await kv.queue("q").work(
    async (_, __, txn) => {
      const { revision } = await store.put("a", "1");
      txn.ifRevision("a", revision).put("k", "v");
      await store.put("a", "2");
      await client.sleep(1_000);
    },
    { onError: () => {} },
  );
  await clock.settle(Promise.all([kv.close(), worker.stop()]));
  await store.advance(30_000);
  const { waiting } = await store.queue("q").counts();
  assert.deepEqual([waiting, await store.get("k"), clock.timerCount], [1, undefined, 0]);
});

test("putItem keeps the expiry of an item, however the program has read the item", async (t) => {
  const { kv, items } = open(t);
  const guards: readonly ((txn: Transaction) => Promise<unknown>)[] = [
    async (txn) => txn.ifItem(items, "a", await items.get("a")),
    async (txn) => txn.ifItem(items, "a", structuredClone(await items.get("a"))),
    async (txn) => txn.ifItem(items, "a", undefined).else(),
    async () => {},
  ];
  for (const guard of guards) {
    const write = async (): Promise<void> => {
      const txn = kv.txn();
      await guard(txn);
      await kv.advance(1_000);
      await txn.putItem(items, "a", 2).commit();
      assert.equal((await items.get("a"))?.value, 2);
    };
    await items.put("a", 1, { ttl: "1m" });
    await write();
    assert.equal((await kv.get("items/a"))?.ttlMs, 59_000, String(guard));
    const lease = await kv.lease();
    await items.put("a", 1, { lease });
    await write();
    await lease.revoke();
    assert.equal(await items.get("a"), undefined, String(guard));
  }
});

test("A read that has waited does not shorten the expiry that putItem keeps", async () => {
  let stallMs = 2_000;
  const client: ObservedClient = new ObservedClient({}, (fetch) => {
    return (url, init) => client.sleep(stallMs).then(() => fetch(url, init));
  });
  const { kv, store, clock } = client;
  const items = kv.collection("items");
  await store.putJson("items/a", 1, { ttl: "1m" });
  const item = await clock.settle(items.get("a"));
  stallMs = 0;
  const before = (await store.get("items/a"))?.ttlMs ?? 0;
  await clock.settle(kv.txn().ifItem(items, "a", item).putItem(items, "a", 2).commit());
  const after = (await store.get("items/a"))?.ttlMs ?? 0;
  assert.ok(before > 0 && Math.abs(after - before) <= 20, `${before}, then ${after}`);
});

test("Only the transaction of a finished job reads an expiry after the close", async () => {
  const client = new ObservedClient();
  const { kv, store } = client;
  const items = kv.collection("items");
  await store.putJson("items/a", 1, { ttl: "1m" });
  await store.queue("q").add(1);
  await new Promise<void>((resolve, reject) => {
    kv.queue("q")
      .work((_, __, txn) => resolve(void txn.putItem(items, "a", 2)))
      .catch(reject);
  });
  await kv.close();
  const { value, ttlMs } = (await store.get("items/a")) ?? assert.fail();
  assert.deepEqual([value, ttlMs], [2, 60_000]);
  const urls: string[] = [];
  client.beforeAnswer = (url) => void urls.push(url);
  await assert.rejects(kv.txn().putItem(items, "a", 3).commit(), { code: "CLIENT_CLOSED" });
  assert.deepEqual(urls, []);
});

test("The options of putItem decide like those of an update", async (t) => {
  const { kv, items, warnings } = open(t);
  const ttlAfter = async (id: string, options: object) => {
    await items.put("a", 1, { ttl: "1m" });
    const txn = kv.txn().ifItem(items, id, await items.get(id));
    await txn.putItem(items, id, 2, options).commit();
    return (await kv.get(`items/${id}`))?.ttlMs;
  };
  assert.equal(await ttlAfter("a", { ttl: "5s" }), 5_000);
  assert.equal(await ttlAfter("a", { ttl: "5s", keepExpiry: true }), 60_000);
  assert.equal(await ttlAfter("a", { keepExpiry: true }), 60_000);
  assert.equal(await ttlAfter("new", { ttl: "5s", keepExpiry: true }), 5_000);
  assert.equal(await ttlAfter("a", { keepExpiry: false }), undefined);
  assert.equal(await ttlAfter("lasting", {}), undefined);
  assert.equal(await ttlAfter("lasting", {}), undefined);
  assert.equal(await ttlAfter("a", {}), 60_000);
  assert.deepEqual(warnings, []);
});

test("A transaction refuses a collection of another database", async (t) => {
  const { kv, items } = open(t);
  const staged = kv.database(1).collection<number>("items");
  assert.throws(() => kv.txn().putItem(staged, "a", 1), /use kv.database\(1\).txn/u);
  assert.throws(() => kv.txn().deleteItem(staged, "a"), INVALID);
  assert.throws(() => kv.database(1).txn().ifItem(items, "a", undefined), INVALID);
  await staged.put("a", 1, { ttl: "1m" });
  await kv.database(1).txn().putItem(staged, "a", 2).commit();
  assert.equal((await kv.database(1).get("items/a"))?.ttlMs, 60_000);
});

const ADDS: readonly ((kv: MemoryKv, job: unknown) => Promise<unknown>)[] = [
  (kv, job) => kv.queue("q").add(job),
  (kv, job) => kv.queue("q").addMany([job]),
  (kv, job) => kv.queue("q").addOnce("once", job, { ttl: "1m" }),
  (kv, job) => kv.queue("q").schedule("s", job, { every: "1h" }),
  async (kv, job) => kv.txn().enqueue("q", job).commit(),
];

test("A job that JSON would change is refused, and the error names the serializer", async (t) => {
  const { kv } = open(t);
  const jobs = [{ to: new Set([1]) }, [new Map([[1, 2]])], { at: new Date() }, new Set([1]), 1n];
  for (const add of ADDS) {
    for (const job of jobs)
      await assert.rejects(add(kv, job), { ...INVALID, message: /serializer/u });
    await add(kv, { to: [1], cc: undefined });
  }
  await kv.queue("q", { serializer: superjson }).addMany(jobs);
});

test("The error that ends a watch of a collection names the key and the revision", async (t) => {
  const { kv } = open(t);
  const { revision } = await kv.putJson("c/a", "text");
  const throwing = z.unknown().transform(() => assert.fail("broken"));
  const message = RegExp(`^c/a: .*revision ${revision}`);
  for (const [schema, code] of [
    [z.number(), "UNEXPECTED_RESPONSE"],
    [throwing, "ERR_ASSERTION"],
  ] as const) {
    const expected = { code, message };
    for (const options of [{ snapshot: true }, { from: revision - 1 }])
      await assert.rejects(kv.collection<unknown>("c", schema).watch(options).next(), expected);
  }
});

test("A refused transform names the option that allows it", async (t) => {
  const { kv } = open(t);
  for (const schema of [z.number().transform((n) => n * 100), z.number().transform(String)]) {
    await assert.rejects(kv.collection<unknown>("c", schema).put("a", 1), /storeParsed: false/u);
    await kv.collection<unknown>("c", schema, { storeParsed: false }).put("a", 1);
  }
});

test("A collection can store JSON although its client has a serializer", async () => {
  const kv = openKv(":memory:", { client: { serializer: superjson } });
  await kv.collection("c", undefined, { serializer: false }).put("a", [1]);
  assert.deepEqual((await kv.get("c/a"))?.value, [1]);
});

test("A worker reports a transaction that onAcknowledged returns without a commit", async (t) => {
  const { kv } = open(t);
  const queue = kv.queue("q");
  await queue.addMany(["forgotten", "committed"]);
  const errors: unknown[] = [];
  await queue.work(() => {}, {
    onAcknowledged: async ({ value }) => {
      const txn = kv.txn().add("done", 1);
      return value === "committed" ? txn.commit() : [txn];
    },
    onError: (error, job) => errors.push([Object(error).code, job?.value]),
  });
  await kv.advance(0);
  assert.deepEqual(errors, [["INVALID_ARGUMENT", "forgotten"]]);
});

test("A handler that returns a lazy iterator fails its job", async (t) => {
  // This stands for `set.values().map(…)`, which Node.js 20 lacks.
  const lazy = { [Symbol.toStringTag]: "Iterator Helper" };
  const end = await workOnce(open(t).kv, () => lazy, { maxDeliveries: 1 });
  assert.deepEqual([end.errors, end.dead], [["INVALID_ARGUMENT"], 1]);
});
