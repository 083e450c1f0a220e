/** Tests a cluster that loses one leader after another, without other faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { calmCluster, cutOffLeader, loseLeader, nextLeader } from "./failover/calm-cluster.ts";

const HEARTBEAT_MS = 50;

test("cluster time goes on over leaders that come and go, also while nobody leads", () => {
  const cluster = calmCluster(1);
  const first = nextLeader(cluster);
  const startMs = cluster.scheduler.nowMs;
  const startTime = first.process?.replica.clusterTime ?? 0;
  for (let lost = 0; lost < 20; lost += 1) {
    cluster.scheduler.runFor(5_000);
    loseLeader(cluster);
  }
  const passedMs = cluster.scheduler.nowMs - startMs;
  const times = cluster.nodes.map(({ process }) => process?.replica.clusterTime ?? 0);
  for (const time of times) {
    const behindMs = passedMs - (time - startTime);
    // Each loss adds an error of up to one heartbeat interval, because the last heartbeat may
    // have been that long ago.
    assert.ok(Math.abs(behindMs) < 20 * HEARTBEAT_MS, `${behindMs} of ${passedMs} ms are missing`);
  }
  cluster.ledger.checkClusterTime(cluster.scheduler.nowMs, 1);
});

test("a node that was not scheduled for a while costs nobody the leadership", () => {
  const cluster = calmCluster(1);
  nextLeader(cluster);
  cluster.scheduler.runFor(1_000);
  const { terms } = cluster.ledger;
  for (let round = 0; round < 30; round += 1) {
    const leader = nextLeader(cluster);
    const follower = cluster.nodes.find((node) => node !== leader);
    leader.stall(240);
    cluster.scheduler.runFor(1_000 + 7 * round);
    follower?.stall(500);
    cluster.scheduler.runFor(1_000);
  }
  assert.equal(cluster.ledger.terms, terms);
});

test("a leader that is lost has a successor that writes within 0.7 s, nearly always", () => {
  const takenMs: number[] = [];
  for (let seed = 1; seed <= 4; seed += 1) {
    const cluster = calmCluster(seed);
    for (let lost = 0; lost < 50; lost += 1) {
      nextLeader(cluster);
      // The time of the crash within a heartbeat interval determines how much of the timeout has
      // passed.
      cluster.scheduler.runFor(300 + 7.3 * lost);
      const lostAtMs = cluster.scheduler.nowMs;
      loseLeader(cluster, () => takenMs.push(cluster.scheduler.nowMs - lostAtMs));
    }
  }
  assertSoon(takenMs);
});

test("leaders that fall silent soon after one another are replaced as soon as the first", () => {
  const takenMs: number[] = [];
  for (let seed = 1; seed <= 12; seed += 1) {
    const cluster = calmCluster(seed);
    for (let lost = 0; lost < 20; lost += 1) {
      nextLeader(cluster);
      cluster.scheduler.runFor(2_000 + 7.3 * lost);
      const lostAtMs = cluster.scheduler.nowMs;
      cutOffLeader(cluster, () => takenMs.push(cluster.scheduler.nowMs - lostAtMs));
    }
  }
  assertSoon(takenMs);
});

function assertSoon(takenMs: readonly number[]): void {
  const sorted = takenMs.toSorted((one, other) => one - other);
  const [middle = 0, late = 0, last = 0] = [0.5, 0.95, 1].map((part) =>
    sorted.at(Math.ceil(part * sorted.length) - 1),
  );
  const figures = [middle, late, last].map((ms) => ms.toFixed(0)).join(", ");
  // The middle shows whether followers count all of the silence, although they were idle.
  assert.ok(middle <= 300 && late <= 700 && last <= 1_300, `p50, p95, maximum in ms: ${figures}`);
}
