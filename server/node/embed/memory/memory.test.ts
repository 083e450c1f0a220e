import assert from "node:assert/strict";
import { test } from "node:test";
import { CompactedError, KvClientError } from "../../../../clients/index.ts";
import { openKv } from "./memory.ts";

test("time passes to the millisecond, and only when it is moved", async () => {
  const kv = openKv(":memory:");
  await kv.put("a", "", { ttlMs: 60_000 });
  assert.equal((await kv.get("a"))?.ttlMs, 60_000);
  await kv.advance(59_999);
  assert.equal((await kv.get("a"))?.ttlMs, 1);
  await kv.advance(1);
  assert.equal(await kv.get("a"), undefined);
});

test("Nobody finds the last of many keys that expire together", async () => {
  const kv = openKv(":memory:");
  for (let at = 0; at < 1_200; at += 1) await kv.put(`cache/${at}`, "", { ttlMs: 1_000 });
  await kv.put("code", "4711", { ttlMs: 1_001 });
  await kv.advance(1_001);
  assert.equal(await kv.get("code"), undefined);
  assert.equal(await kv.count("cache/"), 0);
});

test("time passes and waiting calls end under fake timers", { timeout: 60_000 }, async (t) => {
  t.mock.timers.enable();
  const kv = openKv(":memory:");
  const queue = kv.queue("jobs");
  await queue.add("later", { delay: "1s" });
  const waiting = queue.receive({ wait: "5s" });
  await kv.advance(1_000);
  assert.equal((await waiting)[0]?.value, "later");
});

test("a quota evicts at once, and spares the key that is read", async () => {
  const kv = openKv(":memory:");
  await kv.admin.setQuota("c/", { keysMax: 5, evict: "allkeys" });
  await kv.put("c/0", "");
  for (let at = 1; at < 50; at += 1) {
    assert.ok(await kv.get("c/0"));
    await kv.put(`c/${at}`, "");
    assert.equal(await kv.count("c/"), Math.min(5, at + 1));
  }
});

test("an update that loses several times succeeds while time stands still", async () => {
  const kv = openKv(":memory:");
  let attempts = 0;
  await kv.update("a", async () => {
    attempts += 1;
    if (attempts < 4) await kv.put("a", "other");
    return "own";
  });
  assert.deepEqual([attempts, (await kv.get("a"))?.value], [4, "own"]);
});

test("a client that runs keeps its lock, and one that stands still loses it", async () => {
  const kv = openKv(":memory:");
  const lock = await kv.elect("l");
  await kv.advance(600_000);
  assert.equal(lock.signal.aborted, false);
  const waiting = kv.another().elect("l");
  await kv.stall(60_000);
  assert.equal(lock.signal.aborted, true);
  assert((await waiting).token > lock.token);
});

test("a call that waits ends when its time has been moved past", async () => {
  const kv = openKv(":memory:");
  await kv.elect("l");
  const refused = kv
    .another()
    .elect("l", { waitMs: 5_000 })
    .catch((error: unknown) => (error instanceof KvClientError ? error.code : error));
  await kv.advance(5_000);
  assert.equal(await refused, "LOCK_HELD");
});

test("history ends after minutes, as in a cluster", async () => {
  const kv = openKv(":memory:");
  const { revision } = await kv.put("a", "1");
  await kv.put("a", "2");
  await kv.advance(60_000);
  await kv.put("b", "");
  assert.equal((await kv.get("a", { revision }))?.value, "1");
  await kv.advance(600_000);
  await assert.rejects(kv.get("a", { revision }), CompactedError);
});

test("a revision that is yet to come is refused at once: no time passes by itself", async () => {
  const kv = openKv(":memory:");
  const { revision } = await kv.put("a", "1");
  const early = kv.get("a", { minRevision: revision + 1 });
  await assert.rejects(early, { code: "UNKNOWN_REVISION" });
});

test("stores share nothing, and each has its limits", async () => {
  const small = openKv(":memory:", { valueBytesMax: 3, stateBytesMax: 2_000 });
  await small.put("a", "123");
  await assert.rejects(small.put("a", "1234"), { code: "BODY_TOO_LARGE" });
  const fill = async (): Promise<void> => {
    for (let key = 0; key < 10; key += 1) await small.put(`${key}`, "");
  };
  await assert.rejects(fill(), { code: "QUOTA_EXCEEDED" });
  assert.equal(await openKv(":memory:").get("a"), undefined);
});

test("any other address is one of a cluster", () => {
  assert.deepEqual(openKv("127.0.0.1:8001").endpoints, ["http://127.0.0.1:8001"]);
});

test("Time advances only by a number of milliseconds", async () => {
  const kv = openKv(":memory:");
  await kv.put("k", "v", { ttl: "1m" });
  for (const wrong of ["2m", "60000", undefined, -1, Number.NaN, Number.POSITIVE_INFINITY]) {
    await assert.rejects(kv.advance(wrong as never), { code: "INVALID_ARGUMENT" });
    await assert.rejects(kv.stall(wrong as never), { code: "INVALID_ARGUMENT" });
  }
  assert.equal((await kv.get("k"))?.ttlMs, 60_000);
});
