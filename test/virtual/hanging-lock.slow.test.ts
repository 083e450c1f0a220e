/** A node whose file server hangs cannot confirm the lock of its directory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

for (const role of ["leader", "follower"]) {
  test(`A ${role} sends nothing until its lock is confirmed, and then catches up`, () => {
    const cluster = new GuardedCluster(1);
    const node = role === "leader" ? cluster.leader : cluster.followers[0];
    const port = node && cluster.network.port(node.id);
    assert.ok(node !== undefined && port !== undefined);
    cluster.run(1_000);
    let sent = 0;
    Object.assign(port, { onSend: () => sent++ });
    const checks: (() => void)[] = [];
    node.lockChecks = checks;
    assert.equal(node.read("linearizable")?.kind, "refused");
    const { lastIndex } = node.replica.raft;
    cluster.write(100);
    assert.equal(node.read("stale")?.kind, "granted");
    assert.deepEqual([sent, checks.length, node.replica.isReady], [0, 1, false]);
    assert.equal(node.replica.raft.lastIndex, lastIndex);
    node.lockChecks = undefined;
    for (const answer of checks) answer();
    cluster.until("the node has caught up", () => cluster.areEqual() && node.replica.isReady);
    assert.ok(sent > 0);
  });
}

test("A node that must check its lock for each turn still installs a snapshot", () => {
  const cluster = new GuardedCluster(1);
  const [node] = cluster.followers;
  assert.ok(node !== undefined);
  node.kill();
  cluster.run(20_000);
  cluster.write(300);
  node.restart();
  const checks: (() => void)[] = [];
  node.lockChecks = checks;
  node.clock.every(5, () => checks.shift()?.());
  cluster.until("the node has caught up", () => cluster.areEqual());
  assert.ok(cluster.lines.some((line) => line.endsWith("sending a snapshot")));
});
