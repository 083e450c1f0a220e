/** Tests the operator who ends a dispute about the state that the members cannot end. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedNode } from "../node/node.ts";
import { Scene } from "../scene.ts";
import { BareClient } from "../workload/bare-client.ts";
import { watchDispute } from "./disputes.ts";

const POLITE = { duplicate: 0, badSequence: 0 };
const SEEDS = [1, 2, 3];

/** The leader has a wrong state, and one of the others is away from then on. */
class DisputeScene extends Scene {
  readonly victim: SimulatedNode;
  readonly absent: SimulatedNode;
  readonly #clients: readonly BareClient[];

  constructor(seed: number, needsSnapshot: boolean) {
    super(seed, {
      snapshots: {
        everyEntries: needsSnapshot ? 20 : 1_000,
        everyBytes: 1e9,
        smallSegmentsMax: 64,
        retainedEntries: 0,
        heldBytesMax: 0,
        memoryBytesMax: 0,
      },
      storage: { segmentBytes: [16 * 1024], batchBytesMax: 16 * 1024 },
      clients: 0,
      mixesEngines: false,
      thinkMs: 5,
    });
    const { cluster } = this;
    this.#clients = [1, 2, 3].map(
      (id) => new BareClient(id, cluster, POLITE, { lists: 0, store: 0, collections: 0 }),
    );
    this.untilServed();
    this.until("all have caught up", () =>
      cluster.nodes.every(({ process }) => process?.replica.isCaughtUp === true),
    );
    this.victim = this.leader;
    const absent = cluster.nodes.find((node) => node !== this.victim);
    assert.ok(absent !== undefined);
    this.absent = absent;
    const { lastIndex } = cluster.ledger;
    absent.crash("everything");
    const isLeftBehind = () => (this.victim.process?.replica.raft.firstIndex ?? 0) > lastIndex + 1;
    if (needsSnapshot) this.until("the log goes on without one member", isLeftBehind);
    assert.ok(this.victim.faults.corruptState());
    watchDispute(cluster, this.victim);
    this.until("two states differ", () => this.victim.process?.replica.trust === "disputed");
    for (const client of this.#clients) client.stop();
  }

  untilWhole(): void {
    this.until("all are whole", () =>
      this.cluster.nodes.every(
        ({ process, faults }) => process?.replica.trust === "trusted" && !faults.mayLackData,
      ),
    );
  }
}

for (const seed of SEEDS) {
  test(`a third member that needs a snapshot leaves the decision to people (seed ${seed})`, () => {
    const scene = new DisputeScene(seed, true);
    const { cluster, absent, victim } = scene;
    scene.run(3_000);
    assert.ok(victim.faults.isDeceived, "nobody decides while the third may come back");
    absent.start();
    scene.untilWhole();
    assert.equal(cluster.tally.of("a dispute was decided"), 1);
    assert.equal(cluster.tally.of("wrong state given up"), 0);
  });

  test(`a third member that finds its entries decides itself (seed ${seed})`, () => {
    const scene = new DisputeScene(seed, false);
    const { cluster, absent } = scene;
    absent.start();
    scene.untilWhole();
    assert.equal(cluster.tally.of("a dispute was decided"), 0);
    assert.equal(cluster.tally.of("wrong state given up"), 1);
  });
}
