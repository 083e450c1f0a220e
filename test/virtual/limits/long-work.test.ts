/** Long work on three replicas in virtual time, where each piece of it takes four seconds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeLease, encodeRun, type KvResult, LEVEL_6 } from "../../../server/kv/index.ts";
import type { WriteOutcome } from "../../../server/replica/outcome.ts";
import { GuardedCluster, type GuardedNode } from "../divergence/guarded-cluster.ts";
import { RedisCluster } from "./redis-cluster.ts";

const WORK_MS = 4_000;
const MANY = 3_500;
const PUSH_MANY = ["RPUSH", "list", ...Array<string>(MANY).fill("x")];
const LONG_SCRIPT = ["EVAL", "for i = 1, 1500 do redis.call('INCR', 'n') end return 1", "0"];

function open(seed = 1): RedisCluster {
  const cluster = new RedisCluster(seed, LEVEL_6);
  cluster.longWorkMs = WORK_MS;
  return cluster;
}

function termsOf({ nodes }: RedisCluster): readonly number[] {
  return nodes.map(({ replica }) => replica.term);
}

function submit(node: GuardedNode, command: Uint8Array): readonly WriteOutcome[] {
  const outcomes: WriteOutcome[] = [];
  node.clock.deliver(() => node.replica.submit(command, true, (one) => outcomes.push(one)));
  return outcomes;
}

function resultOf(cluster: GuardedCluster, node: GuardedNode, command: Uint8Array): KvResult {
  const outcomes = submit(node, command);
  cluster.until("the command is answered", () => outcomes.length > 0);
  const [outcome] = outcomes;
  assert(outcome?.kind === "applied", JSON.stringify(outcome));
  return outcome.result;
}

/** Pushes five megabytes, which are more than one entry holds. */
function largeCommand(): Uint8Array {
  return pushOf(Array<string>(5).fill("v".repeat(1_000_000)));
}

function pushOf(values: readonly string[]): Uint8Array {
  const operation = {
    kind: "push",
    key: "large",
    end: "last",
    values,
    onlyExisting: false,
  } as const;
  return encodeRun([{ kind: "operation", operation }], {});
}

function lengthAt({ machine }: GuardedNode, key: string): number {
  return machine.reader.withCollections.get(key)?.collection?.length ?? 0;
}

/** Starts a long script, and runs until the leader is in the middle of it. */
function holdLeader(cluster: RedisCluster): GuardedNode {
  const { leader } = cluster;
  cluster.send(leader, [LONG_SCRIPT]);
  cluster.run(1_000);
  assert.ok(leader.clock.isStalled);
  return leader;
}

function msUntilReplaced(cluster: GuardedCluster, former: GuardedNode): number {
  const fromMs = cluster.scheduler.nowMs;
  cluster.until("another node leads", () =>
    cluster.nodes.some((node) => node !== former && node.replica.raft.role === "leader"),
  );
  return cluster.scheduler.nowMs - fromMs;
}

test("ten long scripts and ten long commands through a follower cost no election", () => {
  const cluster = open();
  const terms = termsOf(cluster);
  for (let times = 1; times <= 10; times += 1) {
    assert.equal(cluster.ask(cluster.follower, LONG_SCRIPT), ":1");
    assert.equal(cluster.ask(cluster.follower, PUSH_MANY), `:${times * MANY}`);
  }
  assert.equal(cluster.ask(cluster.follower, ["GET", "n"]), "$15000");
  cluster.until("all states are equal", () => cluster.areEqual());
  assert.deepEqual(termsOf(cluster), terms);
});

for (const [what, long, longMs] of [
  ["command", PUSH_MANY, WORK_MS],
  ["script", LONG_SCRIPT, 2 * WORK_MS],
] as const) {
  test(`other clients wait for one long ${what}, and not for the queue of them`, () => {
    const cluster = open();
    const replies = Array.from({ length: 5 }, () => cluster.send(cluster.follower, [long]));
    for (const words of [
      ["SET", "k", "v"],
      ["GET", "k"],
      ["EVAL", "return redis.call('INCR', 'm')", "0"],
    ]) {
      cluster.run(500);
      const fromMs = cluster.scheduler.nowMs;
      assert.doesNotMatch(`${cluster.ask(cluster.follower, words)}`, /^-/);
      const waitedMs = cluster.scheduler.nowMs - fromMs;
      assert.ok(waitedMs < longMs + 500, `${words[0]} has waited for ${waitedMs} ms`);
    }
    cluster.until("all are answered", () => replies.every(({ length }) => length === 1));
    for (const [reply] of replies) assert.match(`${reply}`, /^:/);
  });
}

test("a lease does not end because its renewal waits behind long work", () => {
  const cluster = open();
  resultOf(cluster, cluster.follower, encodeLease({ kind: "grant", lease: 7, ttlMs: 1_000 }));
  for (const long of [LONG_SCRIPT, PUSH_MANY, LONG_SCRIPT]) {
    const replies = cluster.send(cluster.leader, [long]);
    cluster.run(600);
    const renewed = resultOf(cluster, cluster.follower, encodeLease({ kind: "renew", lease: 7 }));
    assert.equal(renewed.kind, "lease");
    cluster.until("the long work has ended", () => replies.length > 0);
  }
  cluster.run(WORK_MS + 2_000);
  assert.equal(cluster.leader.machine.leaseCount, 0);
});

/** Returns a cluster whose last followers need nearly twice as long as the other nodes. */
function withSlowFollowers(nodes: number, slow: number, workMs = WORK_MS): GuardedCluster {
  const cluster = new GuardedCluster(1, nodes);
  cluster.longWorkMs = workMs;
  cluster.until("all nodes have level 6", () =>
    cluster.nodes.every(({ machine }) => machine.featureLevel === LEVEL_6),
  );
  for (const { machine, clock } of cluster.followers.slice(-slow)) {
    machine.onLongWork = () => clock.work(1.8 * workMs);
  }
  return cluster;
}

function beginLongEntry(cluster: GuardedCluster): void {
  submit(cluster.leader, pushOf(Array<string>(MANY).fill("x")));
  cluster.run(300);
  assert.ok(cluster.leader.clock.isStalled);
}

test("a follower that acknowledges after the majority applies a long entry with the others", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, late = assert.fail()] = cluster.followers;
  cluster.network.conduct = (message) =>
    message.kind === "raft" && message.envelope.from === late.id
      ? { isLost: false, delayMs: 10 }
      : undefined;
  beginLongEntry(cluster);
  assert.ok(late.clock.isStalled);
});

test("a lease does not end because its renewal waits at a slower follower", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, slow = assert.fail()] = cluster.followers;
  resultOf(cluster, slow, encodeLease({ kind: "grant", lease: 7, ttlMs: 1_000 }));
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, slow, encodeLease({ kind: "renew", lease: 7 })).kind, "lease");
});

test("a client of a slower follower waits for one long command, and not for the next", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, slow = assert.fail()] = cluster.followers;
  // The leader gets the follower's announcement only after its own work.
  cluster.network.conduct = (message) =>
    message.kind === "busy" && message.from === slow.id
      ? { isLost: false, delayMs: 20 }
      : undefined;
  submit(cluster.leader, pushOf(Array<string>(MANY).fill("x")));
  beginLongEntry(cluster);
  const fromMs = cluster.scheduler.nowMs;
  resultOf(cluster, slow, pushOf(["x"]));
  assert.ok(cluster.scheduler.nowMs - fromMs < 1.8 * WORK_MS);
});

test("a write waits for a slower follower that is needed because the other one is down", () => {
  const cluster = withSlowFollowers(3, 1);
  const { leader, followers } = cluster;
  followers[0]?.kill();
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, leader, pushOf(["x"])).kind, "run");
});

test("a write through a fast follower waits for a majority of slower ones", () => {
  const cluster = withSlowFollowers(5, 3);
  const [fast = assert.fail()] = cluster.followers;
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, fast, pushOf(["x"])).kind, "run");
});

for (const [speed, fastMs] of [
  ["as fast as", 2 * WORK_MS],
  ["faster than", WORK_MS / 4],
] as const) {
  test(`a long command through a follower ${speed} the leader waits for a slower follower`, () => {
    const cluster = withSlowFollowers(3, 1, 2 * WORK_MS);
    const [fast = assert.fail()] = cluster.followers;
    fast.machine.onLongWork = () => fast.clock.work(fastMs);
    const many = pushOf(Array<string>(MANY).fill("x"));
    resultOf(cluster, fast, many);
    const outcomes = submit(fast, many);
    // Small writes are committed meanwhile, so nothing shows that the other follower still works.
    while (outcomes.length === 0) {
      submit(cluster.leader, pushOf(["x"]));
      cluster.run(100);
    }
    assert.equal(outcomes[0]?.kind, "applied");
  });
}

test("a snapshot follows long work, so that a start does not repeat it", () => {
  const cluster = open();
  const { storage } = cluster.follower;
  cluster.ask(cluster.leader, PUSH_MANY);
  const { commitIndex } = cluster.leader.replica.raft;
  cluster.until("a snapshot has it", () => (storage.snapshot?.metadata.index ?? 0) >= commitIndex);
});

test("a leader that is killed in long work is replaced as fast as any other", () => {
  const cluster = open();
  const leader = holdLeader(cluster);
  leader.kill();
  assert.ok(msUntilReplaced(cluster, leader) < 1_000);
});

test("a leader that hangs in long work is replaced when its announcement ends", () => {
  const cluster = open();
  cluster.longWorkMs = 100_000;
  const tookMs = msUntilReplaced(cluster, holdLeader(cluster));
  assert.ok(tookMs > 10_000 && tookMs < 16_000, `${tookMs}`);
});

test("a leader that hangs after its long work is replaced as fast as any other", () => {
  const cluster = open();
  const { leader } = cluster;
  assert.equal(cluster.ask(leader, LONG_SCRIPT), ":1");
  cluster.run(WORK_MS + 1_000);
  leader.clock.stall(cluster.scheduler.nowMs + 100_000);
  assert.ok(msUntilReplaced(cluster, leader) < 1_500);
});

test("peers wait for a node until its engine has saved the changes of its long work", () => {
  const never = (): void => {};
  const calls = { resume: never, discard: never, keep: never, hurry: never, close: never };
  const keeper = { found: undefined, unkeptBytes: 0, ...calls };
  const cluster = new GuardedCluster(1, 3, LEVEL_6, keeper);
  cluster.until("all nodes have level 6", () =>
    cluster.nodes.every(({ machine }) => machine.featureLevel === LEVEL_6),
  );
  const { leader } = cluster;
  const { term } = leader.replica;
  keeper.unkeptBytes = 100_000_000;
  resultOf(cluster, leader, pushOf(Array<string>(MANY).fill("x")));
  cluster.run(3_000);
  leader.clock.stall(cluster.scheduler.nowMs + 2_000);
  cluster.run(3_000);
  assert.equal(leader.replica.term, term);
  keeper.unkeptBytes = 0;
  cluster.run(1_000);
  leader.clock.stall(cluster.scheduler.nowMs + 100_000);
  assert.ok(msUntilReplaced(cluster, leader) < 1_500);
});

test("a large command is staged in parts, between which small writes are done", () => {
  const cluster = open();
  const { follower, leader } = cluster;
  const { revision } = leader.machine;
  const outcomes = submit(follower, largeCommand());
  cluster.until("a part is staged", () => leader.machine.recordBytes > 1_000_000);
  assert.equal(cluster.ask(leader, ["SET", "k", "v"]), "+OK");
  assert.equal(lengthAt(leader, "large"), 0);
  cluster.until("the command is answered", () => outcomes.length > 0 && cluster.areEqual());
  assert.equal(outcomes[0]?.kind, "applied");
  assert.deepEqual([lengthAt(follower, "large"), follower.machine.revision], [5, revision + 2]);
});

test("a large command is executed once at most, wherever its leader dies", () => {
  const seen = new Set<string>();
  for (const entries of [0, 2, 5]) {
    const cluster = open(entries + 1);
    cluster.longWorkMs = 0;
    const { follower, leader } = cluster;
    cluster.run(1_000);
    const { lastIndex } = follower.replica.raft;
    const outcomes = submit(follower, largeCommand());
    cluster.until("parts arrive", () => follower.replica.raft.lastIndex >= lastIndex + entries);
    leader.kill();
    cluster.until("the command is answered", () => outcomes.length > 0);
    cluster.run(1_000);
    const [length, kind = ""] = [lengthAt(follower, "large"), outcomes[0]?.kind];
    assert.ok(length === 5 ? kind !== "not-applied" : length === 0 && kind !== "applied");
    assert.ok(follower.machine.recordBytes < length * 1_000_000 + 10_000, "no part is left");
    seen.add(`${kind} ${length}`);
  }
  assert.deepEqual([...seen], ["applied 5", "unknown 5"]);
});

test("the first script costs no election, although Lua is slow to load", () => {
  const cluster = open();
  cluster.luaLoadMs = WORK_MS;
  const terms = termsOf(cluster);
  assert.equal(
    cluster.ask(cluster.follower, ["EVAL", "return redis.call('INCR', 'n')", "0"]),
    ":1",
  );
  assert.deepEqual(termsOf(cluster), terms);
});
