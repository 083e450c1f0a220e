import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite } from "../../server/kv/index.ts";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

class RareSnapshots extends GuardedCluster {
  override get logSizes(): GuardedCluster["logSizes"] {
    return { ...super.logSizes, snapshotEntries: 3_000 };
  }
}

interface Restart {
  readonly node: GuardedNode;
  /** The revision before the write of the record. */
  readonly revision: number;
}

/** Restarts a follower whose long log ends with a write of `record`, until it has its state. */
function restartBehind(record: string, hasSnapshot: boolean): Restart {
  const cluster = new RareSnapshots(1);
  const [node = assert.fail("there is no follower")] = cluster.followers;
  if (hasSnapshot) cluster.burst(3_100);
  cluster.run(1_000);
  cluster.burst(2_500);
  const { revision } = cluster.leader.machine.reader;
  const changes = [{ name: record, value: "1000000", ttlMs: 0 }];
  const command = encodeSystemWrite({ compares: [], changes });
  cluster.leader.replica.submit({ command, forward: false }, () => {});
  // A commit reaches the disk with a later write.
  cluster.write(3);
  cluster.run(100);
  assert.notEqual(node.machine.reader.system.find(record), undefined);
  const before = node.replica;
  node.keepCopy();
  node.startFromCopy();
  cluster.until("the node runs again", () => node.replica !== before);
  const loaded = node.machine.reader.revision;
  assert.ok(loaded > 0 === hasSnapshot && loaded < revision, `the start has revision ${loaded}`);
  cluster.until("the node has its state", () => node.replica.hasState);
  assert.equal(node.machine.featureLevel, cluster.featureLevel);
  return { node, revision };
}

for (const record of ["setting/sessions-max", "token/1/ab"]) {
  test(`a restarted node has no state before it has replayed the write of ${record}`, () => {
    const { node, revision } = restartBehind(record, true);
    assert.ok(node.machine.reader.revision >= revision, `${node.machine.reader.revision}`);
    assert.notEqual(node.machine.reader.system.find(record), undefined);
  });
}

for (const [record, hasSnapshot] of [
  ["ticket/0/ab", true],
  ["backup/daily", false],
] as const) {
  test(`a restarted node admits clients while it replays only keys and ${record}`, () => {
    const { node, revision } = restartBehind(record, hasSnapshot);
    assert.ok(node.machine.reader.revision < revision, `${node.machine.reader.revision}`);
  });
}
