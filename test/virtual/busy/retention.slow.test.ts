/** The log that a member needs is kept while that pays, and while the disk has room. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../server/platform/limits.ts";
import type { GuardedNode, OwnSettings } from "../divergence/guarded-cluster.ts";
import { BusyCluster, KEYS } from "./busy-cluster.ts";

/** A full cluster, one of whose followers has been down for longer than a snapshot. */
class Absence extends BusyCluster {
  readonly absent: GuardedNode;
  readonly #neededFrom: number;

  constructor() {
    super();
    this.overwrite(2 * KEYS);
    this.absent = this.follower;
    this.#neededFrom = this.absent.replica.raft.lastIndex + 1;
    this.absent.kill();
    this.write(1);
    this.run(1_500);
    this.overwrite(1.25 * KEYS);
    for (const { storage } of this.others) {
      assert.ok((storage.snapshot?.metadata.index ?? 0) > this.#neededFrom + 10);
    }
  }

  override get logSizes(): BusyCluster["logSizes"] {
    return { ...super.logSizes, segmentBytes: 256 * KIB };
  }

  override get ownSettings(): OwnSettings {
    const snapshots = { everyBytes: MIB, heldBytesMax: MIB, largeSnapshotBytes: MIB };
    return { ...super.ownSettings, snapshots };
  }

  get others(): readonly GuardedNode[] {
    return this.nodes.filter((node) => node !== this.absent);
  }

  /** How many of the other nodes have the entries that the absent one lacks. */
  get keepers(): number {
    return this.others.filter(({ replica }) => replica.raft.firstIndex <= this.#neededFrom).length;
  }

  overwrite(count: number): void {
    this.offer(32, count / 32, () => this.put(this.leader));
    this.untilAnswered();
  }

  bringBack(): void {
    this.absent.restart();
    this.untilLevel(this.absent);
  }
}

test("A restarted member finds its log, which all nodes then remove", () => {
  const cluster = new Absence();
  assert.equal(cluster.keepers, 2);
  cluster.bringBack();
  assert.equal(cluster.snapshotsSent, 0);
  cluster.run(8_000);
  assert.equal(cluster.keepers, 0);
});

test("The next leader keeps the log of a member that is away", () => {
  const cluster = new Absence();
  const former = cluster.leader;
  former.replica.leave(() => {});
  cluster.run(10_000);
  assert.notEqual(cluster.leader, former);
  cluster.bringBack();
  assert.equal(cluster.snapshotsSent, 0);
});

test("A log that has become much larger than the snapshot is removed", () => {
  const cluster = new Absence();
  cluster.overwrite(3 * KEYS);
  assert.equal(cluster.keepers, 0);
  cluster.bringBack();
  assert.equal(cluster.snapshotsSent, 1);
});

test("A disk that runs short gives the log up without waiting for a snapshot", () => {
  const cluster = new Absence();
  cluster.leader.drive.isFull = true;
  cluster.run(1_000);
  assert.equal(cluster.keepers, 1);
});
