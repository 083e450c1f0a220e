/** A write can keep the expiry or the lease of its key. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

test("an update keeps the deadline, and its ttl applies only to a new key", async () => {
  const update = async (keepExpiry: boolean) => {
    await kv.update("hits", (entry) => `${entry?.value}+`, { keepExpiry, ttl: "1m" });
    return (await kv.get("hits"))?.ttlMs;
  };
  assert.equal(await update(true), 60_000);
  await kv.advance(20_000);
  assert.equal(await update(true), 40_000);
  assert.equal(await update(false), 60_000);
  await kv.update("hits", () => "endless", { keepExpiry: false });
  assert.equal((await kv.get("hits"))?.ttlMs, undefined);
  assert.equal(await update(true), undefined);
});

test("an update keeps the lease, also in a collection of JSON values", async () => {
  const lease = await kv.lease();
  await kv.putJson("workers/1", "idle", { lease });
  await kv.collection("workers").update("1", () => "busy", { keepExpiry: true });
  assert.equal((await kv.get("workers/1"))?.value, "busy");
  await lease.revoke();
  assert.equal(await kv.get("workers/1"), undefined);
});

test("a put cannot both keep an expiry and set one", async () => {
  const refused = { code: "BAD_REQUEST", message: /keepExpiry/u };
  await assert.rejects(kv.put("k", "v", { keepExpiry: true, ttl: "1m" }), refused);
});
