/** Quotas that evict, as Redis clients of three replicas see them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { ratioOf, ratioOfLru, zipfTrace } from "../../../server/kv/testing/cache-trace.ts";
import { OVERLOAD_ADVICE } from "../../../server/replica/outcome.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import type { Parsed } from "../../real/support/redis/reply.ts";
import { RedisCluster } from "./redis-cluster.ts";

const SCRIPT = "redis.call('GET', KEYS[1]) return redis.call('SET', KEYS[1], 'v')";

function cacheOf(keysMax: number): RedisCluster {
  const cluster = new RedisCluster(1);
  cluster.setQuota("page:", { keysMax, evict: "allkeys" });
  cluster.until("all nodes evict", () =>
    cluster.nodes.every(({ machine }) => machine.reader.evicts),
  );
  return cluster;
}

function keysOf(cluster: RedisCluster): number {
  return cluster.leader.machine.reader.quotas[0]?.keys ?? 0;
}

const WRITES: Readonly<Record<string, (keys: readonly string[]) => readonly Words[]>> = {
  SET: (keys) => keys.map((key) => ["SET", key, "v"]),
  HSET: (keys) => keys.map((key) => ["HSET", key, "field", "v"]),
  MULTI: (keys) => [["MULTI"], ...keys.map((key) => ["SET", key, "v"]), ["EXEC"]],
  EVAL: (keys) => keys.map((key) => ["EVAL", SCRIPT, "1", key]),
};

for (const [name, commandsOf] of Object.entries(WRITES)) {
  test(`${name} into a full quota succeeds, and exceeds it by no more than is stated`, () => {
    const cluster = cacheOf(200);
    const keysPerRequest = 20;
    const replies: Parsed[] = [];
    let running = 0;
    let most = 0;
    for (const [client, node] of [...cluster.nodes, ...cluster.nodes].entries()) {
      let round = 0;
      let awaited = 0;
      const next = (): void => {
        round += 1;
        const keys = Array.from(
          { length: keysPerRequest },
          (_, at) => `page:${at}:${client}:${round}`,
        );
        const commands = commandsOf(keys);
        awaited = commands.length;
        connection.send(commands);
      };
      const connection = cluster.connect(node, (reply) => {
        replies.push(reply);
        most = Math.max(most, keysOf(cluster));
        awaited -= 1;
        if (awaited > 0) return;
        if (round < 10) next();
        else running -= 1;
      });
      running += 1;
      next();
    }
    cluster.until("all writes are answered", () => running === 0);
    assert.doesNotMatch(JSON.stringify(replies), /OOM|ERR|TRYAGAIN|EXECABORT/u);
    assert.ok(most > 200 && most <= 200 + 10 + 6 * keysPerRequest, `${most} keys`);
    cluster.until("the quota is kept", () => keysOf(cluster) === 200 && cluster.areEqual());
  });
}

test("writes that add more keys than a turn can evict wait, and other writes do not fail", () => {
  const cluster = cacheOf(3_000);
  const commands = Array.from({ length: 8 }, (_, round) => [
    "MSET",
    ...Array.from({ length: 2_900 }, (_, at) => [`page:${round}:${at}`, "v"]).flat(),
  ]);
  let most = 0;
  for (const command of commands) {
    const session = cluster.send(cluster.follower, [["SET", "session", "v"]]);
    assert.equal(cluster.ask(cluster.follower, command), "+OK");
    most = Math.max(most, keysOf(cluster));
    cluster.until("the session is written", () => session[0] === "+OK");
  }
  assert.ok(most <= 3_000 + 150 + 2_900, `${most} keys`);
});

test("while a cache waits for victims, writes and scripts outside it go on", (context) => {
  const cluster = cacheOf(20);
  const { leader, follower } = cluster;
  // A script that adds to any quota must run alone.
  cluster.setQuota("session", { keysMax: 10 });
  const search = context.mock.method(leader.machine.evictor, "next", () => undefined);
  for (const round of ["a", "b"]) {
    const keys = Array.from({ length: 15 }, (_, at) => [`page:${round}${at}`, "v"]);
    assert.equal(cluster.ask(follower, ["MSET", ...keys.flat()]), "+OK");
  }
  const waiting = [
    ["SET", "page:plain", "v"],
    ["EVAL", SCRIPT, "1", "page:script"],
    ["RPUSH", "page:large", ...Array.from({ length: 600 }, () => "v".repeat(4_000))],
  ].map((command) => cluster.send(leader, [command]));
  for (const key of ["session", "job", "page:a1"]) {
    const outside = [
      ["EVAL", SCRIPT, "1", key],
      ["SET", key, "v"],
    ];
    assert.deepEqual(cluster.askAll(follower, outside), ["+OK", "+OK"]);
  }
  assert.deepEqual([waiting.flat(), keysOf(cluster)], [[], 30]);
  search.mock.restore();
  cluster.until("the writes are answered", () => waiting.flat().length === waiting.length);
  assert.deepEqual(waiting.flat(), ["+OK", "+OK", ":600"]);
});

test("a write that must wait for victims again and again is refused in time", (context) => {
  const cluster = cacheOf(20);
  const { evictor } = cluster.leader.machine;
  // The cache catches up at each tick, and is behind again when the write has its turn.
  let isBehind = true;
  context.mock.getter(evictor, "isBehind", () => isBehind);
  context.mock.method(evictor, "noteReads", () => {
    isBehind = false;
  });
  context.mock.method(evictor, "mustWait", () => {
    isBehind = true;
    return true;
  });
  const reply = String(cluster.ask(cluster.leader, ["SET", "page:a", "v"]));
  assert.match(reply, /^-TRYAGAIN overloaded: .* evictions; .*; nothing was done$/u);
  assert.deepEqual(cluster.leader.replica.condition.overloads, { "evictions-slow": 1 });
  assert.equal(keysOf(cluster), 0);
});

test("the client of a follower learns why its write waited", (t) => {
  const cluster = cacheOf(20);
  t.mock.getter(cluster.leader.machine.evictor, "isBehind", () => true);
  t.mock.method(cluster.leader.machine.evictor, "mustWait", () => true);
  assert.equal(
    cluster.ask(cluster.follower, ["SET", "page:a", "v"]),
    `-TRYAGAIN overloaded: ${OVERLOAD_ADVICE["evictions-slow"]}; nothing was done`,
  );
});

test("reads at followers alone keep the hit ratio above exact LRU, also after a failover", (t) => {
  const cluster = cacheOf(200);
  const trace = zipfTrace(new SeededRandom(2), 2_000, 12_000);
  const ratio = (): number => {
    const hits: boolean[] = [];
    for (let at = 0; at < trace.length; at += 40) {
      const keys = trace.slice(at, at + 40);
      const node = cluster.followers[at % 80 === 0 ? 0 : 1] ?? cluster.follower;
      const found = cluster.askAll(
        node,
        keys.map((key) => ["EXISTS", key]),
      );
      const missed = keys.filter((_, place) => found[place] !== ":1");
      hits.push(...found.map((reply) => reply === ":1"));
      cluster.askAll(
        node,
        missed.map((key) => ["SET", key, "v"]),
      );
      cluster.until("the quota is kept", () => keysOf(cluster) <= 200);
    }
    return ratioOf(hits);
  };
  const first = ratio();
  cluster.replaceLeader();
  const second = ratio();
  const exact = ratioOfLru(trace, 200);
  t.diagnostic(`hit ratio ${first}, after a failover ${second}, exact LRU ${exact}`);
  assert.ok(Math.min(first, second) > exact);
});

test("an eviction is a keyspace event, invalidates a tracked key, and fails WATCH", async () => {
  const cluster = cacheOf(2);
  cluster.ask(cluster.leader, ["SET", "page:a", "v"], ["SET", "page:b", "v"]);
  const heard = (commands: readonly Words[]) => {
    const replies: Parsed[] = [];
    const connection = cluster.connect(cluster.follower, (reply) => replies.push(reply));
    connection.send(commands);
    cluster.until("the commands are answered", () => replies.length === commands.length);
    return { replies, connection };
  };
  const events = heard([["SUBSCRIBE", "__keyevent@0__:evicted"]]);
  const tracker = heard([
    ["HELLO", "3"],
    ["CLIENT", "TRACKING", "ON"],
    ["MGET", "page:a", "page:b"],
  ]);
  const watcher = heard([["WATCH", "page:a", "page:b"]]);
  cluster.setQuota("page:", { keysMax: 1, evict: "allkeys" });
  cluster.until("the tracker is told", () => tracker.replies.length === 4);
  cluster.run(10);
  // Messages of channels leave in a microtask.
  await Promise.resolve();
  assert.match(JSON.stringify(events.replies[1]), /evicted.*page:[ab]/u);
  assert.match(JSON.stringify(tracker.replies[3]), /invalidate.*page:[ab]/u);
  watcher.connection.send([["MULTI"], ["SET", "other", "v"], ["EXEC"]]);
  cluster.until("EXEC is answered", () => watcher.replies.length === 4);
  assert.equal(cluster.ask(cluster.leader, ["EXISTS", "other"]), ":0");
});
