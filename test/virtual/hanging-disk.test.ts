/** A node tells the verdict when its flushes or its commits stand still, and at no other time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

const LONG_MS = 20_000;

function hang(cluster: GuardedCluster, nodes: readonly GuardedNode[], durationMs = LONG_MS): void {
  for (const { drive } of nodes) drive.hungUntilMs = cluster.scheduler.nowMs + durationMs;
}

function hanging({ nodes }: GuardedCluster): readonly GuardedNode[] {
  return nodes.filter(({ replica }) => replica.condition.standstill.flushMs !== undefined);
}

function cannotCommit({ replica }: GuardedNode): boolean {
  return replica.condition.standstill.commitMs !== undefined;
}

function isCalm(cluster: GuardedCluster): boolean {
  return hanging(cluster).length === 0 && !cluster.nodes.some(cannotCommit);
}

/** Fails if any node reports a standstill at any tick while `act` lets time pass. */
function assertStaysCalm(cluster: GuardedCluster, act: () => void): void {
  let wasCalm = true;
  cluster.leader.clock.every(10, () => {
    wasCalm &&= isCalm(cluster);
  });
  act();
  assert.ok(wasCalm);
}

const SCENES: Readonly<Record<string, (cluster: GuardedCluster) => readonly GuardedNode[]>> = {
  "one follower": ({ followers }) => followers.slice(0, 1),
  "both followers": ({ followers }) => followers,
  "the leader": ({ leader }) => [leader],
  "all nodes": ({ nodes }) => nodes,
};

for (const [name, choose] of Object.entries(SCENES)) {
  test(`Hanging disks at ${name} are reported there, until their flushes return`, () => {
    const cluster = new GuardedCluster(1);
    const hung = choose(cluster);
    hang(cluster, hung);
    cluster.write(1);
    cluster.run(6_000);
    assert.deepEqual(
      hanging(cluster).map(({ id }) => id),
      hung.map(({ id }) => id),
    );
    const leaders = cluster.nodes.filter(({ replica }) => replica.raft.role === "leader");
    assert.equal(leaders.every(cannotCommit), hung.length > 1);
    cluster.until("the disks work again", () => isCalm(cluster));
  });
}

test("A cluster of one reports its hanging disk", () => {
  const cluster = new GuardedCluster(1, 1);
  hang(cluster, cluster.nodes);
  cluster.write(1);
  cluster.run(6_000);
  assert.deepEqual([hanging(cluster).length, cannotCommit(cluster.leader)], [1, true]);
});

test("A node that cannot save its vote reports its disk, although no entry waits", () => {
  const cluster = new GuardedCluster(1);
  const { leader, followers } = cluster;
  cluster.run(1_000);
  hang(cluster, followers);
  leader.kill();
  cluster.until("a candidate reports its disk", () => hanging(cluster).length > 0);
});

test("A file server that does not confirm the lock counts as a hanging disk", () => {
  const cluster = new GuardedCluster(1);
  const [node = assert.fail()] = cluster.followers;
  cluster.run(1_000);
  node.lockChecks = [];
  cluster.until("the node reports its disk", () => hanging(cluster).includes(node));
});

test("An idle cluster and one flush of four seconds are no standstill", () => {
  const cluster = new GuardedCluster(1);
  assertStaysCalm(cluster, () => {
    cluster.run(LONG_MS);
    hang(cluster, cluster.followers, 4_000);
    cluster.write(1);
    cluster.run(LONG_MS);
  });
});

test("Disks that always have work, and take a second for each flush, are no standstill", () => {
  const cluster = new GuardedCluster(1);
  for (const { drive } of cluster.followers) {
    drive.slowFlushes = { flushMsMin: 1_000, flushMsMax: 1_000 };
  }
  assertStaysCalm(cluster, () => cluster.write(20));
});

test("A follower that takes long to install a snapshot reports no hanging disk", () => {
  const cluster = new GuardedCluster(1);
  const [node = assert.fail()] = cluster.followers;
  node.kill();
  cluster.run(LONG_MS);
  cluster.write(300);
  node.restart();
  const install = node.storage.installSnapshot.bind(node.storage);
  let isInstalling = false;
  node.storage.installSnapshot = (...given) => {
    isInstalling = true;
    node.clock.after(10_000, () => install(...given));
  };
  assertStaysCalm(cluster, () => cluster.until("the node has caught up", () => cluster.areEqual()));
  assert.ok(isInstalling);
});

test("A rolling restart with its elections is no standstill", () => {
  const cluster = new GuardedCluster(1);
  for (const node of cluster.nodes) {
    node.kill();
    cluster.run(LONG_MS);
    cluster.write(3);
    node.restart();
    cluster.until("the node is ready", () => {
      assert.ok(isCalm(cluster));
      return node.replica.isReady;
    });
  }
});
