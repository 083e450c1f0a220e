/** An overload slows clients down, refuses only late writes, and ends with its cause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Inflow } from "../../../server/api/etcd/inflow.ts";
import { InputTurns } from "../../../server/api/etcd/input-turns.ts";
import { encodeLease } from "../../../server/kv/index.ts";
import type { WriteCaller } from "../../../server/replica/outcome.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { BusyCluster, TIMEOUT_MS } from "./busy-cluster.ts";

const CAPACITY = 200;

function limitedCluster(): BusyCluster {
  const cluster = new BusyCluster();
  for (const node of cluster.nodes) cluster.limit(node, CAPACITY);
  return cluster;
}

function connectTo({ replica, clock }: GuardedNode): Inflow {
  const socket = { pause: () => {}, resume: () => {}, bufferedBytes: () => 0, ping: () => {} };
  return new Inflow(socket, { gateway: replica, clock, turns: new InputTurns(clock) });
}

function callAt(node: GuardedNode, timeoutMs: number, connection = connectTo(node)): WriteCaller {
  const untilMs = node.clock.now() + timeoutMs;
  const leftMs = (): number => untilMs - node.clock.now();
  return { connection, timeoutMs, leftMs, isCancelled: () => false };
}

/** Returns how long the command takes while `meanwhile` is repeated. */
function timeOf({ replica, clock }: GuardedNode, command: Uint8Array, meanwhile: () => void) {
  const fromMs = clock.now();
  let tookMs: number | undefined;
  replica.submit({ command, forward: true }, (outcome) => {
    assert.equal(outcome.kind === "applied" && outcome.result.kind, "lease");
    tookMs = clock.now() - fromMs;
  });
  while (tookMs === undefined) meanwhile();
  return tookMs;
}

for (const role of ["leader", "follower"] as const) {
  test(`Twice the capacity at the ${role} keeps the capacity, and delays no renewal`, () => {
    const cluster = limitedCluster();
    const node = cluster[role];
    const overload = (seconds = 0.1) =>
      cluster.offer(2 * CAPACITY, seconds, () => cluster.put(node));
    timeOf(node, encodeLease({ kind: "grant", lease: 7, ttlMs: 60_000 }), overload);
    overload(10);
    const rate = overload(2);
    assert.ok(rate > 0.9 * CAPACITY, `${rate} writes a second`);
    const renewalMs = timeOf(node, encodeLease({ kind: "renew", lease: 7 }), overload);
    assert.ok(renewalMs < 1_000, `a renewal took ${renewalMs} ms`);
    assert.ok(node.replica.condition.saturatedMs > 10_000);
    assert.ok(cluster.untilAnswered() < TIMEOUT_MS);
    assert.deepEqual(Object.keys(cluster.outcomes), ["applied", "saturated"]);
    assert.equal(node.replica.condition.overloads.saturated, cluster.outcomes["saturated"]);
    cluster.run(1_000);
    assert.equal(node.machine.revision, 3 + cluster.applied, "no refused write is applied");
  });

  test(`A call that is cancelled while it waits at the ${role} is not logged`, () => {
    const cluster = limitedCluster();
    const node = cluster[role];
    for (let sent = 0; sent < 400; sent += 1) cluster.put(node);
    cluster.putAll(10, node, callAt(node, 100));
    let isCancelled = false;
    cluster.run(1_000);
    cluster.put(node, { ...callAt(node, 1_000), isCancelled: () => isCancelled });
    isCancelled = true;
    cluster.run(1_000);
    assert.deepEqual([cluster.applied, node.machine.revision], [400, 403]);
  });
}

test("A call whose deadline passes during an election is not logged", () => {
  const cluster = new BusyCluster();
  const { leader, followers } = cluster;
  leader.kill();
  cluster.run(20);
  for (const node of followers) {
    cluster.put(node, callAt(node, 20));
    cluster.put(node, callAt(node, TIMEOUT_MS));
  }
  cluster.untilAnswered();
  assert.deepEqual([cluster.applied, cluster.leader.machine.revision], [2, 5]);
});

test("A connection whose calls would miss their deadlines sheds, until its load ends", () => {
  const cluster = limitedCluster();
  const { leader } = cluster;
  const connection = connectTo(leader);
  let shed = 0;
  let leastLeftMs = TIMEOUT_MS;
  const send = (): void => {
    const caller = callAt(leader, TIMEOUT_MS, connection);
    const done = (): void => {
      leastLeftMs = Math.min(leastLeftMs, caller.leftMs());
    };
    if (connection.sheds(TIMEOUT_MS)) shed += 1;
    else cluster.put(leader, caller, done);
  };
  // The first call misses after 7 s, and the calls behind that one wait for up to 5 s more.
  cluster.offer(3 * CAPACITY, 12, send);
  leastLeftMs = TIMEOUT_MS;
  assert.ok(cluster.offer(3 * CAPACITY, 2, send) > 0.9 * CAPACITY);
  assert.ok(shed > 0 && leastLeftMs > TIMEOUT_MS / 2, `a call had only ${leastLeftMs} ms left`);
  assert.ok(cluster.untilAnswered() < 2_000);
  cluster.run(2_000);
  const before = cluster.applied;
  cluster.offer(6_000, 0.1, send);
  cluster.untilAnswered();
  assert.equal(cluster.applied - before, 600, "a burst is slowed down again");
});

test("Calls that have aged in their socket begin shedding, which still lets writes through", () => {
  const cluster = new BusyCluster();
  const { leader } = cluster;
  const connection = connectTo(leader);
  connection.holdBack();
  cluster.run(TIMEOUT_MS + 100);
  const leftMs = (): number => TIMEOUT_MS - connection.delay.ms;
  cluster.putAll(1, leader, { ...callAt(leader, TIMEOUT_MS, connection), leftMs });
  assert.equal(cluster.applied, 0);
  assert.equal(connection.sheds(TIMEOUT_MS), false, "no write is under way");
  let isShedMeanwhile = false;
  cluster.put(leader);
  leader.clock.deliver(() => {
    isShedMeanwhile = connection.sheds(TIMEOUT_MS);
  });
  cluster.untilAnswered();
  assert.equal(isShedMeanwhile, true);
  assert.ok(leader.replica.condition.saturatedMs > 0);
});

test("A bulk load may outlast the timeout, and other clients pass it", () => {
  const cluster = limitedCluster();
  const { leader } = cluster;
  const caller = callAt(leader, Number.POSITIVE_INFINITY);
  for (let sent = 0; sent < 8 * CAPACITY; sent += 1) cluster.put(leader, caller);
  cluster.run(3_000);
  const grant = encodeLease({ kind: "grant", lease: 7, ttlMs: 60_000 });
  assert.ok(timeOf(leader, grant, () => cluster.run(10)) < 1_000);
  cluster.untilAnswered();
  assert.deepEqual(cluster.outcomes, { applied: 8 * CAPACITY });
});

test("A burst that nearly takes its timeout has no refusal", () => {
  for (const [count, deadlineMs] of [
    [940, undefined],
    [500, 3_000],
  ] as const) {
    const cluster = limitedCluster();
    const { leader } = cluster;
    cluster.putAll(count, leader, deadlineMs && callAt(leader, deadlineMs));
    assert.deepEqual(cluster.outcomes, { applied: count });
  }
});

test("A connection does not shed for the burst of other clients", () => {
  const cluster = limitedCluster();
  const { leader } = cluster;
  const connection = connectTo(leader);
  for (let sent = 0; sent < 600; sent += 1) cluster.put(leader);
  cluster.offer(CAPACITY / 2, 4, () => {
    assert.equal(connection.sheds(TIMEOUT_MS), false);
    cluster.put(leader, callAt(leader, TIMEOUT_MS, connection));
  });
  cluster.untilAnswered();
  assert.deepEqual(cluster.outcomes, { applied: 1_000 });
});

test("A leader that stops in order finishes a burst", () => {
  const cluster = limitedCluster();
  const { replica } = cluster.leader;
  cluster.scheduler.after(100, () => replica.leave(() => replica.close(4_000, () => {})));
  cluster.putAll(600);
  assert.deepEqual(cluster.outcomes, { applied: 600 });
});

test("Slow links are no backlog", () => {
  const cluster = new BusyCluster();
  cluster.network.distanceMs = 75;
  cluster.write(1, cluster.follower);
  for (let sent = 0; sent < 1_280; sent += 1) cluster.put(cluster.follower);
  // The leader's window takes 4 MiB in each of ten round trips.
  assert.ok(cluster.untilAnswered() < 14 * 150);
  assert.deepEqual(cluster.outcomes, { applied: 1_280 });
});

test("Slow disks are no backlog", () => {
  const cluster = new BusyCluster();
  for (const { drive } of cluster.nodes)
    drive.slowFlushes = { flushMsMin: 1_200, flushMsMax: 1_200 };
  cluster.offer(10, 8, () => cluster.put(cluster.leader));
  cluster.untilAnswered();
  assert.deepEqual(cluster.outcomes, { applied: 80 });
  assert.ok(
    cluster.leader.replica.condition.saturatedMs < 1_000,
    "only until a lone write is timed",
  );
});

test("A burst outlasts an election", () => {
  const cluster = limitedCluster();
  const { leader, follower } = cluster;
  cluster.scheduler.after(300, () => leader.kill());
  cluster.putAll(600, follower, callAt(follower, TIMEOUT_MS));
  assert.deepEqual(cluster.outcomes, { applied: 600 });
});

test("A node that closes refuses the waiting writes, and finishes the others", () => {
  const cluster = limitedCluster();
  const { follower } = cluster;
  cluster.scheduler.after(100, () => follower.replica.close(4_000, () => {}));
  cluster.putAll(600, follower);
  assert.deepEqual(new Set(Object.keys(cluster.outcomes)), new Set(["applied", "stopping"]));
});
