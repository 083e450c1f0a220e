import assert from "node:assert/strict";
import { test } from "node:test";
import { type MemoryKv, openKv } from "./memory.ts";

function pipeline(kv: MemoryKv, ...commands: readonly unknown[]): Promise<Response> {
  const body = JSON.stringify(commands);
  return kv.fetch("http://memory/v1/redis/pipeline", { method: "POST", body });
}

test("Redis commands and scripts use the keys and the time of a store in memory", async () => {
  const kv = openKv(":memory:");
  const count = ["EVAL", "return redis.call('incr','n')", 0];
  const answer = pipeline(kv, ["SET", "n", 5, "EX", 60], count, ["BLPOP", "l", 0], count);
  await kv.advance(59_000);
  assert.equal((await kv.get("n"))?.value, "6");
  await kv.advance(1_000);
  await pipeline(kv, ["RPUSH", "l", "a"]);
  const expected = ["OK", 6, ["l", "a"], 1].map((result) => ({ result }));
  assert.deepEqual(await (await answer).json(), expected);
});

test("an argument beyond the limit of a value fails only its own command", async () => {
  const kv = openKv(":memory:", { valueBytesMax: 10 });
  const answer = await pipeline(kv, ["INCR", "n"], ["SET", "a", "é".repeat(6)]);
  const error =
    "BODY_TOO_LARGE An argument can have at most 10 bytes here. " +
    "Raise the limit: raft-kv settings value=N, or --value-bytes-max.";
  assert.deepEqual(await answer.json(), [{ result: 1 }, { error }]);
  assert.equal(await kv.get("a"), undefined);
});

test("a pipeline waits while its replies are unread, and ends after a minute", async () => {
  const kv = openKv(":memory:");
  await kv.put("large", "v".repeat(500_000));
  const ask = () => pipeline(kv, ["GET", "large"], ["INCR", "n"]);
  const [slow, stalled, cancelled] = await Promise.all([ask(), ask(), ask()]);
  await cancelled.body?.cancel();
  await kv.advance(59_000);
  assert.equal(await kv.get("n"), undefined);
  assert.ok((await slow.text()).endsWith('v"},{"result":1}]\n'));
  await kv.advance(1_000);
  await assert.rejects(stalled.text(), /incomplete/u);
  assert.match(await (await pipeline(kv, ["INFO"])).text(), /connected_clients:1\\r/u);
});
