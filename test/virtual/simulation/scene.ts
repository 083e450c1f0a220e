/**
 * A cluster for scripted tests, with three nodes on fast disks. It has a leader when the script
 * begins.
 */
import assert from "node:assert/strict";
import { FEATURE_LEVEL_MAX } from "../../../server/kv/index.ts";
import { isServed } from "../../../server/platform/features.ts";
import { Cluster } from "./cluster.ts";
import type { SimulatedNode } from "./node/node.ts";
import { drawShape, type Shape } from "./shape.ts";

const PATIENCE_MS = 5_000;
const STEP_MS = 1;

export class Scene {
  readonly cluster: Cluster;

  constructor(seed: number, changes: Partial<Shape> = {}, featureLevelMax = FEATURE_LEVEL_MAX) {
    const drawn = drawShape(seed);
    const timing = { ...drawn.timing, tickMs: 10, leaseDriftBound: undefined };
    const shape = {
      ...drawn,
      nodes: 3,
      diskMsMax: 0.5,
      pieceMs: 0,
      usesWire: true,
      timing,
      ...changes,
    };
    this.cluster = new Cluster(seed, shape, false);
    for (const node of this.cluster.nodes) node.featureLevelMax = featureLevelMax;
    this.until("a leader", () => this.cluster.leader !== undefined);
  }

  get leader(): SimulatedNode {
    const { leader } = this.cluster;
    assert.ok(leader !== undefined, "somebody leads");
    return leader;
  }

  until(what: string, isDone: () => boolean): void {
    const { scheduler } = this.cluster;
    const endMs = scheduler.nowMs + PATIENCE_MS;
    while (!isDone() && scheduler.nowMs < endMs) scheduler.runFor(STEP_MS);
    assert.ok(isDone(), `${what} within ${PATIENCE_MS} ms`);
  }

  /** A new cluster serves nobody if a founder goes away before this. */
  untilServed(): void {
    this.until("all nodes have a served level", () =>
      this.cluster.nodes.every(({ process }) => isServed(process?.machine.featureLevel ?? 0)),
    );
  }

  run(durationMs: number): void {
    this.cluster.scheduler.runFor(durationMs);
  }
}
