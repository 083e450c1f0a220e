/** What `rateLimit` counts, and in which window. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_13 } from "../../server/kv/testing/levels.ts";
import { storeAt } from "./served-level.ts";

const MINUTE = { limit: 12, window: "1m" } as const;
const HOUR = { limit: 12, window: "1h" } as const;
const OTHER_WINDOW = { code: "INVALID_ARGUMENT", message: /a key of its own/u };

test("No call counts in another window", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  for (const [first, second] of [
    [MINUTE, HOUR],
    [HOUR, MINUTE],
  ] as const) {
    await kv.delete("r");
    assert.equal((await kv.rateLimit("r", first)).remaining, 11, "the deletion resets the limit");
    await assert.rejects(kv.rateLimit("r", second), OTHER_WINDOW);
    assert.equal((await kv.rateLimit("r", first)).remaining, 10);
  }
});

test("Refused calls do not count", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  const results = await Promise.all(Array.from({ length: 30 }, () => kv.rateLimit("r", MINUTE)));
  const left = results.filter(({ allowed }) => allowed).map(({ remaining }) => remaining);
  assert.deepEqual([left.length, new Set(left).size], [12, 12]);
  assert.equal(await kv.counter("r").get(), 12);
  assert.equal((await kv.rateLimit("r", { ...MINUTE, limit: 13 })).allowed, true);
});

test("A counter without a label is continued, and gets the label of its next call", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  await kv.put("r", "1", { ttl: "1h" });
  assert.equal((await kv.rateLimit("r", HOUR)).remaining, 10);
  await assert.rejects(kv.rateLimit("r", MINUTE), OTHER_WINDOW);
});

test("A call counts by the counter's value, also after another write has changed it", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  await kv.rateLimit("r", HOUR);
  await kv.counter("r").add(11);
  assert.equal((await kv.rateLimit("r", HOUR)).allowed, false);
  assert.equal(await kv.counter("r").add(-4), 8, "the refused call has not counted");
  assert.equal((await kv.rateLimit("r", HOUR)).remaining, 3);
});

test("A window that release 2.0.0 has stored for calls with a cost goes on", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  const expiry = { ttl: "1h" } as const;
  await kv.txn().put("r", "5", expiry).put("r\0window", "3600000 weighted", expiry).commit();
  assert.equal((await kv.rateLimit("r", HOUR)).remaining, 6);
  await assert.rejects(kv.rateLimit("r", MINUTE), OTHER_WINDOW);
});

test("A call with a cost takes all of it or nothing", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  const told = [];
  for (const cost of [13, 1, 8, 4, 0, 1, 2, 1]) {
    const { allowed, remaining } = await kv.rateLimit("r", { ...MINUTE, cost });
    told.push(`${allowed} ${remaining}`);
  }
  assert.equal(told.join(), "false 12,true 11,true 3,false 3,true 3,true 2,true 0,false 0");
  assert.equal(await kv.counter("r").get(), 12);
});

test("Concurrent calls of any cost count exactly what they were allowed", async (context) => {
  const { kv } = await storeAt(context, LEVEL_13);
  const costs = Array.from({ length: 60 }, (_, at) => [1, 1, 7, 3][at % 4] ?? 1);
  const calls = costs.map(async (cost) => {
    const { allowed } = await kv.rateLimit("r", { limit: 100, window: "1m", cost });
    return allowed ? cost : 0;
  });
  const taken = (await Promise.all(calls)).reduce((sum, cost) => sum + cost);
  assert.ok(taken > 93 && taken <= 100, `${taken} were taken`);
  assert.equal(await kv.counter("r").get(), taken);
});
