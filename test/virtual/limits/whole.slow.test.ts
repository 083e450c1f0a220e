/** A command does all that it says, or nothing: one example for each way in which that can fail. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandLimits, encodeTransaction } from "../../../server/kv/index.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { RedisCluster } from "./redis-cluster.ts";

/** The budget is as low as these limits. */
function clusterWith(limits: Partial<CommandLimits>): RedisCluster {
  const cluster = new RedisCluster(1, undefined, limits);
  const { elementsMax = 1_000, answerBytesMax: bytesMax = 1_000_000 } = limits;
  cluster.setBudget({ elementsMax, bytesMax });
  return cluster;
}

function times(count: number, wordsOf: (at: number) => Words): readonly Words[] {
  return Array.from({ length: count }, (_, at) => wordsOf(at));
}

const MOVE_ALL =
  "for _, k in ipairs(ARGV) do redis.call('set', 'out/' .. k, redis.call('getdel', 'in/' .. k)) end";
const MOVE_BOTH: Readonly<Record<string, readonly Words[]>> = {
  script: [["EVAL", MOVE_ALL, "0", "a", "b"]],
  transaction: [
    ["MULTI"],
    ...["a", "b"].flatMap((key) => [
      ["SET", `out/${key}`, key],
      ["DEL", `in/${key}`],
    ]),
    ["EXEC"],
  ],
};

for (const [kind, commands] of Object.entries(MOVE_BOTH)) {
  test(`a ${kind} that meets a quota does nothing, even if the quota is only proposed`, () => {
    const cluster = new RedisCluster(1);
    const { leader } = cluster;
    cluster.ask(leader, ...commands, ["FLUSHALL"], ["MSET", "in/a", "a", "in/b", "b"]);
    cluster.setQuota("out/", { keysMax: 1 });
    assert.match(String(cluster.ask(leader, ...commands)), /^-OOM /u);
    assert.deepEqual(cluster.ask(leader, ["KEYS", "*"]), ["*", "$in/a", "$in/b"]);
  });

  test(`a ${kind} does nothing if a write before it takes its room in a quota`, () => {
    const cluster = new RedisCluster(1);
    const { leader } = cluster;
    cluster.setQuota("out/", { keysMax: 2 });
    cluster.ask(leader, ...commands, ["FLUSHALL"], ["MSET", "in/a", "a", "in/b", "b"]);
    cluster.send(leader, [["SET", "out/other", "x"]]);
    assert.match(String(cluster.ask(leader, ...commands)), /^-OOM /u);
    assert.equal(cluster.ask(leader, ["EXISTS", "in/a", "in/b"]), ":2");
  });
}

test("a script that catches the refusal of a quota goes on", () => {
  const cluster = new RedisCluster(1);
  cluster.setQuota("out/", { keysMax: 1 });
  const script =
    "redis.call('set', 'out/a', 1) local r = redis.pcall('set', 'out/b', 1) return r.err";
  assert.match(String(cluster.ask(cluster.follower, ["EVAL", script, "0"])), /^\$OOM /u);
  assert.deepEqual(cluster.ask(cluster.follower, ["KEYS", "*"]), ["*", "$out/a"]);
});

test("a refused transaction does not affect the other commands of its pipeline", () => {
  const cluster = clusterWith({ elementsMax: 6 });
  const drain = (key: string) => [["MULTI"], ["LPOP", key, "99"], ["DEL", key], ["EXEC"]];
  const replies = cluster.askAll(cluster.follower, [
    ["RPUSH", "long", ..."abcd"],
    ["RPUSH", "long", ..."efgh"],
    ["RPUSH", "short", "a"],
    ...drain("short"),
    ...drain("long"),
    ["INCR", "n"],
    ["LLEN", "long"],
  ]);
  assert.deepEqual(replies[6], ["*", ["*", "$a"], ":0"]);
  assert.match(String(replies[10]), /^-(?:EXECABORT|ERR) .*nothing was done/u);
  assert.deepEqual(replies.slice(11), [":1", ":8"]);
});

test("a pipeline of refused transactions is tried twice, and not once for each", (context) => {
  const cluster = new RedisCluster(1);
  const { leader } = cluster;
  cluster.setQuota("out/", { keysMax: 1 });
  const submit = context.mock.method(leader.replica, "submit");
  const replies = cluster.askAll(leader, Array(50).fill(MOVE_BOTH["transaction"]).flat());
  assert.equal(replies.filter((reply) => String(reply).startsWith("-OOM ")).length, 50);
  const lengths = submit.mock.calls.map((call) => call.arguments[0].command.length);
  assert.ok(lengths.reduce((sum, one) => sum + one) < 3 * Math.max(...lengths), `${lengths}`);
});

const BEYOND_A_LIMIT: readonly Words[] = [
  ["XREAD", "STREAMS", "", "0"],
  ["SET", "k".repeat(16_385), "v"],
  ["BITFIELD", "target", "SET", "u8", "40000000", "1"],
  ["PUBLISH", "c".repeat(1_025), "v"],
];

test("a command that only Redis would execute ends its transaction or script", () => {
  const cluster = new RedisCluster(1);
  const { follower } = cluster;
  cluster.askAll(follower, [["SET", "source", "v"]]);
  const script = "redis.call('del', 'source') return redis.call(unpack(ARGV))";
  for (const words of BEYOND_A_LIMIT) {
    for (const commands of [
      [["MULTI"], words, ["DEL", "source"], ["EXEC"]],
      [["EVAL", script, "0", ...words]],
    ]) {
      const title = commands.flat().join(" ").slice(0, 120);
      assert.match(String(cluster.ask(follower, ...commands)), /^-(?:ERR|EXECABORT) /u, title);
      assert.equal(cluster.ask(follower, ["EXISTS", "source"]), ":1", title);
    }
  }
});

test("a transaction with writes can read all keys between them", () => {
  const cluster = new RedisCluster(1);
  const commands = [["SET", "k", "v"], ["DBSIZE"], ["RANDOMKEY"], ["SCAN", "0"], ["DEL", "k"]];
  const reply = cluster.ask(cluster.follower, ["MULTI"], ...commands, ["EXEC"]);
  assert.deepEqual(reply, ["*", "+OK", ":1", "$k", ["*", "$0", ["*", "$k"]], ":1"]);
});

test("ZREMRANGEBYRANK in parts removes the ranks that it names", () => {
  const cluster = clusterWith({ elementsMax: 4 });
  const { follower } = cluster;
  const names = [..."abcdefghij"];
  for (const [first, last] of [
    [0, 4],
    [2, -2],
    [-7, -3],
    [-8, 6],
    [-99, 5],
  ] as const) {
    cluster.askAll(follower, [...times(10, (at) => ["ZADD", "z", String(at), names[at] ?? ""])]);
    const removed = names.slice(first, last + 1);
    const reply = cluster.ask(follower, ["ZREMRANGEBYRANK", "z", String(first), String(last)]);
    assert.equal(reply, `:${removed.length}`);
    const left = names.filter((name) => !removed.includes(name)).map((name) => `$${name}`);
    assert.deepEqual(cluster.ask(follower, ["ZRANGE", "z", "0", "-1"]), ["*", ...left]);
  }
});

test("LREM on a list that is too long to compare removes all equal items, or none", () => {
  const cluster = clusterWith({ elementsMax: 2, comparedMax: 12, answerBytesMax: 300 });
  const { follower } = cluster;
  for (const [key, others] of [
    ["mostly equal", 8],
    ["mostly other", 13],
  ] as const) {
    const items = [..."x".repeat(9), ..."o".repeat(others), "x"];
    cluster.askAll(
      follower,
      items.map((item) => ["RPUSH", key, item]),
    );
  }
  const [done, refused, ...lengths] = cluster.askAll(follower, [
    ["LREM", "mostly equal", "0", "x"],
    ["LREM", "mostly other", "0", "x"],
    ["RPUSH", "mostly equal", "x"],
    ["LLEN", "mostly other"],
  ]);
  assert.equal(done, ":10");
  assert.match(String(refused), /^-ERR .* more than 2 keys or elements; nothing was done\./u);
  assert.deepEqual(lengths, [":9", ":23"]);
});

const IN_PARTS: readonly (readonly [fill: (at: number) => Words, command: Words])[] = [
  [(at) => ["SET", `k${at}`, "v"], ["FLUSHALL"]],
  [() => ["RPUSH", "k", "x"], ["LREM", "k", "0", "x"]],
  [(at) => ["ZADD", "k", "1", `m${at}`], ["ZREMRANGEBYSCORE", "k", "0", "2"]],
  [() => ["XADD", "k", "*", "f", "v"], ["XTRIM", "k", "MAXLEN", "1"]],
];

for (const [fill, command] of IN_PARTS) {
  test(`${command[0]} that is interrupted between its parts says so`, (context) => {
    const cluster = clusterWith({ elementsMax: 4, keysMax: 4 });
    const { leader } = cluster;
    cluster.askAll(leader, times(20, fill));
    const { revision } = leader.machine;
    const { replica } = leader;
    const submit = replica.submit.bind(replica);
    context.mock.method(replica, "submit", ((write, done) => {
      if (leader.machine.revision === revision) submit(write, done);
      else done({ kind: "not-applied", reason: "disk-full", leader: undefined });
    }) satisfies typeof submit);
    const partly =
      /^-INCOMPLETE the command is only partly done: it removed [24], and then: MISCONF/u;
    const reply = String(cluster.ask(leader, command));
    assert.match(reply, partly);
    assert.doesNotMatch(reply, /nothing/u);
  });
}

for (const read of ["'keys', '*'", "'scan', 0", "'dbsize'", "'randomkey'", "'get', 'k'"]) {
  test(`a leader that is cut off does not answer a script with ${read}`, () => {
    const cluster = new RedisCluster(1);
    const { leader } = cluster;
    const script = ["EVAL", `return redis.call(${read})`, "0"];
    assert.doesNotMatch(String(cluster.ask(leader, script)), /^-/u);
    cluster.switchLinks(leader, "cut");
    assert.match(
      String(cluster.ask(leader, script)),
      /^-(?:LOADING|CLUSTERDOWN|UNCERTAIN outcome unknown)/u,
    );
  });
}

test("new groups that meet their limit half-way are refused together", () => {
  const cluster = new RedisCluster(1);
  const { clock, replica } = cluster.follower;
  const outcomes: string[] = [];
  // All are sent at once, so only the leader can know the state that each will meet.
  for (const [prefix, count] of Object.entries({ a: 997, b: 2, c: 2 })) {
    const whenMet = Array.from({ length: count }, (_, at) => {
      const place = { group: `${prefix}${at}`, after: undefined, read: undefined };
      const change = { does: "create-group", ...place, makesStream: true } as const;
      return { kind: "change-stream", key: "s", change } as const;
    });
    const command = encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
    clock.deliver(() =>
      replica.submit({ command, forward: true }, ({ kind }) => outcomes.push(kind)),
    );
  }
  cluster.until("all transactions are answered", () => outcomes.length === 3);
  assert.deepEqual(outcomes, ["applied", "applied", "not-applied"]);
  assert.equal(cluster.leader.machine.reader.withCollections.view().stream("s")?.groups, 999);
});
