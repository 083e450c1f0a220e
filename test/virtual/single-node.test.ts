/** Tests that a single node, which rests long for want of heartbeats, still does its duties. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation } from "../../server/kv/index.ts";
import { Inbox } from "../../server/replica/inbox.ts";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

/** A heartbeat and a tick of the guarded cluster, and a few milliseconds for the flush. */
const LATE_MS_MAX = 45;

function restingNode(): GuardedCluster {
  const cluster = new GuardedCluster(1, 1);
  cluster.run(2_000);
  return cluster;
}

test("an idle single node wakes once per election timeout, and skips no background work", (t) => {
  const cluster = restingNode();
  const ticks = t.mock.method(Inbox.prototype, "tick");
  const tidyings = t.mock.method(cluster.leader.machine, "tidy");
  cluster.run(10_000);
  assert.ok(ticks.mock.callCount() <= 60, `${ticks.mock.callCount()} ticks`);
  assert.ok(tidyings.mock.callCount() >= 250, `${tidyings.mock.callCount()} tidyings`);
});

test("the cluster time of an idle single node keeps pace with its clock", () => {
  const cluster = restingNode();
  const { replica } = cluster.leader;
  const before = replica.clusterTime;
  cluster.run(60_000);
  assert.ok(Math.abs(replica.clusterTime - before - 60_000) <= 1);
});

test("a key of an idle single node expires on time, wherever its deadline falls in a rest", () => {
  const cluster = restingNode();
  const { replica, machine } = cluster.leader;
  for (let ttlMs = 20; ttlMs < 1_000; ttlMs += 37) {
    const put = encodeOperation(
      {
        kind: "put",
        key: "brief",
        value: "",
        type: "text",
        condition: { kind: "none" },
        expiry: { kind: "ttl", ttlMs },
        wantPrevious: false,
      },
      {},
    );
    const fromMs = cluster.scheduler.nowMs;
    const { revision } = machine;
    replica.submit({ command: put, forward: true }, () => {});
    cluster.until("the key has expired", () => machine.revision === revision + 2);
    const lateMs = cluster.scheduler.nowMs - fromMs - ttlMs;
    assert.ok(lateMs >= -1 && lateMs <= LATE_MS_MAX, `${lateMs} ms late after ${ttlMs} ms`);
    cluster.run(500);
  }
});

test("a member that is added to an idle single node gets heartbeats", (t) => {
  const cluster = restingNode();
  const observer = cluster.addObserver();
  cluster.run(2_000);
  const messages = t.mock.method(Inbox.prototype, "message");
  cluster.run(4_000);
  const heartbeats = messages.mock.calls.filter(
    ({ arguments: [message] }) =>
      message?.kind === "raft" && message.envelope.message.kind === "heartbeat",
  );
  assert.ok(heartbeats.length >= 99, `${heartbeats.length} heartbeats`);
  assert.equal(observer.replica.raft.leaderId, cluster.leader.id);
});
