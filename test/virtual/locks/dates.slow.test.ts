/** Tests that keys, tokens and delays end at their dates, whatever happens to the cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { packFields, type QueueChange } from "../../../server/kv/index.ts";
import { calmCluster, nextLeader, runUntil } from "../failover/calm-cluster.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { handOver } from "../simulation/faults/sickness.ts";
import {
  ALL,
  HOUR_MS,
  Holders,
  LEASES,
  OUTAGE_MS,
  OUTAGES,
  put,
  restart,
  send,
  setErrors,
  TTL_MS,
  write,
} from "./holders.ts";

const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;

function aliveAfterWrite(holders: Holders): readonly string[] {
  write(holders.cluster, put("free 2"));
  return holders.alive();
}

/** Returns what `look` sees in the first read that the leader grants. */
function firstRead<Seen>(cluster: Cluster, look: () => Seen): Seen {
  const seen: Seen[] = [];
  const read = (): void =>
    cluster.read(nextLeader(cluster), READ, ({ kind }) => {
      if (kind === "granted") seen.push(look());
      else cluster.scheduler.after(1, read);
    });
  read();
  runUntil(cluster, () => seen.length > 0);
  return seen[0] ?? assert.fail();
}

function processOf(cluster: Cluster) {
  return nextLeader(cluster).process ?? assert.fail();
}

/** Runs until the moment at which the leader would open its ports. */
function newCluster(nodes: number): Cluster {
  const cluster = calmCluster(1, nodes);
  runUntil(cluster, () => (cluster.leader?.process?.machine.featureLevel ?? 0) > 0);
  return cluster;
}

test("The first write of a new cluster ends at its date, although an outage follows at once", () => {
  for (const nodes of [1, 3]) {
    const cluster = newCluster(nodes);
    write(cluster, put("first"));
    for (const node of cluster.nodes) node.crash("nothing");
    cluster.scheduler.runFor(OUTAGE_MS);
    for (const node of cluster.nodes) node.start();
    write(cluster, put("free 2"));
    assert.equal(processOf(cluster).machine.reader.get("first"), undefined);
  }
});

test("Clocks and outages use no revision", () => {
  const cluster = newCluster(3);
  write(cluster, put("first", HOUR_MS));
  for (const node of cluster.nodes) node.crash("everything");
  cluster.scheduler.runFor(OUTAGE_MS);
  for (const node of cluster.nodes) node.start();
  assert.equal(
    firstRead(cluster, () => processOf(cluster).machine.revision),
    1,
  );
});

test("The first read after an outage finds a lock with the time that it had left", () => {
  const holders = new Holders(1);
  const { cluster } = holders;
  restart(holders);
  const leftMs = firstRead(cluster, () => {
    const { machine, replica } = processOf(cluster);
    return (machine.reader.lock("lock")?.expiresAt ?? 0) - replica.clusterTime;
  });
  assert.ok(leftMs > TTL_MS - 1_000 && leftMs <= TTL_MS, `${leftMs} ms`);
});

test("Frequent changes of leader keep no dead holder's lease or lock", () => {
  const holders = new Holders(1);
  const { cluster } = holders;
  const endMs = cluster.scheduler.nowMs + 2 * TTL_MS;
  while (cluster.scheduler.nowMs < endMs) {
    handOver(cluster, holders.followers[0]?.id ?? 0);
    holders.run(700);
  }
  assert.deepEqual(holders.alive(), []);
});

for (const [name, outage] of Object.entries(OUTAGES)) {
  test(`A delayed job is due, and both kinds of claim last, when ${name}`, () => {
    const holders = new Holders(1);
    const { cluster } = holders;
    const change = (wanted: QueueChange<string>) =>
      write(cluster, {
        kind: "operation",
        operation: { kind: "change-queue", key: "jobs", change: wanted },
      });
    const claimed = (limit: number, hasReceipts: boolean): number => {
      const rest = { bytesMax: 1_000, onlyPending: false, deadLetter: undefined };
      const result = change({ does: "claim", visibilityMs: TTL_MS, hasReceipts, limit, ...rest });
      return result.kind === "elements" ? result.items.length : assert.fail(result.kind);
    };
    for (const delayMs of [0, 0, TTL_MS]) {
      change({ does: "add", value: packFields(["value", "job"]), delayMs });
    }
    assert.deepEqual([claimed(1, true), claimed(1, false), claimed(9, true)], [1, 1, 0]);
    outage(holders);
    assert.equal(claimed(9, true), 1);
    holders.run(TTL_MS + 1_000);
    assert.equal(claimed(9, true), 3);
  });
}

for (const errorMs of [HOUR_MS, -HOUR_MS]) {
  test(`One clock that is wrong by ${errorMs} ms ends nothing early, and hides no outage`, () => {
    for (const wrong of [0, 1, 2]) {
      const holders = new Holders(1);
      setErrors(holders, ...[0, 1, 2].map((at) => (at === wrong ? errorMs : 0)));
      restart(holders, TTL_MS - 3_000);
      assert.deepEqual(aliveAfterWrite(holders), ALL);
      holders.run(3_000);
      assert.deepEqual(holders.alive(), LEASES);
    }
  });
}

test("Clocks that disagree count the time for which a majority vouches", () => {
  const holders = new Holders(1);
  holders.cluster.earlyExpiry.areClocksWrong = true;
  setErrors(holders, -4_000, 0, HOUR_MS);
  restart(holders, TTL_MS);
  assert.deepEqual(aliveAfterWrite(holders), ALL, "the slower of the closest two clocks counts");
  holders.run(4_000);
  assert.deepEqual(holders.alive(), LEASES);
  write(holders.cluster, put("free 1"));
  restart(holders);
  assert.deepEqual(aliveAfterWrite(holders), LEASES, "and so it does in the next outage");
});

test("An outage counts again as soon as a wrong clock is outvoted", () => {
  const holders = new Holders(1);
  const [wrong = assert.fail()] = holders.followers;
  const former = nextLeader(holders.cluster);
  wrong.wallClockErrorMs = HOUR_MS;
  former.crash("everything");
  assert.deepEqual(aliveAfterWrite(holders), ALL);
  former.start();
  holders.run(5_000);
  restart(holders);
  assert.deepEqual(aliveAfterWrite(holders), LEASES);
});

test("A failover between two clocks that disagree does not wait long for the third", () => {
  const tookMs = [0, HOUR_MS].map((errorMs) => {
    const holders = new Holders(1);
    const { scheduler } = holders.cluster;
    const [wrong = assert.fail()] = holders.followers;
    wrong.wallClockErrorMs = errorMs;
    const fromMs = scheduler.nowMs;
    nextLeader(holders.cluster).crash("everything");
    aliveAfterWrite(holders);
    return scheduler.nowMs - fromMs;
  });
  const [agreed = 0, disagreed = 0] = tookMs;
  assert.ok(disagreed <= 2 * agreed + 100, `${tookMs}`);
});

test("An outage counts while the disk is full, and ends no lease once there is room", () => {
  const holders = new Holders(1, 1);
  const { cluster } = holders;
  const leader = nextLeader(cluster);
  const { replica } = processOf(cluster);
  leader.drive.isFull = true;
  while (replica.isReady) {
    send(cluster, put("free 2"), () => {});
    holders.run(2);
  }
  const deadline = replica.clusterTime + OUTAGE_MS;
  leader.stall(OUTAGE_MS + 100);
  holders.run(OUTAGE_MS + 100);
  assert.ok(firstRead(cluster, () => replica.clusterTime) >= deadline);
  holders.run(TTL_MS);
  leader.drive.isFull = false;
  runUntil(cluster, () => replica.isReady);
  assert.deepEqual(aliveAfterWrite(holders), LEASES);
});
