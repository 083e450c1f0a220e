/** Accepted work and the healing of a member get their share, however much input waits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BusyCluster } from "./busy-cluster.ts";

test("Applying gets about as much time as a flood of other input", () => {
  const cluster = new BusyCluster();
  const { leader } = cluster;
  cluster.limit(leader, 400);
  cluster.flood(leader, 40);
  cluster.saturate(200);
  const rate = cluster.rateFor(4);
  assert.ok(rate > 140 && rate < 260, `${rate} of 400 writes a second`);
});

test("A restarted follower catches up with a leader whose event loop is busy", () => {
  const cluster = new BusyCluster();
  const { leader, follower } = cluster;
  cluster.flood(leader, 20);
  cluster.saturate(16);
  follower.kill();
  cluster.run(4_000);
  follower.restart();
  const fromMs = cluster.scheduler.nowMs;
  cluster.untilLevel(follower);
  const tookMs = cluster.scheduler.nowMs - fromMs;
  assert.ok(tookMs < 3_000, `the log of 4 s took ${tookMs} ms`);
  assert.equal(cluster.snapshotsSent, 0);
});

test("A follower with a slow disk does not slow the writers", () => {
  const cluster = new BusyCluster();
  cluster.limit(cluster.leader, 200);
  cluster.saturate(16);
  const healthy = cluster.rateFor(1);
  cluster.follower.drive.slowFlushes = { flushMsMin: 500, flushMsMax: 500 };
  const rate = cluster.rateFor(5);
  assert.ok(cluster.follower.machine.revision < cluster.applied / 2);
  assert.ok(rate > 0.95 * healthy, `${rate} of ${healthy} writes a second`);
});
