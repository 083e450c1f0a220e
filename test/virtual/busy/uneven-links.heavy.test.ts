/** A leader whose link is too thin for the load lets one other node try. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../server/platform/limits.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import type { Direction } from "../simulation/environment/bandwidth.ts";
import { BusyCluster, TIMEOUT_MS } from "./busy-cluster.ts";

const BOTH: readonly Direction[] = ["inbound", "outbound"];
const THIN_MBIT = 2;
/** Twice what a thin link carries to two followers. */
const PER_SECOND = 25;
const SERVING_SECONDS = 35;

class UnevenCluster extends BusyCluster {
  override valueBytes = 10 * KIB;

  get newestTerm(): number {
    return Math.max(...this.nodes.map(({ replica }) => replica.term));
  }

  thin(nodes: readonly GuardedNode[], directions = BOTH): void {
    for (const { id } of nodes) this.network.bandwidth.limit(id, directions, THIN_MBIT);
  }

  loadUntilStepDown(): void {
    const { leader } = this;
    this.thin([leader]);
    for (let second = 0; leader.replica.raft.role === "leader"; second += 1) {
      assert.ok(second < SERVING_SECONDS);
      this.load([leader], 1);
    }
  }

  /** Writes at the nodes in turn, without waiting for answers. Returns the rate of successes. */
  load(nodes: readonly GuardedNode[], seconds: number, perSecond = PER_SECOND): number {
    let turn = 0;
    return this.offer(perSecond, seconds, () => {
      this.put(nodes[turn++ % nodes.length] ?? assert.fail("no node"));
    });
  }
}

function assertReplaced(cluster: UnevenCluster, directions = BOTH, perSecond = PER_SECOND): void {
  const { leader, followers, nodes } = cluster;
  cluster.thin([leader], directions);
  cluster.load(nodes, SERVING_SECONDS, perSecond);
  assert.notEqual(cluster.leader.id, leader.id);
  assert.ok(cluster.load(followers, 2, perSecond) > 0.95 * perSecond);
}

for (const [nodes, directions, perSecond] of [
  [3, BOTH, PER_SECOND],
  [3, ["outbound"], PER_SECOND],
  [3, ["outbound"], 80],
  [3, ["inbound"], 90],
  [5, ["outbound"], 15],
] as const) {
  const link = `thin ${directions.join(" and ")} link`;
  test(`A leader of ${nodes} with a ${link} is replaced at ${perSecond} writes a second`, () => {
    assertReplaced(new UnevenCluster(nodes), directions, perSecond);
  });
}

test("A successor that has fared better is replaced when its own link turns thin", () => {
  const cluster = new UnevenCluster();
  const first = cluster.leader;
  cluster.loadUntilStepDown();
  cluster.network.bandwidth.limit(first.id, BOTH, undefined);
  cluster.run(15_000);
  assertReplaced(cluster);
});

for (const directions of [BOTH, ["outbound"]] as const) {
  test(`The successor stays if all ${directions.join(" and ")} links are too thin`, () => {
    const cluster = new UnevenCluster();
    const term = cluster.newestTerm;
    cluster.thin(cluster.nodes, directions);
    cluster.load(cluster.nodes, 90);
    assert.equal(cluster.newestTerm, term + 1);
  });
}

test("A leader with a thin link stays while only a few of its writes time out", () => {
  const cluster = new UnevenCluster();
  const term = cluster.newestTerm;
  cluster.thin([cluster.leader]);
  // With 45 clients, a write takes about 4 s. More join slowly, until a write misses its timeout.
  for (let clients = 1; cluster.outcomes["timeout"] === undefined; clients += 1) {
    assert.ok(clients < 100);
    cluster.saturate(1);
    cluster.run(clients < 45 ? 100 : TIMEOUT_MS);
  }
  cluster.run(40_000);
  assert.equal(cluster.newestTerm, term);
  const failed = cluster.outcomes["timeout"] ?? 0;
  assert.ok(failed > 0 && failed < cluster.applied / 5, JSON.stringify(cluster.outcomes));
});

test("A follower with a thin link causes no election", () => {
  const cluster = new UnevenCluster();
  const term = cluster.newestTerm;
  cluster.thin([cluster.follower]);
  cluster.load([cluster.leader], 20, 2 * PER_SECOND);
  assert.deepEqual([cluster.newestTerm, Object.keys(cluster.outcomes)], [term, ["applied"]]);
});

test("A leader with a thin link stays if the others are no majority", () => {
  const cluster = new UnevenCluster();
  const { leader, follower, newestTerm } = cluster;
  for (const { id } of cluster.nodes) cluster.network.cut(follower.id, id);
  cluster.thin([leader]);
  cluster.load([leader], SERVING_SECONDS, 2 * PER_SECOND);
  assert.ok((cluster.outcomes["timeout"] ?? 0) > 0);
  assert.deepEqual([leader.replica.raft.role, cluster.newestTerm], ["leader", newestTerm]);
});

test("A former leader leads again if the others cannot reach each other", () => {
  const cluster = new UnevenCluster();
  const { leader, followers } = cluster;
  for (const from of followers) for (const to of followers) cluster.network.cut(from.id, to.id);
  cluster.loadUntilStepDown();
  cluster.network.bandwidth.limit(leader.id, BOTH, undefined);
  cluster.run(2 * TIMEOUT_MS);
  assert.equal(leader.replica.raft.role, "leader");
});
