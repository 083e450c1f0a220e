/** Long commands on an engine that needs longer to save their changes than to make them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeLease } from "../../../server/kv/index.ts";
import type { Checkpointer } from "../../../server/replica/index.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { MANY, PUSH_MANY, resultOf } from "./long-work.ts";
import { RedisCluster } from "./redis-cluster.ts";

const ENTRY_BYTES = 100 * 1024 * 1024;
const WORK_MS = 2_000;
const COMMANDS = 4;

class SlowCheckpointer implements Checkpointer {
  readonly found = undefined;
  unkeptBytes = 0;
  readonly unkeptMemoryBytes = 0;
  peakBytes = 0;
  /** Longer than the timeout of a request. */
  msPerEntry = 6_000;
  hangs = false;
  readonly #node: GuardedNode;

  constructor(node: GuardedNode) {
    this.#node = node;
    node.machine.onLongWork = () => {
      node.clock.workLong(WORK_MS);
      this.unkeptBytes += ENTRY_BYTES;
      this.peakBytes = Math.max(this.peakBytes, this.unkeptBytes);
    };
  }

  get steps(): number {
    return this.hangs ? 0 : Math.floor(this.#node.clock.now() / 500);
  }

  keep(_metadata: unknown, done: (error: undefined) => void): void {
    const bytes = this.unkeptBytes;
    this.#node.clock.after((this.msPerEntry * bytes) / ENTRY_BYTES, () => {
      this.unkeptBytes -= bytes;
      done(undefined);
    });
  }

  resume(): void {}
  discard(): void {}
  hurry(): void {}

  close(done: () => void): void {
    done();
  }
}

const checkpointers = new WeakMap<GuardedNode, SlowCheckpointer>();

class DiskCluster extends RedisCluster {
  override checkpointerFor(node: GuardedNode): SlowCheckpointer {
    const checkpointer = checkpointers.get(node) ?? new SlowCheckpointer(node);
    checkpointers.set(node, checkpointer);
    return checkpointer;
  }
}

for (const [disks, leaderMs, followerMs] of [
  ["all disks are slow", 6_000, 6_000],
  ["only the leader's disk is slow", 6_000, 1],
  ["only the followers' disks are slow", 1, 6_000],
] as const) {
  test(`unsaved changes of long commands do not pile up if ${disks}`, () => {
    const cluster = new DiskCluster(1);
    const { leader, follower, nodes } = cluster;
    for (const node of nodes) {
      cluster.checkpointerFor(node).msPerEntry = node === leader ? leaderMs : followerMs;
    }
    const replies = Array.from({ length: COMMANDS }, () => cluster.send(follower, [PUSH_MANY]));
    cluster.run(COMMANDS * 9_000);
    assert.deepEqual(
      replies,
      replies.map((_, at) => [`:${(at + 1) * MANY}`]),
    );
    assert.ok(cluster.areEqual());
    for (const node of nodes) assert.equal(cluster.checkpointerFor(node).peakBytes, ENTRY_BYTES);
  });
}

/** Keeps the leader's queue of long commands full. Returns how many of them `late` then lacks. */
function lagAfter(cluster: DiskCluster, late: GuardedNode, commands: number): number {
  const [other = assert.fail()] = cluster.followers.filter((node) => node !== late);
  const replies = Array.from({ length: commands }, () => cluster.send(other, [PUSH_MANY]));
  for (const reply of replies) {
    cluster.until("the next command is answered", () => reply.length > 0);
    assert.match(`${reply}`, /^:/u);
  }
  // Nodes that are level apply the last command in any order. A node that lags needs seconds.
  cluster.run(20);
  return cluster.leader.machine.revision - late.machine.revision;
}

test("a follower with a slower disk keeps up with a steady load of long commands", () => {
  const cluster = new DiskCluster(1);
  const { follower } = cluster;
  cluster.checkpointerFor(follower).msPerEntry = 12_000;
  assert.equal(lagAfter(cluster, follower, 10), 0);
});

test("a follower that has fallen behind catches up under a steady load of long commands", () => {
  const cluster = new DiskCluster(1);
  const { follower, nodes } = cluster;
  for (const node of nodes)
    cluster.checkpointerFor(node).msPerEntry = node === follower ? 14_000 : 1;
  assert.ok(lagAfter(cluster, follower, 6) >= 4);
  for (const node of nodes) cluster.checkpointerFor(node).msPerEntry = 6_000;
  assert.equal(lagAfter(cluster, follower, 10), 0);
});

test("a follower's disk slows long commands to half of the leader's pace at most", () => {
  const cluster = new DiskCluster(1);
  const { follower, nodes, scheduler } = cluster;
  for (const node of nodes)
    cluster.checkpointerFor(node).msPerEntry = node === follower ? 1e9 : 1_000;
  const fromMs = scheduler.nowMs;
  lagAfter(cluster, follower, 10);
  assert.ok(scheduler.nowMs - fromMs < 10 * 2 * (WORK_MS + 1_000));
});

test("small writes go on while a long command waits for a checkpoint", () => {
  const cluster = new DiskCluster(1);
  cluster.ask(cluster.follower, PUSH_MANY);
  const waiting = cluster.send(cluster.follower, [PUSH_MANY]);
  cluster.run(1_000);
  assert.equal(cluster.ask(cluster.follower, ["INCR", "n"]), ":1");
  assert.deepEqual(waiting, []);
});

test("a checkpoint that never ends delays a long command only up to the bound", () => {
  const cluster = new DiskCluster(1);
  for (const node of cluster.nodes) cluster.checkpointerFor(node).msPerEntry = 1e9;
  cluster.ask(cluster.follower, PUSH_MANY);
  const reply = cluster.send(cluster.follower, [PUSH_MANY]);
  // With the disk engine, the bound is a minute.
  cluster.run(55_000);
  assert.deepEqual(reply, []);
  cluster.run(10_000);
  assert.deepEqual(reply, [`:${2 * MANY}`]);
});

test("a checkpoint on a hanging disk is not waited for up to the bound", () => {
  const cluster = new DiskCluster(1);
  Object.assign(cluster.checkpointerFor(cluster.leader), { msPerEntry: 1e9, hangs: true });
  for (const node of cluster.followers) cluster.checkpointerFor(node).msPerEntry = 1;
  cluster.ask(cluster.follower, PUSH_MANY);
  const reply = cluster.send(cluster.follower, [PUSH_MANY]);
  cluster.run(4_000 + WORK_MS);
  assert.deepEqual(reply, [`:${2 * MANY}`]);
});

test("followers elect a leader before they begin a long entry that has waited", () => {
  const cluster = new DiskCluster(1);
  const { leader, follower, followers } = cluster;
  cluster.checkpointerFor(leader).msPerEntry = 1;
  cluster.ask(follower, PUSH_MANY);
  cluster.send(follower, [PUSH_MANY]);
  // The followers' checkpoints end after the leader's last message, and before their timeouts.
  cluster.run(5_850);
  leader.clock.end();
  cluster.run(1_000);
  assert.ok(followers.some(({ replica }) => replica.raft.role === "leader"));
});

test("followers with several long entries left elect a leader after the current one", () => {
  const cluster = new DiskCluster(1);
  const { leader, followers, nodes } = cluster;
  cluster.checkpointerFor(leader).msPerEntry = 1;
  cluster.ask(leader, PUSH_MANY);
  cluster.run(100);
  const working = new Set<GuardedNode>();
  for (const node of nodes) {
    node.machine.onLongWork = () => {
      working.add(node);
      node.clock.workLong(node === leader ? 1 : 4_000);
    };
  }
  for (let left = 3; left > 0; left -= 1) cluster.ask(leader, PUSH_MANY);
  cluster.until("the followers work", () => working.size === nodes.length);
  // These heartbeats wait in the followers' sockets, and look fresh after the work.
  cluster.run(500);
  leader.clock.end();
  cluster.run(3_500 + 1_500);
  assert.ok(followers.some(({ replica }) => replica.raft.role === "leader"));
});

test("a follower's checkpoint does not delay the end of a lease", () => {
  const cluster = new DiskCluster(1);
  const { leader, follower, nodes } = cluster;
  for (const node of nodes)
    cluster.checkpointerFor(node).msPerEntry = node === follower ? 12_000 : 1;
  resultOf(cluster, leader, encodeLease({ kind: "grant", lease: 7, ttlMs: 3_000 }));
  cluster.send(leader, [PUSH_MANY]);
  cluster.run(2_900);
  assert.equal(leader.machine.leaseCount, 1);
  cluster.run(600);
  assert.equal(leader.machine.leaseCount, 0);
});

test("a queue of long commands through the slowest follower has no unknown outcome", () => {
  const cluster = new DiskCluster(1);
  const { follower } = cluster;
  cluster.checkpointerFor(follower).msPerEntry = 12_000;
  const replies = Array.from({ length: 30 }, () => cluster.send(follower, [PUSH_MANY]));
  for (const reply of replies) {
    cluster.until("the next command is answered", () => reply.length > 0);
    assert.match(`${reply}`, /^(:|-TRYAGAIN:? overloaded)/u);
  }
  const applied = replies.filter((reply) => `${reply}`.startsWith(":")).length;
  assert.ok(applied >= 10, `${applied}`);
});

test("without a leader, another follower's checkpoint does not delay a refusal", () => {
  const cluster = new DiskCluster(1);
  const [slow, fast = assert.fail()] = cluster.followers;
  for (const node of cluster.nodes)
    cluster.checkpointerFor(node).msPerEntry = node === slow ? 1e9 : 1;
  cluster.ask(fast, PUSH_MANY);
  cluster.run(WORK_MS);
  cluster.network.conduct = () => ({ isLost: true, delayMs: 0 });
  cluster.run(1_000);
  const reply = cluster.send(fast, [["GET", "k"]]);
  cluster.run(6_000);
  assert.match(`${reply}`, /^-/u);
});
