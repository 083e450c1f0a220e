/** What a queue does with the values and options that it is given, on the store in memory. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import * as devalue from "devalue";
import superjson from "superjson";
import { type Fetch, KvClient } from "../../clients/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

const RICH = { at: new Date(5), tags: new Set(["é"]), sums: new Map([[1, 2n ** 70n]]) };

function valuesOf(jobs: readonly { readonly value: unknown }[]): readonly unknown[] {
  return jobs.map(({ value }) => value);
}

for (const [name, serializer] of Object.entries({ superjson, devalue })) {
  test(`With ${name}, every way to read a job returns what any way has added`, async () => {
    const queue = kv.queue("q", { serializer });
    await queue.add(RICH);
    await Promise.all([queue.add(RICH), queue.add(RICH)]);
    await queue.addMany([RICH]);
    await queue.addOnce("key", RICH, { ttl: "1m" });
    await kv.txn().enqueue("q", RICH, { serializer }).commit();
    await queue.schedule("s", RICH, { every: "1s" });
    await kv.advance(1_000);
    await queue.add(Uint8Array.of(1));
    await kv.queue("q").add({ plain: "JSON" });
    const added = [...Array(7).fill(RICH), Uint8Array.of(1), { plain: "JSON" }];
    assert.deepEqual(valuesOf(await queue.list("waiting")), added);
    const read = [(await queue.claim())?.value, ...valuesOf(await queue.receive())];
    await queue.work(({ value }) => read.push(value), { concurrency: 9 });
    assert.deepEqual(read, added);
  });
}

test("A job that the serializer cannot parse fails alone, and becomes a dead letter", async () => {
  const queue = kv.queue("q", { serializer: superjson, maxDeliveries: 2 });
  await kv.fetch("http://localhost/v1/queues/q", { method: "POST", body: "to ann" });
  await queue.add(RICH);
  const jobs = await queue.receive({ limit: 2 });
  assert.throws(() => jobs[0]?.value, /cannot parse/u);
  assert.deepEqual(jobs[1]?.value, RICH);
  for (const job of jobs) await job.release();
  const done: unknown[] = [];
  await (await queue.work(({ value }) => done.push(value), { concurrency: 2 })).stop();
  assert.deepEqual(done, [RICH]);
  const [dead] = await queue.list("dead");
  assert.equal(dead?.value, "to ann");
  assert.match(String(dead?.failure?.error), /cannot parse/u);
});

test("addOnce adds one job for a key during its lifetime, even if that job is done", async () => {
  const add = (name: string) =>
    kv.another().queue(name).addOnce("a", 1, { ttl: "1m", delay: "1s" });
  const results = await Promise.all([add("q"), add("q")]);
  const { id } = (await kv.queue("q").list("delayed"))[0] ?? assert.fail();
  assert.deepEqual(results, [
    { added: true, id },
    { added: false, id: undefined },
  ]);
  assert.equal((await add("other")).added, true);
  await kv.queue("q").acknowledge(id);
  await kv.advance(59_999);
  assert.equal((await add("q")).added, false);
  await kv.advance(1);
  assert.equal((await add("q")).added, true);
  await assert.rejects(kv.queue("q").addOnce("b", 1, {}), /needs a ttl/u);
  await assert.rejects(kv.queue("q").addOnce(Object().id, 1, { ttl: "1m" }), /must be a string/u);
});

test("addOnce and empty report their effect although a response was lost", async () => {
  let count = 0;
  const fetch: Fetch = async (url, init) => {
    const response = await kv.fetch(url, init);
    if (/txn|collections/u.test(url) && count++ % 2 === 0) throw new Error("reset");
    return response;
  };
  const client = new KvClient({ endpoints: kv.endpoints, fetch });
  assert.equal((await client.queue("q").addOnce("a", 1, { ttl: "1m" })).added, true);
  assert.equal(await client.queue("q").empty(), 1);
  await client.close();
});

test("addOnce and schedule need read and write for their keys, and add for the queue", async () => {
  await kv.admin.createToken({ name: "admin", admin: true });
  const adding = { prefix: "q", may: ["add"] } as const;
  const keys = ["q:once/", "q:schedule/"].map(
    (prefix) => ({ prefix, may: ["read", "write"] }) as const,
  );
  const poor = await kv.admin.createToken({ name: "poor", roles: [adding] });
  const enough = await kv.admin.createToken({ name: "enough", roles: [adding, ...keys] });
  const whole = await kv.admin.createToken({
    name: "whole",
    roles: [{ prefix: "q", may: ["read", "write"] }],
  });
  await kv.admin.changeSettings({ tokensRequired: true });
  const addOnce = () => kv.another().queue("q").addOnce("a", 1, { ttl: "1m" });
  const schedule = () => kv.another().queue("q").schedule("s", 2, { every: "1s" });
  ({ token } = poor);
  for (const call of [addOnce, schedule]) await assert.rejects(call, { code: "FORBIDDEN" });
  ({ token } = enough);
  for (const call of [addOnce, schedule]) await call();
  await kv.advance(1_000);
  ({ token } = whole);
  assert.equal(await kv.another().queue("q").empty(), 2);
});

test("A queue method refuses an option that it cannot use", async () => {
  const queue = kv.queue("q");
  const id = (await queue.add(1)) ?? assert.fail();
  const locked = { timeoutMs: 5_000, lock: { name: "l", token: 1 } };
  const longer = { timeoutMs: 5_000, visibility: "5m" };
  const stale = { timeoutMs: 5_000, consistency: "stale" };
  const calls = [
    () => queue.add(1, stale),
    () => queue.addMany([1], { delay: "1s", delayMs: 5 }),
    () => queue.claim(stale),
    () => queue.receive(stale),
    () => queue.renew(id, longer),
    () => queue.acknowledge(id, locked),
    () => queue.redrive(locked),
    () => queue.counts(locked),
    () => queue.list("dead", locked),
    () => queue.promote(id, locked),
    () => kv.queues("", locked),
  ];
  const refusal = {
    code: "INVALID_ARGUMENT",
    message: /cannot use the option \w+; (?:use|it takes) /u,
  };
  for (const call of calls) await assert.rejects(call(), refusal, String(call));
});

test("The refusal of a job without bytes says that it is empty", async () => {
  const refusal = { code: "BAD_REQUEST", message: /A job cannot be empty\.$/u };
  await assert.rejects(kv.queue("q").add(new Uint8Array()), refusal);
});

test("A job that its serializer would change is refused", async () => {
  const queue = kv.queue("q", { serializer: superjson });
  for (const job of [Promise.resolve(1), { user: Promise.resolve(1) }, { run: () => 1 }])
    await assert.rejects(queue.add(job), { code: "INVALID_ARGUMENT", message: /would change/u });
});

test("Text that superjson did not write is an error, and not undefined", async () => {
  const options = { serializer: superjson };
  const body = '{"to":"ann"}';
  await kv.fetch("http://localhost/v1/queues/q", { method: "POST", body });
  await kv.queue("q", options).add(undefined);
  const [foreign, ...own] = await kv.queue("q", options).receive({ limit: 2 });
  assert.throws(() => foreign?.value, /cannot parse/u);
  assert.deepEqual(valuesOf(own), [undefined]);
  await kv.put("c/1", body);
  await assert.rejects(kv.collection("c", undefined, options).get("1"), /cannot parse/u);
});
