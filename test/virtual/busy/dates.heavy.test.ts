/** A date keeps its place in the cluster's time while its write waits, and never comes earlier. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRun } from "../../../server/kv/index.ts";
import { MIB } from "../../../server/platform/limits.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { MANY, pushOf, resultOf, submit } from "../limits/long-work.ts";
import { BusyCluster } from "./busy-cluster.ts";

const TTL_MS = 60_000;

interface Dated {
  readonly deadline: number;
  readonly ttlMs?: number;
  /** The command also pushes these items, which can make it a long or a large one. */
  readonly values?: readonly string[];
}

/** Returns how long the write has taken, and how long after the deadline its key expires. */
function write(cluster: BusyCluster, node: GuardedNode, dated: Dated) {
  const { deadline, ttlMs = TTL_MS, values = ["x"] } = dated;
  const expiry = { kind: "ttl", ttlMs, deadline } as const;
  const steps = (
    [
      { kind: "push", key: "dated", end: "last", values, onlyExisting: false },
      { kind: "set-expiry", key: "dated", expiry, when: "always" },
    ] as const
  ).map((operation) => ({ kind: "operation", operation }) as const);
  const fromMs = cluster.scheduler.nowMs;
  resultOf(cluster, node, encodeRun([{ kind: "block", compares: [], steps }], {}));
  const tookMs = cluster.scheduler.nowMs - fromMs;
  cluster.until("all nodes have applied the write", () => cluster.areEqual());
  const record = node.machine.reader.withCollections.get("dated");
  return { tookMs, lateMs: (record?.expiresAt ?? Number.NaN) - deadline };
}

function deadlineAt({ replica }: GuardedNode): number {
  return replica.clusterTime + TTL_MS;
}

/** A write that comes now waits in the throttle for over a second. */
function fillThrottle(cluster: BusyCluster, node: GuardedNode): void {
  for (const each of cluster.nodes) cluster.limit(each, 400);
  for (let sent = 0; sent < 900; sent += 1) cluster.put(node);
  cluster.run(200);
  assert.ok(node.replica.condition.waitingWrites > 400);
}

/** As large as the writes of the load, so that the write cannot pass them. */
const ORDINARY = ["v".repeat(32 * 1024)];

for (const role of ["leader", "follower"] as const) {
  test(`A date stays while its write waits in the throttle of the ${role}`, () => {
    const cluster = new BusyCluster();
    const node = cluster[role];
    fillThrottle(cluster, node);
    const { tookMs, lateMs } = write(cluster, node, {
      deadline: deadlineAt(node),
      values: ORDINARY,
    });
    assert.ok(tookMs > 1_000, `the write took ${tookMs} ms`);
    assert.equal(lateMs, 0);
  });

  for (const [kind, values] of [
    ["long", Array<string>(MANY).fill("x")],
    ["large", ["v".repeat(MIB), "v".repeat(MIB)]],
  ] as const) {
    test(`A date stays while a ${kind} command from the ${role} waits for long work`, () => {
      const cluster = new BusyCluster();
      const node = cluster[role];
      cluster.longWorkMs = 300;
      for (let sent = 0; sent < 4; sent += 1) submit(node, pushOf(Array<string>(MANY).fill("x")));
      cluster.run(50);
      const { tookMs, lateMs } = write(cluster, node, { deadline: deadlineAt(node), values });
      assert.ok(tookMs > 1_000, `the write took ${tookMs} ms`);
      assert.equal(lateMs, 0);
    });
  }
}

test("A key whose date passes while its write waits expires at once", () => {
  const cluster = new BusyCluster();
  const { leader } = cluster;
  fillThrottle(cluster, leader);
  const deadline = leader.replica.clusterTime + 800;
  write(cluster, leader, { deadline, ttlMs: 800, values: ORDINARY });
  cluster.run(100);
  assert.equal(leader.machine.reader.withCollections.get("dated"), undefined);
});

test("Only the node that has computed a deadline trusts it", () => {
  const cluster = new BusyCluster();
  const { leader, follower } = cluster;
  cluster.until("the offset is known", () => Number.isFinite(follower.machine.wallClock.offsetMs));
  const lateMsOf = (deadline: number): number => write(cluster, follower, { deadline }).lateMs;
  assert.equal(lateMsOf(deadlineAt(follower) - 1_500), 0);
  // The leader cannot tell this wait from an old reading of the cluster time.
  cluster.network.lag(follower.id, leader.id, () => 1_500);
  const lateMs = lateMsOf(deadlineAt(follower));
  assert.ok(lateMs >= 1_500 && lateMs < 1_800, `${lateMs} ms after the deadline`);
});
