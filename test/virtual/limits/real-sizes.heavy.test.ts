/** Commands at the fixed limits of feature level 5, sent through a follower. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { RedisCluster } from "./redis-cluster.ts";

/** Returns the commands that add `count` elements, two thousand at a time. */
function filling(head: Words, count: number, wordsOf: (at: number) => Words): readonly Words[] {
  return Array.from({ length: count / 2_000 }, (_, part) => [
    ...head,
    ...Array.from({ length: 2_000 }, (_, at) => wordsOf(2_000 * part + at)).flat(),
  ]);
}

test("ZREMRANGEBYRANK removes exactly its ranks, also in several parts", () => {
  const cluster = new RedisCluster(1);
  const { follower } = cluster;
  cluster.askAll(
    follower,
    filling(["ZADD", "z"], 20_000, (at) => [String(at), `m${at}`]),
  );
  assert.equal(cluster.ask(follower, ["ZREMRANGEBYRANK", "z", "0", "2999"]), ":3000");
  assert.equal(cluster.ask(follower, ["ZREMRANGEBYRANK", "z", "-6000", "-2"]), ":5999");
  assert.deepEqual(
    cluster.askAll(follower, [
      ["ZCARD", "z"],
      ["ZRANGE", "z", "0", "0"],
      ["ZRANGE", "z", "-2", "-1"],
    ]),
    [":11001", ["*", "$m3000"], ["*", "$m13999", "$m19999"]],
  );
});

test("a transaction that cannot read a list does not delete it", () => {
  const cluster = new RedisCluster(2);
  const { follower } = cluster;
  cluster.askAll(
    follower,
    filling(["RPUSH", "events"], 10_000, () => ["x".repeat(500)]),
  );
  const drain = [["MULTI"], ["LRANGE", "events", "0", "-1"], ["DEL", "events"], ["EXEC"]];
  assert.match(String(cluster.ask(follower, ...drain)), /^-EXECABORT /u);
  assert.equal(cluster.ask(follower, ["LLEN", "events"]), ":10000");
});

test("a script whose reply cannot reach a follower does nothing, and works at the leader", () => {
  const cluster = new RedisCluster(3);
  const { follower, leader } = cluster;
  const keys = Array.from({ length: 9 }, (_, at) => `job:${at}`);
  for (const key of keys) cluster.ask(leader, ["SETRANGE", key, "999999", "x"]);
  const script =
    "local r = {} for i, k in ipairs(KEYS) do r[i] = redis.call('get', k) redis.call('del', k) end " +
    "return r";
  const take = (count: number): Words => ["EVAL", script, String(count), ...keys.slice(0, count)];
  assert.match(String(cluster.ask(follower, take(9))), /too large.*nothing was done$/u);
  assert.equal(cluster.ask(follower, ["EXISTS", ...keys]), ":9");
  assert.equal(cluster.ask(leader, take(9)).length, 1 + 9);
  for (const key of keys) cluster.ask(leader, ["SETRANGE", key, "999999", "x"]);
  assert.equal(cluster.ask(follower, take(8)).length, 1 + 8);
});
