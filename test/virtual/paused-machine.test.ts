/** An embedded replica pauses its machine until the start has succeeded (deferred-machine.ts). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

test("A start applies no entry of its log while the machine is paused", () => {
  const cluster = new GuardedCluster(1, 1);
  const node = cluster.leader;
  const first = node.machine;
  node.keepCopy();
  node.startFromCopy();
  cluster.until("the node has started again", () => node.machine !== first);
  const machine = Object.assign(node.machine, { isPaused: true });
  cluster.run(1_000);
  assert.equal(machine.revision, 0);
  machine.isPaused = false;
  cluster.until("the log is applied", () => machine.revision >= first.revision);
  assert.equal(machine.revision, first.revision);
});
