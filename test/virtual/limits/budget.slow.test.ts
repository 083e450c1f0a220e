/** Commands beyond a tiny budget, sent through a follower. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FEATURE_LEVEL_MAX } from "../../../server/kv/index.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { RedisCluster } from "./redis-cluster.ts";

const BUDGET = 20;

/** Parts, and pops with a name, have four elements. */
function open(): RedisCluster {
  const cluster = new RedisCluster(1, FEATURE_LEVEL_MAX, {
    elementsMax: 4,
    keysMax: 4,
  });
  cluster.setBudget({ elementsMax: BUDGET, bytesMax: 10_000 });
  return cluster;
}

function times(count: number, wordsOf: (at: number) => string): readonly Words[] {
  return Array.from({ length: count }, (_, at) => wordsOf(at).split(" "));
}

const CAN_BE_CUT = [
  [(at: number) => `SET k${at} v`, "FLUSHALL", "DBSIZE"],
  [() => "RPUSH k x", "LREM k 0 x", "LLEN k"],
  [(at: number) => `ZADD k 1 m${at}`, "ZREMRANGEBYSCORE k 0 2", "ZCARD k"],
  [(at: number) => `ZADD k 1 m${at}`, "ZREMRANGEBYRANK k 0 -1", "ZCARD k"],
  [() => "XADD k * f v", "XTRIM k MAXLEN 0", "XLEN k"],
  [() => "XADD k * f v", "XADD k MAXLEN 0 99999999999999-0 f v", "XLEN k"],
] as const;

test("a removal is one revision within the budget, and is done in parts beyond it", () => {
  const cluster = open();
  const { follower } = cluster;
  for (const [fill, line, counting] of CAN_BE_CUT) {
    const [command = [], count = []] = [line, counting].map((one) => one.split(" "));
    for (const size of [BUDGET / 2, 2 * BUDGET]) {
      cluster.askAll(follower, [["FLUSHALL"], ...times(size, fill)]);
      if (size > BUDGET) {
        const refusal = cluster.ask(follower, ["MULTI"], command, ["EXEC"]);
        assert.match(String(refusal), /more than 20 keys or elements.*command-elements/u, line);
        assert.equal(cluster.ask(follower, count), `:${size}`, line);
      }
      // A reply may come from either node, before the other one has applied the write.
      cluster.until("all nodes are equal", () => cluster.areEqual());
      const { revision } = follower.machine;
      const [reply, , left] = cluster.askAll(follower, [command, ["SET", "later", "v"], count]);
      assert.match(String(reply), new RegExp(`^(?::${size}|\\+OK|\\$9+-0)$`, "u"), line);
      assert.equal(left, line === "FLUSHALL" ? ":1" : ":0", line);
      assert.equal(follower.machine.revision === revision + 2, size < BUDGET, line);
    }
  }
});

test("a write that names too many elements is refused with their number", (context) => {
  const cluster = open();
  const { follower } = cluster;
  const names = Array.from({ length: 30 }, (_, at) => `m${at}`);
  cluster.askAll(follower, [
    ["SADD", "a", ...names.slice(15)],
    ["SADD", "b", ...names.slice(0, 15)],
  ]);
  const submit = context.mock.method(follower.replica, "submit");
  for (const words of [
    ["RPUSH", "k", ...names],
    ["DEL", ...names],
    ["SUNIONSTORE", "k", "a", "b"],
  ]) {
    const refusal =
      /^-ERR the command needs 30 keys or elements, and the limit is 20;.*command-el/u;
    assert.match(String(cluster.ask(follower, words)), refusal);
  }
  assert.equal(submit.mock.callCount(), 0);
  assert.equal(cluster.ask(follower, ["MGET", ...names]).length, 1 + 30);
});

test("a pop from several keys takes as much as the budget allows", () => {
  const cluster = open();
  const { follower } = cluster;
  cluster.askAll(
    follower,
    times(50, (at) => `RPUSH k ${at}`),
  );
  const pop = (count: number) =>
    cluster.ask(follower, `BLMPOP 0 2 none k LEFT COUNT ${count}`.split(" "));
  assert.equal(pop(15)[2]?.length, 1 + 15);
  assert.match(String(pop(30)), /^-ERR .*command-elements/u);
  assert.equal(cluster.ask(follower, ["LLEN", "k"]), ":35");
});

test("a stored union is done although its source changes during each attempt", (context) => {
  const cluster = open();
  const { follower, leader } = cluster;
  const { replica } = follower;
  const submit = replica.submit.bind(replica);
  let attempts = 0;
  context.mock.method(replica, "submit", ((write, done) => {
    attempts += 1;
    cluster.send(leader, [["ZINCRBY", "scores", "1", "a"]]);
    follower.clock.after(50, () => submit(write, done));
  }) satisfies typeof submit);
  cluster.ask(leader, ["ZADD", "scores", "0", "a", "0", "b"]);
  assert.equal(cluster.ask(follower, ["ZUNIONSTORE", "copy", "1", "scores"]), ":2");
  assert.equal(attempts, 2);
  assert.equal(cluster.ask(leader, ["ZSCORE", "copy", "a"]), "$2");
});

test("SPOP draws more members than an ordinary entry allows, also in a script", () => {
  const cluster = new RedisCluster(1);
  const { follower } = cluster;
  cluster.ask(follower, ["SADD", "s", ...Array.from({ length: 2_500 }, (_, at) => `m${at}`)]);
  assert.equal(cluster.ask(follower, ["SPOP", "s", "1100"]).length, 1 + 1_100);
  assert.equal(
    cluster.ask(follower, ["EVAL", "return #redis.call('spop', 's', 1100)", "0"]),
    ":1100",
  );
});
