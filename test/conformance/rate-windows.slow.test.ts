/** What `rateLimit` counts, and in which window, at each level that a cluster may have. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvClient } from "../../clients/kv-client.ts";
import { LEVEL_12, LEVEL_13 } from "../../server/kv/testing/levels.ts";
import { SERVED_LEVELS, storeAt } from "./served-level.ts";

const MINUTE = { limit: 12, window: "1m" } as const;
const HOUR = { limit: 12, window: "1h" } as const;
const OTHER_WINDOW = { code: "INVALID_ARGUMENT", message: /a key of its own/u };

/** What the client of release 1.1.0 sends. */
function countAsBefore(kv: KvClient, ttl: "1m" | "1h") {
  return kv.txn().ifAbsent("r").put("r", "1", { ttl }).else().add("r", 1).commit();
}

for (const level of SERVED_LEVELS) {
  test(`No call counts in another window at level ${level}`, async (context) => {
    const { kv } = await storeAt(context, level);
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

  test(`Refused calls do not count at level ${level}`, async (context) => {
    const { kv } = await storeAt(context, level);
    const results = await Promise.all(Array.from({ length: 30 }, () => kv.rateLimit("r", MINUTE)));
    const left = results.filter(({ allowed }) => allowed).map(({ remaining }) => remaining);
    assert.deepEqual([left.length, new Set(left).size], [12, 12]);
    assert.equal(await kv.counter("r").get(), 12);
    assert.equal((await kv.rateLimit("r", { ...MINUTE, limit: 13 })).allowed, true);
  });

  test(`Clients of release 1.1.0 share the count at level ${level}`, async (context) => {
    const { kv } = await storeAt(context, level);
    await countAsBefore(kv, "1h");
    await assert.rejects(kv.rateLimit("r", MINUTE), OTHER_WINDOW);
    assert.equal((await kv.rateLimit("r", HOUR)).remaining, 10);
    await countAsBefore(kv, "1h");
    assert.equal((await kv.rateLimit("r", HOUR)).remaining, 8);
    await kv.counter("r").add(-4);
    assert.equal((await kv.rateLimit("r", { ...HOUR, limit: 1 })).allowed, true);
  });
}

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

test("At level 12 a cost is refused, and counts nothing", async (context) => {
  const { kv } = await storeAt(context, LEVEL_12);
  const call = kv.rateLimit("r", { ...MINUTE, cost: 2, timeout: "2s" });
  // The client repeats the request until its timeout, which may end an attempt without an answer.
  await assert.rejects(call, (error) => Object(Object(error).cause).code === "UPGRADING");
  assert.equal(await kv.count(), 0);
});
