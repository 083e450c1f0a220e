/** Tests followers that need a snapshot. Each test has its own script. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedNode } from "./node/node.ts";
import { Scene } from "./scene.ts";
import { drawShape } from "./shape.ts";
import { BareClient } from "./workload/bare-client.ts";

const POLITE = { duplicate: 0, badSequence: 0 };
const KIB = 1024;

/**
 * A cluster with many writes and a short log, so that a node needs a snapshot after a short
 * absence.
 */
class SnapshotScene extends Scene {
  constructor(seed: number) {
    // A follower that lags by the timeout of a request asks for a snapshot itself (catch-up.ts).
    const times = { tickMs: 10, leaseDriftBound: undefined, requestTimeoutMs: 60_000 };
    super(seed, {
      timing: { ...drawShape(seed).timing, ...times },
      snapshots: {
        everyEntries: 20,
        everyBytes: 1e9,
        smallSegmentsMax: 64,
        retainedEntries: 5,
        heldBytesMax: 1e9,
        memoryBytesMax: 0,
      },
      storage: { segmentBytes: [64 * KIB], batchBytesMax: 64 * KIB },
      clients: 0,
      keys: 10,
      thinkMs: 5,
      valueBytesMax: 3 * KIB,
    });
    this.untilServed();
  }

  /** Returns a node that is not the leader. */
  get follower(): SimulatedNode {
    const follower = this.cluster.nodes.find((node) => node !== this.leader);
    assert.ok(follower !== undefined);
    return follower;
  }

  /** Returns the follower's progress according to the leader. */
  progressOf({ id }: SimulatedNode) {
    const progress = this.leader.process?.replica.raft.progress.find((peer) => peer.id === id);
    assert.ok(progress !== undefined, `node ${id} is followed`);
    return progress;
  }
}

test("a slow follower under load gets one snapshot, then goes on with the log", () => {
  const scene = new SnapshotScene(11);
  const { cluster, follower } = scene;
  const clients = [1, 2, 3].map(
    (id) => new BareClient(id, cluster, POLITE, { lists: 0, store: 0, collections: 0 }),
  );
  follower.crash("nothing");
  scene.until("the log goes on without it", () => {
    const { firstIndex = 0 } = scene.leader.process?.replica.raft ?? {};
    return firstIndex > scene.progressOf(follower).matchIndex + 1;
  });
  follower.start();
  follower.drive.latencyMsMax = 400;
  scene.run(10_000);
  const sent = cluster.tally.of("snapshot sent");
  assert.equal(sent, 1, "the next one would come too late as well");
  assert.equal(scene.progressOf(follower).state, "replicate");
  for (const client of clients) client.stop();
});

test("a follower with a full disk is sent few snapshots, and catches up once it has room", () => {
  const scene = new SnapshotScene(5);
  const { cluster, follower } = scene;
  const client = new BareClient(1, cluster, POLITE, { lists: 0, store: 0, collections: 0 });
  follower.crash("nothing");
  scene.until("the log goes on without it", () => {
    const { firstIndex = 0 } = scene.leader.process?.replica.raft ?? {};
    return firstIndex > scene.progressOf(follower).matchIndex + 1;
  });
  follower.start();
  follower.drive.isFull = true;
  scene.run(10_000);
  client.stop();
  const sent = cluster.tally.of("snapshot sent");
  assert.ok(sent > 0 && sent <= 8, `${sent} snapshots in ten seconds`);
  follower.drive.isFull = false;
  scene.until("it has all", () => {
    return scene.progressOf(follower).matchIndex === scene.leader.process?.replica.raft.lastIndex;
  });
});
