/**
 * Tests a member that has entries which the others lost. Their disks are restored from an older
 * copy, while the member that was cut off still has the later entries. It uses production code in
 * virtual time.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

/**
 * The other nodes lose `lost` writes that `witness` has, make `written` new ones, and then
 * reconnect to it.
 */
function outlive(cluster: GuardedCluster, witness: GuardedNode, lost: number, written: number) {
  const { network, leader } = cluster;
  const others = cluster.nodes.filter((node) => node !== witness);
  cluster.write(10);
  for (const node of others) node.keepCopy();
  const { term } = leader.replica.raft;
  cluster.write(lost);
  cluster.until("the witness knows", () => isLevel(witness, leader));
  assert.equal(cluster.leader.replica.raft.term, term, "no vote was given that is forgotten now");
  const links = others.flatMap(({ id }) => [
    [id, witness.id],
    [witness.id, id],
  ]);
  for (const [from = 0, to = 0] of links) network.cut(from, to);
  for (const node of others) node.startFromCopy();
  cluster.until("the others lead themselves", () => others.some((node) => node.replica.isReady));
  assert.ok(cluster.write(written).every(({ kind }) => kind === "applied"));
  for (const [from = 0, to = 0] of links) network.mend(from, to);
}

function isLevel(one: GuardedNode, other: GuardedNode): boolean {
  return (
    one.machine.hash.value === other.machine.hash.value &&
    one.replica.raft.commitIndex === other.replica.raft.commitIndex
  );
}

const CASES = [
  { lost: 1, written: 0 },
  { lost: 5, written: 0 },
  { lost: 5, written: 3 },
  { lost: 5, written: 20 },
  { lost: 60, written: 2 },
  { lost: 3, written: 90 },
];

for (const [at, { lost, written }] of CASES.entries()) {
  test(`an observer gives up ${lost} writes that no voter has, after ${written} others`, () => {
    const cluster = new GuardedCluster(1 + at);
    const observer = cluster.addObserver();
    outlive(cluster, observer, lost, written);
    cluster.until("the observer follows", () => areLevel(cluster, observer));
    assert.equal(observer.divergences.length, 1);
    assert.ok(observer.evidence.length > 0, "what it had is kept");
    assert.ok(cluster.write(5).every(({ kind }) => kind === "applied"));
    cluster.until("all are equal", () => areLevel(cluster, observer));
    assert.deepEqual(
      cluster.nodes.flatMap((node) => node.divergences),
      [],
    );
  });
}

/** Whether the voters have a leader, and all nodes have the same state as the leader. */
function areLevel({ nodes }: GuardedCluster, observer: GuardedNode): boolean {
  const leader = nodes.find(({ replica }) => replica.raft.role === "leader" && replica.isReady);
  return leader !== undefined && [...nodes, observer].every((node) => isLevel(node, leader));
}

test("a voter that was passed over keeps what it has, and says nothing more", () => {
  const cluster = new GuardedCluster(7);
  const [witness] = cluster.followers;
  assert.ok(witness !== undefined);
  outlive(cluster, witness, 5, 2);
  const { value } = witness.machine.hash;
  cluster.until("it is fenced", () => witness.divergences.length === 1);
  cluster.run(5_000);
  assert.equal(witness.divergences[0]?.isKept, true);
  assert.deepEqual(witness.evidence, [], "all is where it was");
  assert.equal(witness.machine.hash.value, value);
  assert.ok(cluster.write(5).every(({ kind }) => kind === "applied"));
});
