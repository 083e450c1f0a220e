/** Tests that nothing expires while nobody can renew it, and that everything expires afterwards. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import {
  type KvReader,
  type KvResult,
  packFields,
  type QueueChange,
} from "../../../server/kv/index.ts";
import { LEVEL_7 } from "../../../server/kv/testing/levels.ts";
import { calmCluster, nextLeader, runUntil } from "../failover/calm-cluster.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { fork } from "../simulation/environment/chance.ts";
import { type Slowness, slowDown } from "../simulation/faults/slowness.ts";
import type { SimulatedNode } from "../simulation/node/node.ts";
import type { StoreWish } from "../simulation/workload/store-wishes.ts";
import { encode } from "../simulation/workload/translation.ts";

const SEEDS = [1, 2, 3].slice(0, sized(1, 3));
const TTL_MS = 20_000;
const OUTAGE_MS = 30_000;
/** It takes this long at most to notice an outage, and to be sure of its end. */
const NOTICE_MS = 1_500;
/** How far the log may be behind the cluster time. */
const UNLOGGED_MS = 5_000;
const ETCD_LEASE = 77;

function send(cluster: Cluster, wish: StoreWish, done: (result?: KvResult) => void): void {
  const intent = { ...wish, stamp: undefined };
  const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
  const command = encode(intent, attempt.id, fork(cluster.seed, `write ${attempt.id}`));
  cluster.submit(nextLeader(cluster), command, true, (outcome) => {
    cluster.ledger.told(attempt, outcome);
    done(outcome.kind === "applied" ? outcome.result : undefined);
  });
}

function write(cluster: Cluster, wish: StoreWish): KvResult {
  const results: (KvResult | undefined)[] = [];
  send(cluster, wish, (result) => results.push(result));
  runUntil(cluster, () => results.length > 0);
  const [result] = results;
  assert.ok(result !== undefined && result.kind !== "refused", JSON.stringify(result));
  return result;
}

function put(key: string, ttlMs = TTL_MS): StoreWish {
  const condition = { kind: "none" } as const;
  const expiry = { kind: "ttl", ttlMs } as const;
  const rest = { type: "text", condition, expiry, wantPrevious: false } as const;
  return { kind: "operation", operation: { kind: "put", key, value: "v", ...rest } };
}

/** A cluster with one of everything that a client has to renew. */
class Holders {
  readonly cluster: Cluster;
  readonly #lease: number | bigint;

  constructor(seed: number, nodes = 3) {
    const cluster = calmCluster(seed, nodes);
    this.cluster = cluster;
    runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) >= 5);
    const request = { kind: "lease-grant", ttlMs: TTL_MS } as const;
    const granted = write(cluster, { kind: "coordination", request });
    assert.ok(granted.kind === "lease");
    this.#lease = granted.lease;
    write(cluster, { kind: "lease", request: { kind: "grant", lease: ETCD_LEASE, ttlMs: TTL_MS } });
    for (const owner of ["holder", "waiter"]) {
      const lock = { name: "lock", owner, ttlMs: TTL_MS, waitMs: TTL_MS - 100 };
      write(cluster, { kind: "coordination", request: { kind: "lock-acquire", ...lock } });
    }
    write(cluster, put("free 1"));
  }

  get followers(): readonly SimulatedNode[] {
    const leader = nextLeader(this.cluster);
    return this.cluster.nodes.filter((node) => node !== leader);
  }

  run(durationMs: number): void {
    this.cluster.scheduler.runFor(durationMs);
  }

  /** Runs the cluster for a time in which these nodes reach no other. */
  cutOff(nodes: readonly SimulatedNode[], durationMs: number, beforeEnd = (): void => {}): void {
    const { network } = this.cluster;
    const links = nodes.flatMap(({ id }) =>
      this.cluster.nodes.flatMap((to) => [[id, to.id] as const, [to.id, id] as const]),
    );
    for (const [from, to] of links) network.cut(from, to);
    this.run(durationMs);
    beforeEnd();
    for (const [from, to] of links) network.mend(from, to);
  }

  kill(nodes: readonly SimulatedNode[], durationMs: number): void {
    for (const node of nodes) node.crash("everything");
    this.run(durationMs);
    for (const node of nodes) node.start();
  }

  /** Asserts that everything ends between these times from now. */
  assertEnds(earliestMs: number, latestMs: number): void {
    const all = ["lease", "etcdLease", "lock", "waiter", "key"];
    nextLeader(this.cluster);
    this.run(earliestMs);
    // A write ends whatever is due.
    write(this.cluster, put("free 2"));
    assert.deepEqual(this.#alive(), all, `seed ${this.cluster.seed}: expired early`);
    this.run(latestMs - earliestMs);
    assert.deepEqual(this.#alive(), [], `seed ${this.cluster.seed}: expired late`);
  }

  #alive(): readonly string[] {
    const reader: KvReader | undefined = nextLeader(this.cluster).process?.machine.reader;
    assert.ok(reader !== undefined);
    const isAlive = {
      lease: reader.lease(this.#lease) !== undefined,
      etcdLease: reader.lease(ETCD_LEASE) !== undefined,
      lock: reader.lock("lock")?.owner === "holder",
      waiter: reader.lock("lock")?.waiting === 1,
      key: reader.get("free 1") !== undefined,
    };
    return Object.entries(isAlive).flatMap(([name, is]) => (is ? [name] : []));
  }
}

function suspend(holders: Holders): void {
  for (const node of holders.cluster.nodes) node.stall(OUTAGE_MS);
  holders.run(OUTAGE_MS);
}

function hangDisks(holders: Holders, nodes: readonly SimulatedNode[]): void {
  const { cluster } = holders;
  for (const { drive } of nodes) drive.hungUntilMs = cluster.scheduler.nowMs + OUTAGE_MS;
  send(cluster, put("free 3"), () => {});
  holders.run(OUTAGE_MS);
}

const OUTAGES: Readonly<Record<string, (holders: Holders) => void>> = {
  "the leader and a follower are down": (holders) =>
    holders.kill([nextLeader(holders.cluster), ...holders.followers.slice(1)], OUTAGE_MS),
  "the leader stays, and its followers are down": (holders) =>
    holders.kill(holders.followers, OUTAGE_MS),
  "no node reaches another": (holders) => holders.cutOff(holders.cluster.nodes, OUTAGE_MS),
  "all nodes are suspended": suspend,
  "the disks of the followers hang": (holders) => hangDisks(holders, holders.followers),
  "all disks hang": (holders) => hangDisks(holders, holders.cluster.nodes),
  "the first leader after an outage dies at once": (holders) => {
    holders.cutOff(holders.cluster.nodes, OUTAGE_MS);
    holders.kill([nextLeader(holders.cluster)], 0);
  },
};

for (const [name, outage] of Object.entries(OUTAGES)) {
  test(`leases, locks, waiters and keys keep their time when ${name}`, () => {
    for (const seed of SEEDS) {
      const holders = new Holders(seed);
      holders.run(TTL_MS / 2);
      outage(holders);
      holders.assertEnds(TTL_MS / 2 - NOTICE_MS, TTL_MS / 2 + UNLOGGED_MS + NOTICE_MS);
    }
  });
}

test("a single node that is suspended, or whose disk hangs, expires nothing meanwhile", () => {
  const holders = new Holders(1, 1);
  suspend(holders);
  holders.run(100);
  hangDisks(holders, holders.cluster.nodes);
  holders.assertEnds(TTL_MS - NOTICE_MS, TTL_MS);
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
    holders.assertEnds(leftMs - outages * NOTICE_MS, leftMs + NOTICE_MS);
  }
});

test("a restart of all nodes gives back no more time than the log was behind", () => {
  const holders = new Holders(1);
  holders.run(TTL_MS - 3_000);
  holders.kill(holders.cluster.nodes, OUTAGE_MS);
  holders.assertEnds(3_000 - NOTICE_MS, 3_000 + UNLOGGED_MS);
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
  runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) >= 5);
  const entriesIn = (durationMs: number): number => {
    const before = cluster.ledger.lastIndex;
    cluster.scheduler.runFor(durationMs);
    return cluster.ledger.lastIndex - before;
  };
  cluster.scheduler.runFor(1_000);
  assert.equal(entriesIn(20_000), 0);
  write(cluster, put("free 1", 3_600_000));
  assert.equal(entriesIn(80_000), 2);
});

for (const state of ["delayed", "claimed"] as const) {
  test(`a restart of all nodes does not start the time of a ${state} job again`, () => {
    const cluster = calmCluster(1, 3);
    runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) >= LEVEL_7);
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
    cluster.scheduler.runFor(2_000 + UNLOGGED_MS + NOTICE_MS);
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
