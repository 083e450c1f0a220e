/** A leader stays while a load fills its links, and is replaced if those links are slow. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { BusyCluster, VALUE_BYTES } from "./busy-cluster.ts";

const RAMP_MS = 5_000;
/** The time that the link needs for one write of each client. */
const QUEUE_MS = 1_800;

function writesPerSecond(mbitPerSecond: number): number {
  return (mbitPerSecond * 125_000) / VALUE_BYTES;
}

/** Starts clients that each wait for their answer, one after the other, at each node in turn. */
function rampUp(cluster: BusyCluster, clients: number, nodes: readonly GuardedNode[]): void {
  for (let client = 0; client < clients; client += 1) {
    const node = nodes[client % nodes.length] ?? assert.fail("no node");
    const next = (): void => cluster.put(node, undefined, next);
    next();
    cluster.run(RAMP_MS / clients);
  }
}

function thinCluster(mbitPerSecond: number): BusyCluster {
  const cluster = new BusyCluster();
  cluster.network.bandwidth.mbitPerSecond = mbitPerSecond;
  return cluster;
}

/** Returns how long the leader stays while the delay of its messages grows by 0.3 s a second. */
function msUntilReplaced(cluster: BusyCluster, meanwhile: () => void): number {
  const { leader, followers, network, scheduler } = cluster;
  const fromMs = scheduler.nowMs;
  for (const { id } of followers)
    network.lag(leader.id, id, () => 0.3 * (scheduler.nowMs - fromMs));
  const isReplaced = (): boolean => followers.some(({ replica }) => replica.raft.role === "leader");
  while (!isReplaced() && scheduler.nowMs < fromMs + 30_000) meanwhile();
  return scheduler.nowMs - fromMs;
}

const TARGETS = {
  "the leader": ({ leader }: BusyCluster) => [leader],
  "a follower": ({ follower }: BusyCluster) => [follower],
  "all nodes": ({ nodes }: BusyCluster) => nodes,
};

for (const mbit of [2, 8]) {
  for (const [name, nodesOf] of Object.entries(TARGETS)) {
    test(`A load at ${name} fills links of ${mbit} Mbit/s, and causes no election`, () => {
      const cluster = thinCluster(mbit);
      const { leader } = cluster;
      const { term } = leader.replica;
      rampUp(cluster, Math.round((writesPerSecond(mbit) * QUEUE_MS) / 1_000), nodesOf(cluster));
      const rate = cluster.rateFor(20);
      assert.deepEqual([leader.replica.raft.role, leader.replica.term], ["leader", term]);
      assert.deepEqual(Object.keys(cluster.outcomes), ["applied"]);
      // While answers wait behind forwarded writes, the small window leaves the links idle.
      const share = name === "a follower" ? 0.6 : 0.8;
      assert.ok(rate > share * writesPerSecond(mbit), `${rate} writes a second`);
    });
  }
}

test("A leader with slow links is replaced, although its clients keep many writes under way", () => {
  const cluster = thinCluster(8);
  rampUp(cluster, 50, [cluster.leader]);
  const tookMs = msUntilReplaced(cluster, () => cluster.run(100));
  assert.ok(tookMs < 15_000, `${tookMs} ms`);
});

test("Links that become thin under a load cause no election", () => {
  const cluster = thinCluster(50);
  const { leader } = cluster;
  const { term } = leader.replica;
  rampUp(cluster, Math.round((writesPerSecond(4) * QUEUE_MS) / 1_000), cluster.nodes);
  cluster.network.bandwidth.mbitPerSecond = 4;
  cluster.run(15_000);
  assert.deepEqual([leader.replica.raft.role, leader.replica.term], ["leader", term]);
  assert.deepEqual(Object.keys(cluster.outcomes), ["applied"]);
});

test("A leader with slow links is replaced, although writes keep coming at a fixed rate", () => {
  const cluster = new BusyCluster();
  const { leader } = cluster;
  const tookMs = msUntilReplaced(cluster, () => cluster.offer(30, 0.1, () => cluster.put(leader)));
  assert.ok(tookMs < 15_000, `${tookMs} ms`);
});

test("A leader uses its whole window again when its links have become fast", () => {
  const cluster = thinCluster(8);
  for (let sent = 0; sent < 100; sent += 1)
    cluster.offer(100, 0.01, () => cluster.put(cluster.leader));
  cluster.untilAnswered();
  cluster.network.bandwidth.mbitPerSecond = undefined;
  cluster.network.distanceMs = 75;
  cluster.run(2_000);
  for (let sent = 0; sent < 256; sent += 1) cluster.put(cluster.leader);
  assert.ok(cluster.untilAnswered() < 4 * 150);
  assert.deepEqual(cluster.outcomes, { applied: 356 });
});

// Three crossings of the link lie between two answers: a value, its entry, and the next value.
test("An idle leader stays while its follower's answers wait behind forwarded writes", () => {
  const crossingMs = 100;
  for (let idleMs = 0; idleMs < 120; idleMs += 10) {
    const cluster = thinCluster(VALUE_BYTES / 125 / crossingMs);
    const { leader, follower } = cluster;
    const { term } = leader.replica;
    cluster.run(1_000 + idleMs);
    cluster.offer(1_000 / crossingMs, 1, () => cluster.put(follower));
    cluster.untilAnswered();
    assert.deepEqual([leader.replica.raft.role, leader.replica.term], ["leader", term]);
    assert.deepEqual(Object.keys(cluster.outcomes), ["applied"]);
  }
});
