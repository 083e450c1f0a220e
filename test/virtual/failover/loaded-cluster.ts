/** Production replicas with their default timeouts, under a steady load, in virtual time. */
import assert from "node:assert/strict";
import { expectCommit } from "../simulation/checks/slow-liveness.ts";
import { Cluster } from "../simulation/cluster.ts";
import type { SimulatedNode } from "../simulation/node/node.ts";
import { productionShape } from "../simulation/shape.ts";
import { writeSteadily } from "../simulation/workload/steady-writer.ts";

const WRITE_EVERY_MS = 200;
const STEP_MS = 10;
const RESUME_MS_MAX = 60_000;

export class LoadedCluster {
  readonly cluster: Cluster;
  readonly stopWrites: () => void;

  constructor(seed: number, options?: Parameters<typeof productionShape>[0]) {
    this.cluster = new Cluster(seed, productionShape(options), false);
    this.stopWrites = writeSteadily(this.cluster, WRITE_EVERY_MS);
  }

  get leader(): SimulatedNode {
    return this.cluster.leader ?? assert.fail(`seed ${this.cluster.seed}: nobody leads`);
  }

  get follower(): SimulatedNode {
    return this.cluster.nodes.find((node) => node !== this.leader) ?? assert.fail();
  }

  run(durationMs: number): void {
    this.cluster.scheduler.runFor(durationMs);
  }

  /** Returns how long it took. */
  until(what: string, isDone: () => boolean, limitMs = RESUME_MS_MAX): number {
    for (let tookMs = 0; tookMs <= limitMs; tookMs += STEP_MS) {
      if (isDone()) return tookMs;
      this.run(STEP_MS);
    }
    return assert.fail(`seed ${this.cluster.seed}: not within ${limitMs} ms: ${what}`);
  }

  untilCommit(): number {
    return this.until("a commit", expectCommit(this.cluster));
  }

  assertKeepsLeader(durationMs: number): void {
    const { leader, cluster } = this;
    const { terms } = cluster.ledger;
    this.run(durationMs);
    const isKept = cluster.leader === leader && cluster.ledger.terms === terms;
    assert.ok(isKept, `seed ${cluster.seed}: the leader was not kept`);
  }
}
