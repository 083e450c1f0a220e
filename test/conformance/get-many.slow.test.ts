/** `getMany` at its limits. suite.ts has what it returns, on all kinds of stores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { type Fetch, KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";
import { numbers } from "./two-protocols.ts";

const MIB = 1024 * 1024;

test("1,000 keys take one request, without a session and without a write", async () => {
  const urls: string[] = [];
  const { kv, store } = new ObservedClient({}, (fetch) => (url, init) => {
    urls.push(`${new URL(url).pathname} ${init.headers["session"]}`);
    return fetch(url, init);
  });
  const keys = numbers(1_000);
  const { revision } = await store.batch(keys.map((key) => [key, key]));
  const values = (await kv.getMany(keys)).map((entry) => entry?.value);
  assert.deepEqual([values, urls], [keys, ["/v1/txn undefined"]]);
  assert.equal((await store.status()).revision, revision);
  assert.deepEqual(await kv.getMany([]), []);
});

test("A key with a collection has no record, also beside the longest key", async () => {
  const kv = openKv(":memory:").database(1);
  const longest = "k".repeat(16_384);
  await kv.batch([longest, "set\0"].map((key) => [key, "1"]));
  await kv.changeElements("set", { type: "set", add: [{ name: "a" }] });
  const entries = await kv.getMany(["set", longest, ...numbers(998)]);
  assert.deepEqual(entries, [undefined, await kv.get(longest), ...Array(998).fill(undefined)]);
});

test("Wrong arguments are refused by name", async () => {
  const kv = openKv(":memory:");
  for (const [args, message] of [
    [[numbers(1_001)], /at most 1000 keys, not 1001/u],
    [["abc"], /takes a list, not "abc"/u],
    [[new Set(["a"])], /takes a list, not Set/u],
    [[["a"], { revision: 1 }], /cannot use the option revision/u],
    [[["a"], { consistency: "any" }], /consistency must be/u],
  ] as const) {
    for (const owner of [kv, kv.collection("c")]) {
      const call = Reflect.apply(owner.getMany, owner, args);
      await assert.rejects(call, { code: "INVALID_ARGUMENT", message });
    }
  }
  for (const keys of [[""], [1], ["k".repeat(16_385)], Array(1)])
    await assert.rejects(kv.getMany(keys), { code: "INVALID_ARGUMENT", message: /^a key / });
});

test("Values of 4 MiB together are returned, and further ones are refused", async () => {
  const kv = openKv(":memory:");
  const keys = numbers(5);
  for (const key of keys) await kv.put(key, "v".repeat(MIB));
  const lengths = (await kv.getMany(keys.slice(1))).map((entry) => String(entry?.value).length);
  assert.deepEqual(lengths, [MIB, MIB, MIB, MIB]);
  const refusal = { code: "TOO_MANY_KEYS", outcome: "not_applied", message: /4 MiB together/u };
  await assert.rejects(kv.getMany(keys), refusal);
  await kv.changeElements("set", { type: "set", add: [{ name: "a" }] });
  await assert.rejects(kv.getMany(["set", ...keys]), refusal);
});

test("A node without room for the answer is asked again, until the timeout", async () => {
  let refusals = 2;
  const busy =
    (fetch: Fetch): Fetch =>
    async (url, init) => {
      const answer = await fetch(url, init);
      if (refusals-- <= 0) return answer;
      const text = async () => '{"succeeded":true,"revision":1,"omitted":"results"}';
      return { status: 200, headers: answer.headers, text, arrayBuffer: () => assert.fail() };
    };
  const client = new ObservedClient({}, busy);
  const read = () => client.clock.settle(client.kv.getMany(["a"]));
  await client.store.put("a", "1");
  assert.equal((await read())[0]?.value, "1");
  refusals = Infinity;
  await assert.rejects(read(), { code: "OVERLOADED" });
});

test("Only the refusal for a collection makes getMany read again", async () => {
  let requests = 0;
  const client = new ObservedClient({}, (fetch) => (url, init) => {
    requests += 1;
    return fetch(`${url}?unknown`, init);
  });
  await assert.rejects(client.clock.settle(client.kv.getMany(["a"])), { code: "BAD_REQUEST" });
  assert.equal(requests, 1);
});

test("The database, JSON as text and the rights of a reader apply as for get", async () => {
  const store = openKv(":memory:");
  await store.database(1).put("r/n", "106242075399214372653", { type: "json" });
  const { token: root } = await store.admin.createToken({ name: "root", admin: true });
  const roles = [{ db: 1, prefix: "r/", may: ["read"] }] as const;
  const { token } = await store.admin.createToken({ name: "reader", roles });
  const settings = { endpoints: store.endpoints, fetch: store.fetch, json: "text" } as const;
  await new KvClient({ ...settings, token: root }).admin.changeSettings({ tokensRequired: true });
  const reader = new KvClient({ ...settings, token }).database(1);
  const [entry] = await reader.getMany(["r/n"], { consistency: "stale", minRevision: 1 });
  assert.equal(entry?.value, "106242075399214372653");
  await assert.rejects(reader.getMany(["r/n", "secret"]), { code: "FORBIDDEN" });
});

test("A collection checks its items, whose expiry a transaction then keeps", async () => {
  const paths: string[] = [];
  const { kv, store } = new ObservedClient({}, (fetch) => (url, init) => {
    paths.push(new URL(url).pathname);
    return fetch(url, init);
  });
  const seats = kv.collection("seats", z.object({ user: z.string() }));
  await seats.put("7", { user: "ann" }, { ttl: "10m" });
  const [none, held] = await seats.getMany(["8", "7"]);
  assert.deepEqual([none, held], [undefined, await seats.get("7")]);
  paths.length = 0;
  await kv.txn().ifItem(seats, "7", held).putItem(seats, "7", { user: "bob" }).commit();
  assert.deepEqual([paths, (await store.get("seats/7"))?.ttlMs], [["/v1/txn"], 600_000]);
  await store.putJson("seats/8", { user: 8 });
  await assert.rejects(seats.getMany(["7", "8"]), { message: /^seats\/8: user/u });
});

test("A concurrent writer of all keys is never seen halfway", async () => {
  const kv = openKv(":memory:");
  const reader = kv.another();
  const keys = Array.from({ length: 200 }, (_, at) => `key/${at}`);
  const seen = new Set<unknown>();
  let isWriting = true;
  const write = async (): Promise<void> => {
    for (let round = 0; round < 20; round += 1)
      await kv.batch(keys.map((key) => [key, `${round}`]));
    isWriting = false;
  };
  const read = async (): Promise<void> => {
    while (isWriting) {
      const values = new Set((await reader.getMany(keys)).map((record) => record?.value));
      assert.equal(values.size, 1);
      seen.add([...values][0]);
    }
  };
  await Promise.all([write(), read()]);
  assert.ok(seen.size > 1, "the reads overlap the writes");
  await kv.close();
});
