import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

class RareSnapshots extends GuardedCluster {
  override get logSizes(): GuardedCluster["logSizes"] {
    return { ...super.logSizes, snapshotEntries: 3_000 };
  }
}

test("a restarted node has no state before it has replayed the log behind its snapshot", () => {
  const cluster = new RareSnapshots(1);
  const [node = assert.fail("there is no follower")] = cluster.followers;
  cluster.burst(3_100);
  cluster.run(1_000);
  cluster.burst(2_500);
  const { revision } = cluster.leader.machine.reader;
  // A commit reaches the disk with a later write.
  cluster.write(3);
  cluster.run(100);
  const before = node.replica;
  node.keepCopy();
  node.startFromCopy();
  cluster.until("the node runs again", () => node.replica !== before);
  const loaded = node.machine.reader.revision;
  assert.ok(loaded > 0 && loaded < revision, `the snapshot has revision ${loaded}`);
  cluster.until("the node has its state", () => node.replica.hasState);
  assert.ok(node.machine.reader.revision >= revision, `${node.machine.reader.revision}`);
});
