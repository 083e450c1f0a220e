/** The items of collections in transactions and watches. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import superjson from "superjson";
import * as z from "zod";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const account = z.object({ cents: z.int().min(0), tags: z.array(z.string()).default([]) });
const slowAccount = account.refine(async () => true);
const INVALID = { code: "INVALID_ARGUMENT", outcome: "not_applied" };

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

test("A transaction changes items only while they are as they were read", async () => {
  const accounts = kv.collection("accounts", account);
  await accounts.put("ann", { cents: 5 });
  const ann = await accounts.get("ann");
  const move = (from: typeof ann, to: typeof ann) =>
    kv
      .txn()
      .ifItem(accounts, "ann", from)
      .ifItem(accounts, "bob", to)
      .deleteItem(accounts, "ann")
      .putItem(accounts, "bob", { cents: 5 })
      .else()
      .putItem(accounts, "failed", { cents: 0 })
      .commit();
  assert.equal((await move(undefined, undefined)).succeeded, false);
  assert.equal((await move(ann, ann && { ...ann, id: "bob" })).succeeded, false);
  const moved = await move(ann, await accounts.get("bob"));
  assert.ok(moved.succeeded);
  assert.deepEqual([moved.results[0], moved.results[1].version], [1, 1]);
  const bob = { id: "bob", value: { cents: 5, tags: [] }, revision: moved.revision };
  assert.deepEqual([await accounts.get("ann"), await accounts.get("bob")], [undefined, bob]);
  assert.equal((await move(ann, bob)).succeeded, false);
  assert.equal((await kv.get("accounts/failed"))?.version, 3);
});

test("A transaction stores the same as a single write, with each schema and option", async () => {
  const stored = async (key: string) => {
    const { type, value, ttlMs } = (await kv.get(key)) ?? assert.fail();
    return { type, value, ttlMs };
  };
  const ttl = { ttl: "1m" } as const;
  for (const schema of [account, slowAccount, undefined]) {
    for (const options of [{}, { storeParsed: false }, { serializer: superjson }]) {
      const items = kv.collection("c", schema, options);
      await items.put("alone", { cents: 1 }, ttl);
      await kv.txn().putItem(items, "txn", { cents: 1 }, ttl).commit();
      assert.deepEqual(await stored("c/txn"), await stored("c/alone"));
    }
  }
  await kv.putJson("alone", "text", ttl);
  await kv.txn().putJson("txn", "text", ttl).commit();
  assert.deepEqual(await stored("txn"), await stored("alone"));
});

test("An item that its collection refuses fails the commit, and nothing is written", async () => {
  for (const schema of [account, slowAccount]) {
    const accounts = kv.collection("accounts", schema);
    const txn = kv.txn().put("other", "1").putItem(accounts, "ann", { cents: -1 });
    txn.else().putItem(accounts, "bob", { cents: -2 });
    // An unhandled rejection would fail the test here.
    await kv.advance(0);
    await assert.rejects(txn.commit(), { ...INVALID, message: /cents/u });
  }
  const accounts = kv.collection("accounts", account);
  // @ts-expect-error The value lacks a field of the schema.
  await assert.rejects(kv.txn().putItem(accounts, "ann", {}).commit(), INVALID);
  // @ts-expect-error A name is no collection.
  assert.throws(() => kv.txn().deleteItem("accounts", "ann"), INVALID);
  // @ts-expect-error A revision is no item.
  assert.throws(() => kv.txn().ifItem(accounts, "ann", 1), INVALID);
  assert.throws(() => kv.txn().putJson("set", new Set([1])), INVALID);
  assert.equal(await kv.count(), 0);
});

test("A transaction copies an item at the call", async () => {
  for (const storeParsed of [false, true]) {
    for (const schema of [z.any(), undefined]) {
      const items = kv.collection("c", schema, { storeParsed });
      const value = { n: 1 };
      const txn = kv.txn().putItem(items, "a", value);
      value.n = 2;
      await txn.commit();
      assert.deepEqual((await items.get("a"))?.value, { n: 1 });
    }
  }
});

test("A worker commits items with its job, and a handler cannot commit them sooner", async () => {
  const accounts = kv.collection("accounts", slowAccount);
  const queue = kv.queue<number>("q");
  await queue.addMany([7, -1]);
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(Object(error).message);
  const worker = await queue.work(
    ({ value: cents }, _signal, txn) => {
      txn.putItem(accounts, "ann", { cents });
      if (cents > 0) txn.commit().catch(onError);
    },
    { onError },
  );
  await kv.advance(0);
  await worker.stop();
  assert.match(errors.join("\n"), /^do not commit.*\ncents: .*$/u);
  assert.equal((await kv.get("accounts/ann"))?.version, 1);
  assert.equal((await queue.counts()).delayed, 1);
});

test("A collection's watch yields parsed items, and no other keys", async () => {
  const days = kv.collection("days", z.coerce.date());
  const first = await days.put("a", 0);
  const watch = days.watch({ snapshot: true, previous: true });
  const next = async () => (await watch.next()).value;
  const a = { id: "a", value: new Date(0), revision: first.revision };
  assert.deepEqual(await next(), { kind: "snapshot", revision: first.revision, items: [a] });
  assert.equal((await next())?.kind, "synced");
  await kv.put("days2/a", "no item");
  const { revision } = await kv.txn().deleteItem(days, "a").putItem(days, "b/c", 5).commit();
  const event = await next();
  assert.ok(event?.kind === "change");
  assert.deepEqual(event.changes, [
    { type: "delete", id: "a", cause: "write", previous: a },
    { type: "put", id: "b/c", item: { id: "b/c", value: new Date(5), revision } },
  ]);
  await kv.put("days/d", "no JSON");
  await assert.rejects(next(), { code: "UNEXPECTED_RESPONSE", message: /days\/d/u });
});

test("A collection's watch ends with its signal", async () => {
  const ending = new AbortController();
  const watch = kv.collection("c").watch({ signal: ending.signal, snapshot: true });
  await watch.next();
  const waiting = watch.next();
  ending.abort();
  await assert.rejects(waiting, { code: "ABORTED" });
});
