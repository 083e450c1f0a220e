/** A follower that applies or receives entries too slowly, on three replicas in virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import type { GuardedCluster, GuardedNode } from "./divergence/guarded-cluster.ts";
import { LONG_SCRIPT, PUSH_MANY } from "./limits/long-work.ts";
import { RedisCluster } from "./limits/redis-cluster.ts";

/** The request timeout of these clusters. */
const TIMEOUT_MS = 1_000;
const LOOK_MS = 20;

/** Takes no snapshots of its own accord, so the leader has every entry that a follower needs. */
class LongLogCluster extends RedisCluster {
  override get logSizes(): GuardedCluster["logSizes"] {
    return { snapshotEntries: 1e9, segmentBytes: 1024 * 1024 };
  }
}

/** Records how the readiness of each node changes while a client writes at the leader. */
class Scene {
  readonly cluster: GuardedCluster;
  readonly leader: GuardedNode;
  readonly slow: GuardedNode;
  readonly healthy: GuardedNode;
  /** The readiness of each node, without repetitions. */
  readonly readiness = new Map<GuardedNode, boolean[]>();
  answered = 0;
  #written = 0;

  constructor(cluster: GuardedCluster = new LongLogCluster(1)) {
    const [slow, healthy] = cluster.followers;
    assert(slow !== undefined && healthy !== undefined);
    this.cluster = cluster;
    this.leader = cluster.leader;
    this.slow = slow;
    this.healthy = healthy;
    cluster.until("all are ready", () => cluster.nodes.every(({ replica }) => replica.isReady));
    for (const node of cluster.nodes) this.readiness.set(node, [true]);
  }

  get snapshots(): number {
    return this.slow.lines.filter((line) => line === "installed a snapshot").length;
  }

  get entriesBehind(): number {
    return this.leader.replica.raft.appliedIndex - this.slow.replica.raft.appliedIndex;
  }

  /** Calls `step` once in each short interval. */
  run(durationMs: number, step = (): void => {}): void {
    for (let ms = 0; ms < durationMs; ms += LOOK_MS) {
      step();
      for (const [{ replica, clock }, seen] of this.readiness) {
        clock.deliver(() => {
          if (replica.isReady !== seen.at(-1)) seen.push(replica.isReady);
        });
      }
      this.cluster.run(LOOK_MS);
    }
  }

  /** Writes 50 values a second, to this many different keys. With 0, only the log grows. */
  write(durationMs: number, keys: number, valueBytes = 10): void {
    this.run(durationMs, () => {
      this.#written += 1;
      const value = Buffer.alloc(valueBytes, `${this.#written} `);
      const key = `key ${this.#written % keys}`;
      const condition = { kind: keys === 0 ? "exists" : "none" } as const;
      const command = encodePut({ key, value, type: "text", condition });
      this.leader.clock.deliver(() =>
        this.leader.replica.submit({ command, forward: true }, ({ kind }) => {
          assert.equal(kind, "applied");
          this.answered += 1;
        }),
      );
    });
  }

  /** Lets the slow node take this long for each entry. */
  slowDown(entryMs: number): void {
    const { machine, clock } = this.slow;
    const applyShort: typeof machine.applyShort = Object.getPrototypeOf(machine).applyShort;
    machine.applyShort = (entries, answer) => {
      if (entryMs > 0) clock.workLong(entryMs);
      return applyShort.call(machine, entries.slice(0, 1), answer);
    };
  }

  /** Lets the link to the slow node carry this many entries a second. */
  narrowLink(entriesPerSecond: number): void {
    const { network, scheduler } = this.cluster;
    let freeAtMs = 0;
    network.conduct = (message) => {
      if (message.kind !== "raft" || message.envelope.to !== this.slow.id) return undefined;
      const sent = message.envelope.message;
      if (sent.kind !== "append-entries") return undefined;
      const takesMs = (1_000 * sent.entries.length) / entriesPerSecond;
      freeAtMs = Math.max(freeAtMs + 1, scheduler.nowMs) + takesMs;
      return { isLost: false, delayMs: freeAtMs - scheduler.nowMs };
    };
  }

  /** Returns as soon as the slow node leads. */
  transfer(): void {
    const { cluster, leader, slow } = this;
    const wish = { kind: "transfer", to: slow.id } as const;
    leader.replica.askMembers({ wish, isDryRun: false }, () => {});
    cluster.until("the slow node leads", () => slow.replica.raft.role === "leader");
  }

  /** Returns how long the slow node stays unready after it has applied all entries. */
  msFromLevelToReady(): number {
    const { cluster, slow } = this;
    cluster.until("the follower is level", () => this.entriesBehind === 0);
    const levelMs = cluster.scheduler.nowMs;
    cluster.until("the follower is ready", () => slow.replica.isReady);
    return cluster.scheduler.nowMs - levelMs;
  }

  assertReadiness(ofSlow: readonly boolean[]): void {
    const seen = [this.leader, this.healthy, this.slow].map((node) => this.readiness.get(node));
    assert.deepEqual(seen, [[true], [true], ofSlow]);
  }
}

test("A follower behind a slow link is unready until it has caught up, and gets no large snapshot", () => {
  const scene = new Scene();
  const { cluster, slow } = scene;
  scene.narrowLink(10);
  scene.write(1_000, Number.POSITIVE_INFINITY, 1_000);
  assert.equal(slow.read("linearizable")?.kind, "refused");
  assert.deepEqual([slow.replica.isReady, slow.replica.condition.isLagging], [false, true]);
  assert.ok(slow.replica.condition.lagMs > TIMEOUT_MS);
  scene.run(8_000);
  scene.assertReadiness([true, false, true]);
  assert.deepEqual(
    [scene.snapshots, slow.replica.condition.lagMs, cluster.areEqual()],
    [0, 0, true],
  );
});

test("A follower without readers notices its lag", () => {
  const scene = new Scene();
  scene.narrowLink(10);
  scene.write(2 * TIMEOUT_MS, Number.POSITIVE_INFINITY);
  scene.assertReadiness([true, false]);
});

test("A follower whose lag a read can wait for stays ready", () => {
  const scene = new Scene();
  scene.narrowLink(10);
  for (let burst = 0; burst < 5; burst++) {
    scene.write(120, 1);
    scene.run(800);
  }
  scene.assertReadiness([true]);
});

test("A follower that returns from a partition is unready until it has caught up", () => {
  const scene = new Scene(new RedisCluster(1));
  const { cluster, slow } = scene;
  assert(cluster instanceof RedisCluster);
  cluster.switchLinks(slow, "cut");
  scene.write(500, 1);
  scene.run(2 * TIMEOUT_MS);
  scene.narrowLink(10);
  cluster.switchLinks(slow, "mend");
  // Repeated appends share the narrow link, so catching up takes from 5 to 12 s, by the seed.
  for (let ms = 0; ms < 30_000 && scene.readiness.get(slow)?.length !== 3; ms += LOOK_MS) {
    scene.run(LOOK_MS, () => assert.ok(!slow.replica.isReady || scene.entriesBehind === 0));
  }
  scene.assertReadiness([true, false, true]);
});

test("Only a node that has been ready since its start must keep up for a while", () => {
  const cluster = new LongLogCluster(1);
  const scene = new Scene(cluster);
  const { slow } = scene;
  cluster.switchLinks(slow, "cut");
  scene.write(2 * TIMEOUT_MS, Number.POSITIVE_INFINITY, 1_000);
  const former = slow.replica;
  slow.keepCopy();
  slow.startFromCopy();
  cluster.until("the follower has started", () => slow.replica !== former);
  cluster.network.conduct = (message) => {
    if (message.kind !== "raft" || message.envelope.to !== slow.id) return undefined;
    const isAppend = message.envelope.message.kind === "append-entries";
    return isAppend ? { isLost: false, delayMs: 1.2 * TIMEOUT_MS } : undefined;
  };
  cluster.switchLinks(slow, "mend");
  scene.write(8 * TIMEOUT_MS, Number.POSITIVE_INFINITY, 1_000);
  const { caughtUp, isLagging } = slow.replica.condition;
  assert.deepEqual({ caughtUp, isLagging }, { caughtUp: true, isLagging: true });
  assert.ok(scene.msFromLevelToReady() <= LOOK_MS);

  scene.write(TIMEOUT_MS, Number.POSITIVE_INFINITY, 1_000);
  assert.ok(scene.msFromLevelToReady() > 1.5 * TIMEOUT_MS);
});

test("A lagging node that wins a transfer is ready once it has applied the log that it had", () => {
  const scene = new Scene();
  const { cluster, slow } = scene;
  scene.slowDown(40);
  while (slow.replica.isReady && scene.answered < 500) scene.write(LOOK_MS, 10);
  scene.transfer();
  const { lastIndex, appliedIndex } = slow.replica.raft;
  assert.ok(lastIndex - appliedIndex > 10);
  const command = encodePut({ key: "later", value: "v", type: "text" });
  scene.run(4 * TIMEOUT_MS, () =>
    slow.clock.deliver(() => {
      slow.replica.submit({ command, forward: true }, () => {});
      assert.ok(!slow.replica.isReady || slow.replica.raft.appliedIndex >= lastIndex);
      assert.ok(slow.replica.isReady || slow.replica.raft.appliedIndex < lastIndex + 5);
    }),
  );
  assert.deepEqual([cluster.leader.id, scene.snapshots], [slow.id, 0]);
  assert.deepEqual(scene.readiness.get(slow), [true, false, true]);
});

test("A ready node that wins a transfer stays ready, however long it applies its log", () => {
  const scene = new Scene();
  const { slow } = scene;
  scene.slowDown(40);
  scene.write(0.8 * TIMEOUT_MS, 10);
  scene.transfer();
  scene.slowDown(100);
  scene.run(TIMEOUT_MS, () => assert.ok(slow.replica.isReady));
  assert.ok(slow.replica.raft.appliedIndex < slow.replica.raft.commitIndex);
});

test("A follower that applies slowly gets snapshots with pauses, stays unready and votes", () => {
  const scene = new Scene();
  const { cluster, leader, slow, healthy } = scene;
  scene.slowDown(50);
  scene.write(15_000, 10);
  assert.ok(scene.snapshots >= 2 && scene.snapshots <= 3, `${scene.snapshots} snapshots`);
  assert.ok(scene.entriesBehind < 300, `${scene.entriesBehind} entries behind`);
  assert.ok(scene.answered >= 749, "the majority is not slowed");
  scene.assertReadiness([true, false]);

  healthy.kill();
  const { snapshots, answered } = scene;
  scene.write(8_000, 10);
  scene.run(500);
  assert.ok(scene.snapshots > snapshots);
  assert.ok(scene.answered >= answered + 400, "the slow follower acknowledges all entries");

  scene.slowDown(0);
  cluster.until("the follower is ready", () => slow.replica.isReady);
  assert.equal(slow.machine.hash.value, leader.machine.hash.value);
  assert.deepEqual(slow.divergences, []);
});

test("A follower that has skipped its backlog starts again with its whole log", () => {
  const scene = new Scene();
  const { cluster, slow } = scene;
  scene.slowDown(50);
  while (scene.snapshots === 0 && cluster.scheduler.nowMs < 10_000) scene.write(LOOK_MS, 10);
  const { lastIndex, appliedIndex } = slow.replica.raft;
  assert.ok(scene.snapshots === 1 && lastIndex > appliedIndex);
  const former = slow.replica;
  slow.keepCopy();
  slow.startFromCopy();
  cluster.until("the follower has started", () => slow.replica !== former);
  assert.ok(slow.replica.raft.lastIndex > (slow.storage.snapshot?.metadata.index ?? lastIndex));
  cluster.until("all are equal", () => cluster.areEqual());
  assert.deepEqual(slow.divergences, []);
});

test("A follower behind a slow link gets a snapshot that is smaller than its backlog", () => {
  const scene = new Scene();
  scene.narrowLink(10);
  scene.write(4_000, 0, 1_000);
  assert.equal(scene.snapshots, 1);
  scene.assertReadiness([true, false]);
  scene.cluster.network.conduct = () => undefined;
  scene.cluster.until("all are equal", () => scene.cluster.areEqual());
});

test("Long work that holds all nodes alike makes no node unready", () => {
  const cluster = new RedisCluster(1);
  const scene = new Scene(cluster);
  cluster.longWorkMs = 3 * TIMEOUT_MS;
  const replies = cluster.send(scene.leader, [PUSH_MANY, LONG_SCRIPT, PUSH_MANY, PUSH_MANY]);
  let steps = 0;
  scene.run(18 * TIMEOUT_MS, () => {
    steps += 1;
    if (steps % 25 > 0) return;
    cluster.send(scene.leader, [["INCR", "small"]]);
    cluster.send(scene.slow, [["GET", "small"]]);
  });
  assert.match(`${replies}`, /^:\d+,:\d+,:\d+,:\d+$/u);
  scene.assertReadiness([true]);
});

test("A follower that needs much longer for each long command lags, and gets a snapshot", () => {
  const cluster = new LongLogCluster(1);
  const scene = new Scene(cluster);
  cluster.longWorkMs = 100;
  scene.slow.machine.onLongWork = () => scene.slow.clock.workLong(1_500);
  let steps = 0;
  scene.run(10_000, () => {
    steps += 1;
    if (steps % 25 === 0) cluster.send(scene.leader, [["DEL", "list"], PUSH_MANY]);
  });
  assert.ok(scene.slow.replica.condition.isLagging);
  assert.ok(scene.snapshots > 0);
  assert.deepEqual(scene.readiness.get(scene.leader), [true]);
});
