/** No put replaces a collection, and no deletion takes or skips one, unless it says so. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { withPort } from "../../server/api/etcd/testing/etcd-port.ts";
import { LEVEL_12, LEVEL_13, LEVEL_14 } from "../../server/kv/testing/levels.ts";
import { SERVED_LEVELS, storeAt } from "./served-level.ts";

const KEYS = ["c/hash", "c/list", "c/queue", "c/set", "c/sorted", "c/stream"];

async function filled(context: TestContext, level: number) {
  const store = await storeAt(context, level);
  await store.redis.command("HSET", "c/hash", "a", "1");
  await store.redis.command("RPUSH", "c/list", "a");
  await store.redis.command("SADD", "c/set", "a");
  await store.redis.command("ZADD", "c/sorted", "1", "a");
  await store.redis.command("XADD", "c/stream", "*", "a", "1");
  await store.kv.queue("c/queue").add(1);
  const collections = () => store.kv.admin.countCollections({ prefix: "c/" });
  return { ...store, collections };
}

test("No put of the client, HTTP or the command line replaces a collection", async (context) => {
  const { kv, http, type, gateway, collections } = await filled(context, LEVEL_13);
  const lease = await kv.lease();
  const before = gateway.reader.revision;
  for (const key of KEYS) {
    const ifRevision = gateway.reader.withCollections.get(key)?.revision ?? 0;
    for (const put of [
      () => kv.put(key, "v"),
      () => kv.put(key, "v", { ttl: "1m" }),
      () => kv.put(key, "v", { lease }),
      () => kv.put(key, "v", { keepExpiry: true }),
      () => kv.put(key, "v", { ifExists: true }),
      () => kv.put(key, "v", { ifRevision }),
      () => kv.batch(Object.entries({ first: "v", [key]: "v" })),
      () => kv.txn().ifAbsent(key).else().put(key, "v").commit(),
      () => kv.txn().putItem(kv.collection("c"), key.slice(2), 1).commit(),
    ])
      await assert.rejects(put, { code: "WRONG_TYPE", outcome: "not_applied" }, String(put));
    assert.equal((await kv.put(key, "v", { ifAbsent: true })).ok, false);
    assert.equal((await http("PUT", `/v1/kv/${key}`, "v")).error.code, "WRONG_TYPE");
    assert.match((await type("put", key, "v")).text, /Delete the key first/u);
  }
  assert.deepEqual([gateway.reader.revision, await collections()], [before, KEYS.length]);
  const other = await kv.txn().ifAbsent("c/set").put("c/set", "v").commit();
  assert.equal(other.succeeded, false, "a put in the other branch is not refused");
});

test("No put of etcd replaces a collection, and its DeleteRange skips them", async (context) => {
  const { gateway, collections } = await filled(context, LEVEL_13);
  const check = async ({ url }: { readonly url: string }) => {
    const post = async (path: string, body: object) =>
      (await fetch(`${url}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) })).text();
    for (const key of KEYS) {
      const put = { key: btoa(key), value: btoa("v") };
      const success = [{ request_txn: { success: [{ request_put: put }] } }];
      assert.match(await post("put", put), /has a collection/u);
      assert.match(await post("txn", { success }), /has a collection/u);
    }
    assert.match(await post("deleterange", { key: btoa("c/"), range_end: btoa("c0") }), /header/u);
  };
  await withPort(check, {}, gateway);
  assert.equal(await collections(), KEYS.length);
});

test("A put in an entry of level 12 still replaces a collection", async (context) => {
  const { kv, collections } = await filled(context, LEVEL_12);
  await kv.put("c/hash", "v");
  await kv.batch([["c/list", "v"]]);
  assert.equal(await collections(), KEYS.length - 2);
});

for (const level of SERVED_LEVELS) {
  test(`Redis's SET replaces a collection at level ${level}`, async (context) => {
    const { redis } = await storeAt(context, level);
    for (const database of ["0", "1"]) {
      await redis.command("SELECT", database);
      for (const key of ["short", "long".repeat(1_000)]) {
        for (const words of [["SET"], ["SET", "EX", "9"], ["SET", "XX"], ["MSET"]]) {
          const [name = "", ...options] = words;
          await redis.command("DEL", key);
          await redis.command("SADD", key, "a");
          assert.equal(await redis.command(name, key, "v", ...options), "+OK\r\n");
          assert.equal(await redis.command("GET", key), "$1\r\nv\r\n");
        }
      }
    }
  });

  test(`An import that overwrites replaces collections at level ${level}`, async (context) => {
    const { kv, collections } = await filled(context, level);
    const values = KEYS.map((_, at) => (at === 0 ? "x".repeat(2 ** 20 + 1) : "v"));
    const lines = async function* () {
      for (const [at, key] of KEYS.entries())
        yield `${JSON.stringify({ key, value: values[at] })}\n`;
    };
    let written = 0;
    for await (const done of kv.importLines(lines(), { existing: "overwrite", fast: true }))
      ({ written } = done);
    assert.deepEqual([written, await collections(), await kv.count("c/")], [6, 0, 6]);
  });

  test(`A range with collections is deleted only as told at level ${level}`, async (context) => {
    const { kv, type, collections } = await filled(context, level);
    await kv.put("c/value", "v");
    const refused = { outcome: "not_applied", message: /collections: true.*collections: false/u };
    for (const range of [{ prefix: "c/" }, { start: "c/s" }, { start: "c/", end: "d" }]) {
      await assert.rejects(kv.deleteRange(range), refused);
      await assert.rejects(kv.txn().put("b", "v").deleteRange(range).commit(), refused);
    }
    await assert.rejects(kv.deleteRange({ all: true }), refused);
    for (const words of [["c/", "--prefix"], ["--all"]]) {
      const { code, text } = await type("del", ...words);
      assert.deepEqual([code, /--collections.*--strings-only/u.test(text)], [2, true], text);
    }
    assert.equal((await type("del", "--all", "--collections", "--strings-only")).code, 2);
    assert.equal((await type("del", "c/value", "--strings-only")).code, 2);
    assert.deepEqual([await kv.count(), await collections()], [1, 6]);

    for (const skip of [
      () => kv.deleteRange("c/v"),
      () => kv.txn().deleteRange({ prefix: "c/v" }).commit(),
      () => kv.deleteRange({ prefix: "c/", collections: false }),
      () => kv.txn().deleteRange({ prefix: "c/", collections: false }).commit(),
      () => type("del", "c/", "--prefix", "--strings-only"),
    ]) {
      await kv.put("c/value", "v");
      await skip();
      assert.deepEqual([await kv.count(), await collections()], [0, 6], String(skip));
    }
    assert.equal((await kv.deleteRange({ prefix: "c/s", collections: true })).deleted, 3);
    assert.equal((await type("del", "--all", "--collections")).code, 0);
    assert.equal(await collections(), 0);
  });
}

test("A transaction deletes all collections of a range, or nothing", async (context) => {
  const { kv, redis, collections } = await filled(context, LEVEL_13);
  await redis.command("EVAL", "for i = 1, 1995 do redis.call('SADD', 'c/' .. i, 'a') end", "0");
  const remove = () => kv.txn().deleteRange({ prefix: "c/", collections: true }).commit();
  await assert.rejects(remove, { code: "TOO_MANY_KEYS" });
  await kv.delete("c/1");
  assert.deepEqual([(await remove()).results, await collections()], [[2_000], 0]);
});

test("A deletion refuses an undefined bound, which would reach to the last key", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  for (const key of ["a", "m", "z"]) await kv.put(key, "v");
  for (const range of [
    { start: "m", end: undefined },
    { start: undefined, end: "n" },
  ]) {
    const refusal = { code: "INVALID_ARGUMENT", message: /is undefined/u };
    await assert.rejects(kv.deleteRange(range), refusal);
    assert.throws(() => kv.txn().deleteRange(range), refusal);
  }
  assert.equal((await kv.deleteRange({ prefix: "m", start: undefined })).deleted, 1);
  assert.equal((await kv.deleteRange({ start: "b" })).deleted, 1);
});

test("No deletion of the client, HTTP or the command line takes a collection", async (context) => {
  const { kv, http, type, gateway, collections } = await filled(context, LEVEL_14);
  for (const key of KEYS) {
    const ifRevision = gateway.reader.withCollections.get(key)?.revision ?? 0;
    for (const remove of [
      () => kv.delete(key),
      () => kv.delete(key, { ifRevision, collections: false }),
      () => kv.batch([[key, null]]),
      () => kv.txn().ifAbsent(key).else().delete(key).commit(),
      () => kv.collection("c").delete(key.slice(2)),
    ])
      await assert.rejects(remove, { code: "WRONG_TYPE", outcome: "not_applied" }, String(remove));
    assert.equal((await kv.delete(key, { ifRevision: ifRevision + 1 })).ok, false);
    assert.equal((await http("DELETE", `/v1/kv/${key}`, "")).error.code, "WRONG_TYPE");
    assert.match((await type("del", key)).text, /add --collections/u);
  }
  const inTransaction = JSON.stringify({ then: [{ op: "delete", prefix: "c/" }] });
  assert.equal((await http("POST", "/v1/txn", inTransaction)).error.code, "WRONG_TYPE");
  assert.equal((await http("DELETE", "/v1/kv?prefix=c/", "")).error.code, "WRONG_TYPE");
  assert.equal(await collections(), KEYS.length);
});

for (const level of SERVED_LEVELS) {
  test(`A deletion that names collections takes one at level ${level}`, async (context) => {
    const { kv, http, type, redis, collections } = await filled(context, level);
    assert.equal((await kv.delete("c/hash", { collections: true })).deleted, true);
    await kv.txn().delete("c/list", { collections: true }).commit();
    await http("DELETE", "/v1/kv/c/queue?collections=true", "");
    await type("del", "c/set", "--collections");
    await redis.command("DEL", "c/sorted");
    await redis.command("UNLINK", "c/stream");
    assert.equal(await collections(), 0);
  });
}

test("A deletion in an entry of level 13 still takes a collection", async (context) => {
  const { kv } = await filled(context, LEVEL_13);
  assert.equal((await kv.delete("c/hash")).deleted, true);
});

test("A deletion over HTTP without a limit deletes its whole range, or nothing", async (context) => {
  const { kv, http, redis, collections } = await filled(context, LEVEL_14);
  const fill = (count: number) =>
    redis.command("EVAL", `for i = 1, ${count} do redis.call('SET', 'c/' .. i, 'a') end`, "0");
  const remove = (query: string) => http("DELETE", `/v1/kv?prefix=c/&${query}`, "");
  await fill(2_001);
  assert.match((await remove("collections=false")).error.message, /Give a limit/u);
  assert.equal(await kv.count("c/"), 2_001);
  assert.equal((await remove("collections=false&limit=1")).more, true);
  assert.equal((await remove("collections=true")).error.code, "TOO_MANY_KEYS");
  const { deleted, more } = await remove("collections=false");
  assert.deepEqual([deleted, more, await collections()], [2_000, false, KEYS.length]);
  await fill(2_001);
  assert.equal((await kv.deleteRange({ prefix: "c/", collections: true })).deleted, 2_007);
});

for (const level of SERVED_LEVELS) {
  test(`A retried deletion gets its first answer at level ${level}`, async (context) => {
    const { kv, http, redis } = await storeAt(context, level);
    const { id } = await http("POST", "/v1/sessions", "");
    const inTransaction = JSON.stringify({ then: [{ op: "delete", prefix: "r/" }] });
    let sequence = 0;
    for (const [method, path, body] of [
      ["DELETE", "/v1/kv?prefix=r/", ""],
      ["POST", "/v1/txn", inTransaction],
    ] as const) {
      for (const header of ["Session", "Idempotency-Key"]) {
        const request = () => {
          sequence += 1;
          const value = header === "Session" ? `${id};${sequence};1` : `k${sequence}`;
          return () => http(method, path, body, { [header]: value });
        };
        const applied = request();
        const refused = request();
        await kv.put("r/a", "1");
        const first = await applied();
        assert.equal(first.error, undefined);
        await redis.command("EVAL", "for i = 1, 2001 do redis.call('SET', 'r/' .. i, 1) end", "0");
        assert.deepEqual(await applied(), first);
        await kv.queue("r/q").add(1);
        assert.deepEqual(await applied(), first);
        await kv.deleteRange({ prefix: "r/", collections: false });
        await kv.put("r/a", "1");
        const refusal = await refused();
        assert.equal(refusal.error.code, "WRONG_TYPE");
        await kv.delete("r/q", { collections: true });
        assert.deepEqual([await refused(), await kv.count("r/")], [refusal, 1]);
      }
    }
  });

  test(`Only the branch that runs can refuse a deletion at level ${level}`, async (context) => {
    const { kv } = await filled(context, level);
    const failing = () => kv.txn().ifExists("absent");
    assert.equal((await failing().delete("c/queue").commit()).succeeded, false);
    assert.equal((await failing().deleteRange({ prefix: "c/" }).commit()).succeeded, false);
    const other = kv.txn().ifAbsent("absent").else().deleteRange({ prefix: "c/" });
    assert.equal((await other.commit()).succeeded, true);
    const running = failing().else().deleteRange({ prefix: "c/" });
    await assert.rejects(running.commit(), { code: "WRONG_TYPE" });
  });
}
