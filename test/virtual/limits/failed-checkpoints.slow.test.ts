/** Nodes whose engine cannot save its checkpoints, on three replicas in virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Checkpointer } from "../../../server/replica/index.ts";
import { GuardedCluster, type GuardedNode } from "../divergence/guarded-cluster.ts";

/** Ten writes reach the limit on unsaved changes. */
const WRITE_BYTES = 103 * 1024 * 1024;

class FailingCheckpointer implements Checkpointer {
  readonly found = undefined;
  readonly steps = 0;
  readonly unkeptMemoryBytes = 0;
  fails = false;
  readonly #node: GuardedNode;
  #keptRevision = 0;

  constructor(node: GuardedNode) {
    this.#node = node;
  }

  get unkeptWrites(): number {
    return this.#node.machine.revision - this.#keptRevision;
  }

  get unkeptBytes(): number {
    return this.unkeptWrites * WRITE_BYTES;
  }

  keep(_metadata: unknown, done: (error: Error | undefined) => void): void {
    if (!this.fails) this.#keptRevision = this.#node.machine.revision;
    done(this.fails ? new Error("EIO") : undefined);
  }

  resume(): void {}
  discard(): void {}
  hurry(): void {}

  close(done: () => void): void {
    done();
  }
}

const checkpointers = new WeakMap<GuardedNode, FailingCheckpointer>();

class DiskCluster extends GuardedCluster {
  override checkpointerFor(node: GuardedNode): FailingCheckpointer {
    const checkpointer = checkpointers.get(node) ?? new FailingCheckpointer(node);
    checkpointers.set(node, checkpointer);
    return checkpointer;
  }

  override get logSizes(): GuardedCluster["logSizes"] {
    return { snapshotEntries: 1e9, segmentBytes: 1024 * 1024 };
  }

  /** Returns the different outcomes of some writes, in their order. */
  outcomesOf(count: number, through?: GuardedNode): readonly string[] {
    const outcomes = this.write(count, through);
    return [...new Set(outcomes.map((one) => (one.kind === "applied" ? one.kind : one.reason)))];
  }

  setFailing(nodes: readonly GuardedNode[], fails: boolean): void {
    this.run(100);
    for (const node of nodes) this.checkpointerFor(node).fails = fails;
  }

  recover(): void {
    this.setFailing(this.nodes, false);
    this.until("all are ready and equal", () => {
      return this.nodes.every(({ replica }) => replica.isReady) && this.areEqual();
    });
    assert.deepEqual(this.outcomesOf(30), ["applied"]);
  }
}

test("A single node refuses writes with the cause until a checkpoint succeeds", () => {
  const cluster = new DiskCluster(1, 1);
  const { leader } = cluster;
  cluster.setFailing([leader], true);
  assert.deepEqual(cluster.outcomesOf(30), ["applied", "unsaved"]);
  assert.equal(cluster.checkpointerFor(leader).unkeptWrites, 10);
  assert.deepEqual(
    [leader.replica.isReady, leader.replica.condition.checkpointTrouble],
    [false, "full"],
  );
  assert.equal(leader.read("linearizable")?.kind, "granted");
  cluster.recover();
});

test("A follower whose checkpoints fail stops taking writes, and the others go on", () => {
  const cluster = new DiskCluster(1);
  const [follower = assert.fail()] = cluster.followers;
  cluster.setFailing([follower], true);
  assert.deepEqual(cluster.outcomesOf(60), ["applied"]);
  cluster.run(2_000);
  assert.ok(cluster.checkpointerFor(follower).unkeptWrites < 20);
  assert.equal(follower.replica.isReady, false);
  cluster.recover();
});

test("A leader whose checkpoints fail transfers leadership", () => {
  const cluster = new DiskCluster(1);
  const { leader } = cluster;
  cluster.setFailing([leader], true);
  cluster.write(10);
  cluster.run(500);
  assert.notEqual(cluster.leader, leader);
  assert.deepEqual(cluster.outcomesOf(30), ["applied"]);
  cluster.recover();
});

test("If the checkpoints of all nodes fail, writes are refused and reads go on", () => {
  const cluster = new DiskCluster(1);
  cluster.setFailing(cluster.nodes, true);
  cluster.write(10);
  cluster.run(2_000);
  const { leader } = cluster;
  const [follower = assert.fail()] = cluster.followers;
  assert.deepEqual(cluster.outcomesOf(5, leader), ["unsaved"]);
  assert.deepEqual(cluster.outcomesOf(5, follower), ["disk-full"]);
  assert.equal(follower.read("linearizable")?.kind, "granted");
  assert.equal(cluster.leader, leader);
  cluster.recover();
});
