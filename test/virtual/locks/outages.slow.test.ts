/** Tests that an outage counts for keys, and that no lease ends while nobody can renew it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import {
  type KvReader,
  type KvResult,
  packFields,
  type QueueChange,
} from "../../../server/kv/index.ts";
import { calmCluster, nextLeader, runUntil } from "../failover/calm-cluster.ts";
import { type Slowness, slowDown } from "../simulation/faults/slowness.ts";
import {
  Holders,
  hangDisks,
  LEASES,
  OUTAGE_MS,
  OUTAGES,
  put,
  send,
  suspend,
  TTL_MS,
  write,
} from "./holders.ts";

const SEEDS = [1, 2, 3].slice(0, sized(1, 3));
/** It takes this long at most to notice an outage, and to be sure of its end. */
const NOTICE_MS = 1_500;
/** How far the log may be behind the cluster time. */
const UNLOGGED_MS = 5_000;
/** The same while a lease is near its end. */
const UNLOGGED_LEASE_MS = 1_000;

for (const [name, outage] of Object.entries(OUTAGES)) {
  test(`a key ends, and leases, locks and waiters keep their time when ${name}`, () => {
    for (const seed of SEEDS) {
      const holders = new Holders(seed);
      holders.run(TTL_MS / 2);
      outage(holders);
      write(holders.cluster, put("free 2"));
      assert.deepEqual(holders.alive(), LEASES);
      holders.assertEnds(
        TTL_MS / 2 - NOTICE_MS,
        TTL_MS / 2 + UNLOGGED_LEASE_MS + NOTICE_MS,
        LEASES,
      );
    }
  });
}

test("a single node that is suspended, or whose disk hangs, ends no lease meanwhile", () => {
  const holders = new Holders(1, 1);
  suspend(holders);
  holders.run(100);
  hangDisks(holders, holders.cluster.nodes);
  holders.assertEnds(TTL_MS - NOTICE_MS, TTL_MS, LEASES);
});

test("repeated outages each cost only the time until they are noticed", () => {
  for (const seed of SEEDS) {
    const holders = new Holders(seed);
    const outages = 5;
    for (let count = 0; count < outages; count += 1) {
      holders.cutOff(holders.cluster.nodes, OUTAGE_MS);
      nextLeader(holders.cluster);
      holders.run(1_000);
    }
    const leftMs = TTL_MS - outages * 1_000;
    holders.assertEnds(
      leftMs - outages * NOTICE_MS,
      leftMs + outages * UNLOGGED_LEASE_MS + NOTICE_MS,
      LEASES,
    );
  }
});

test("a restart of all nodes gives back no more time than the log was behind", () => {
  const holders = new Holders(1);
  holders.run(TTL_MS - 3_000);
  holders.kill(holders.cluster.nodes, OUTAGE_MS);
  holders.assertEnds(3_000 - NOTICE_MS, 3_000 + UNLOGGED_LEASE_MS + 100, LEASES);
});

test("a node that missed the leader of an idle cluster does not turn the time back", () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const holders = new Holders(seed);
    const leader = nextLeader(holders.cluster);
    holders.cutOff(holders.followers.slice(1), TTL_MS - 3_000, () => leader.crash("everything"));
    holders.assertEnds(3_000 - NOTICE_MS, 3_000 + NOTICE_MS);
  }
});

test("an idle cluster logs the time rarely for a distant deadline, and never without one", () => {
  const cluster = calmCluster(1);
  runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) > 0);
  const entriesIn = (durationMs: number): number => {
    const before = cluster.ledger.lastIndex;
    cluster.scheduler.runFor(durationMs);
    return cluster.ledger.lastIndex - before;
  };
  cluster.scheduler.runFor(1_000);
  // A new leader logs the time more often.
  assert.equal(entriesIn(150_000), 0);
  write(cluster, put("free 1", 3_600_000));
  assert.equal(entriesIn(80_000), 2);
});

for (const state of ["delayed", "claimed"] as const) {
  test(`a restart of all nodes does not start the time of a ${state} job again`, () => {
    const cluster = calmCluster(1, 3);
    runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) > 0);
    const change = (wanted: QueueChange<string>): KvResult =>
      write(cluster, {
        kind: "operation",
        operation: { kind: "change-queue", key: "jobs", change: wanted },
      });
    const reader = (): KvReader => nextLeader(cluster).process?.machine.reader ?? assert.fail();
    change({
      does: "add",
      value: packFields(["value", "job"]),
      delayMs: state === "delayed" ? TTL_MS : 0,
    });
    if (state === "claimed") {
      const one = { limit: 1, bytesMax: 1_000, onlyPending: false, deadLetter: undefined };
      change({ does: "claim", visibilityMs: TTL_MS, hasReceipts: true, ...one });
    }
    const hiddenAt = reader().clusterTime;
    cluster.scheduler.runFor(TTL_MS - 2_000);
    for (const node of cluster.nodes) node.crash("everything");
    for (const node of cluster.nodes) node.start();
    cluster.scheduler.runFor(2_000 + 2 * UNLOGGED_MS + NOTICE_MS);
    write(cluster, { kind: "operation", operation: { kind: "get", key: "free 1" } });
    assert.ok(reader().clusterTime >= hiddenAt + TTL_MS, "the job is due");

    const lastTime = reader().clusterTime;
    cluster.scheduler.runFor(3 * UNLOGGED_MS);
    assert.equal(reader().clusterTime, lastTime, "the log rests once no deadline is ahead");
  });
}

const SLOWNESSES: readonly Slowness[] = [
  { kind: "disks", flushMsMin: 2_000, flushMsMax: 3_000 },
  { kind: "links", roundTripMs: 2_000 },
  { kind: "cpus" },
];

for (const slowness of SLOWNESSES) {
  test(`A lock of 10 s that is renewed outlasts slow ${slowness.kind} and a failover`, () => {
    const { cluster } = new Holders(1);
    const lock = { name: "renewed", ttlMs: 10_000 };
    const held = () => nextLeader(cluster).process?.machine.reader.lock(lock.name);
    const acquire = { kind: "lock-acquire", ...lock, owner: "holder", waitMs: 0 } as const;
    write(cluster, { kind: "coordination", request: acquire });
    const token = held()?.token ?? assert.fail();
    slowDown(cluster, slowness);
    for (let renewals = 0; renewals < 20; renewals += 1) {
      if (renewals === 5) nextLeader(cluster).crash("everything");
      const request = { kind: "lock-renew", ...lock, token } as const;
      send(cluster, { kind: "coordination", request }, () => {});
      cluster.scheduler.runFor(lock.ttlMs / 3);
    }
    assert.equal(held()?.token, token);
    runUntil(cluster, () => held()?.token !== token);
  });
}
