/** Keys, leases and locks during long work, on three replicas in virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { encodeCoordination, encodeLease } from "../../../server/kv/index.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { LONG_SCRIPT, PUSH_MANY, resultOf, submit } from "./long-work.ts";
import { RedisCluster } from "./redis-cluster.ts";

const WORK_MS = 1_000;
/** A script runs on the leader, and then its entry is applied. */
const SCRIPT_MS = 2 * WORK_MS;
const TTL_MS = 3_000;
/** The rest between two long commands, and a few ticks. */
const SLACK_MS = 200;
/** Two heartbeat intervals, within which a node finds that it is held. */
const IN_TIME_MS = 60;
const READ_ONLY_SCRIPT = ["EVAL", "for i = 1, 3500 do redis.call('GET', 'n') end return 1", "0"];
const SEEDS = sized(1, 2);

function open(seed = 1): RedisCluster {
  const cluster = new RedisCluster(seed);
  cluster.longWorkMs = WORK_MS;
  return cluster;
}

/** Sends the command again whenever it is answered. */
function repeat(cluster: RedisCluster, words: readonly string[]): void {
  let replies = cluster.send(cluster.follower, [words]);
  const look = (): void => {
    if (replies.length > 0) replies = cluster.send(cluster.follower, [words]);
    cluster.scheduler.after(1, look);
  };
  look();
}

function grant(cluster: RedisCluster, node: GuardedNode, lease: number, ttlMs: number): void {
  assert.equal(resultOf(cluster, node, encodeLease({ kind: "grant", lease, ttlMs })).kind, "lease");
}

function acquire(name: string, ttlMs: number): Uint8Array {
  return encodeCoordination({ kind: "lock-acquire", name, owner: "a", ttlMs, waitMs: 0 }, {});
}

/** Returns by how much the cluster time is behind the virtual time, at the end of some work. */
function lagMs(cluster: RedisCluster): number {
  cluster.until("the leader is free", () => !cluster.leader.clock.isStalled);
  return cluster.scheduler.nowMs - cluster.leader.replica.clusterTime;
}

for (const [load, words, commandMs] of [
  ["scripts", READ_ONLY_SCRIPT, SCRIPT_MS],
  ["commands", PUSH_MANY, WORK_MS],
] as const) {
  test(`a key, a lease and a lock end one of many long ${load} late`, () => {
    const cluster = open();
    const { follower, scheduler } = cluster;
    const { reader } = cluster.leader.machine;
    const sentMs = scheduler.nowMs;
    cluster.ask(follower, ["SET", "k", "v", "PX", `${TTL_MS}`]);
    grant(cluster, follower, 7, TTL_MS);
    resultOf(cluster, follower, acquire("door", TTL_MS));
    repeat(cluster, words);
    const found = (): readonly unknown[] => [reader.get("k"), reader.lease(7), reader.lock("door")];
    cluster.until("one has ended", () => found().includes(undefined));
    assert.ok(scheduler.nowMs - sentMs >= TTL_MS);
    cluster.until("all have ended", () => found().every((one) => one === undefined));
    const lateMs = scheduler.nowMs - sentMs - TTL_MS;
    assert.ok(lateMs < commandMs + SLACK_MS, `${lateMs} ms late`);
  });
}

test("cluster time does not fall behind during long work", () => {
  const cluster = open();
  const beforeMs = lagMs(cluster);
  grant(cluster, cluster.follower, 7, 100_000);
  repeat(cluster, PUSH_MANY);
  repeat(cluster, LONG_SCRIPT);
  cluster.run(10 * WORK_MS);
  assert.ok(lagMs(cluster) - beforeMs < 5);
});

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`a renewal that arrives in time saves its lease or lock (seed ${seed})`, () => {
    const cluster = open(seed);
    const random = new SeededRandom(seed);
    const { nodes, scheduler } = cluster;
    for (const { machine, clock } of nodes) {
      machine.onLongWork = () => clock.workLong(WORK_MS + random.below(WORK_MS));
    }
    for (let round = 1; round <= 12; round += 1) {
      const node = nodes[random.below(nodes.length)] ?? assert.fail();
      const ttlMs = 300 + random.below(WORK_MS);
      const sentMs = scheduler.nowMs;
      grant(cluster, node, round, ttlMs);
      const lock = resultOf(cluster, node, acquire(`${round}`, ttlMs));
      assert(lock.kind === "lock");
      const work = random.below(3);
      if (work === 2) node.clock.deliver(() => node.clock.workLong(2 * WORK_MS));
      else cluster.send(cluster.leader, [work === 0 ? PUSH_MANY : READ_ONLY_SCRIPT]);
      cluster.run(random.below(Math.floor(sentMs + ttlMs - IN_TIME_MS - scheduler.nowMs)));
      const renewal = { kind: "lock-renew", name: `${round}`, token: lock.token, ttlMs } as const;
      const outcomes = [
        submit(node, encodeLease({ kind: "renew", lease: round })),
        submit(node, encodeCoordination(renewal, {})),
      ];
      cluster.until("both are answered", () => outcomes.every(({ length }) => length > 0));
      const results = outcomes.flat().map((one) => one.kind === "applied" && one.result.kind);
      assert.deepEqual(results, ["lease", "lock"], `round ${round}, work ${work}`);
      cluster.run(4 * WORK_MS);
    }
    assert.equal(cluster.leader.machine.leaseCount, 0);
  });
}

test("leases that end during every long command delay no other expiry", () => {
  const cluster = open();
  const beforeMs = lagMs(cluster);
  for (let lease = 1; lease <= 30; lease += 1) grant(cluster, cluster.leader, lease, 300 * lease);
  repeat(cluster, READ_ONLY_SCRIPT);
  cluster.run(300 * 30 + SCRIPT_MS + SLACK_MS);
  assert.equal(cluster.leader.machine.leaseCount, 0);
  assert.ok(lagMs(cluster) - beforeMs < 5);
});

test("a follower that is busy again and again does not keep a lease alive", () => {
  const cluster = open();
  const { follower, leader, scheduler } = cluster;
  const work = (): void => {
    follower.clock.workLong(WORK_MS);
    follower.clock.after(20, work);
  };
  grant(cluster, leader, 7, TTL_MS);
  const grantedMs = scheduler.nowMs;
  follower.clock.deliver(work);
  cluster.until("the lease has ended", () => leader.machine.leaseCount === 0);
  assert.ok(scheduler.nowMs - grantedMs < TTL_MS + 2 * WORK_MS + SLACK_MS);
});

test("a renewal that waits at a busy follower saves its lease across a change of the leader", () => {
  const cluster = open();
  const { follower, leader } = cluster;
  grant(cluster, follower, 7, 500);
  follower.clock.deliver(() => follower.clock.workLong(2 * WORK_MS));
  const outcomes = submit(follower, encodeLease({ kind: "renew", lease: 7 }));
  cluster.run(WORK_MS);
  leader.kill();
  cluster.until("the renewal is answered", () => outcomes.length > 0);
  assert.deepEqual(
    outcomes.map((one) => one.kind === "applied" && one.result.kind),
    ["lease"],
  );
});

test("no key expires in the middle of a long script, so the script runs once", () => {
  const cluster = open();
  const script = "for i = 1, 1500 do redis.call('INCR', 'k') end return redis.call('GET', 'k')";
  cluster.ask(cluster.follower, ["SET", "k", "5", "PX", `${WORK_MS / 2}`]);
  assert.equal(cluster.ask(cluster.follower, ["EVAL", script, "0"]), "$1505");
  assert.equal(cluster.ask(cluster.follower, ["EXISTS", "k"]), ":0");
});
