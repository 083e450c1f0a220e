/**
 * Checks that a load harms only those who cause it: it causes no election, and a small write of
 * another client succeeds after a bounded number of the load's writes. The limits that a load must
 * reach are those of production, so it gets a healthy cluster of its own.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { BUDGET_RECORDS, FEATURE_LEVEL_MAX } from "../../../../server/kv/index.ts";
import { MIB } from "../../../../server/platform/limits.ts";
import { Cluster } from "../cluster.ts";
import { chance, fork, pick, pickAny } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { productionShape, type Shape } from "../shape.ts";
import { BUDGET_ELEMENTS, LOAD_NAMES, LOADS, type Load, type LoadName } from "../workload/loads.ts";
import type { Intent } from "../workload/operation.ts";
import { encode } from "../workload/translation.ts";
import { NO_CONDITION } from "../workload/wishes.ts";
import { promised, require } from "./violation.ts";

const PATIENCE_MS = 120_000;
const THINK_MS = 100;
const BUDGET = { name: BUDGET_RECORDS.elementsMax, value: `${BUDGET_ELEMENTS}`, ttlMs: 0 };
const SMALL: Intent = {
  kind: "put",
  key: "bystander",
  value: "v",
  condition: NO_CONDITION,
  wantPrevious: false,
  stamp: undefined,
};

export async function writeBesideLoad({ seed, tally }: Cluster): Promise<void> {
  tally.count("load");
  await writeBeside(seed, pick(fork(seed, "kind of load"), LOAD_NAMES));
}

export async function writeBeside(seed: number, name: LoadName): Promise<void> {
  const random = fork(seed, "bystanders");
  const load = LOADS[name](random);
  const cluster = new Cluster(seed, loadShapeOf(random), false);
  const scene = new Scene(cluster, random, name);
  await scene.until(() => cluster.isAtRest && cluster.ledger.featureLevel === FEATURE_LEVEL_MAX);
  await cluster.scheduler.playFor(1_000);
  const { leader, nodes, ledger, network } = cluster;
  const loaded = chance(random, 0.5) ? leader : pickAny(random, nodes);
  require(leader !== undefined && loaded !== undefined, () => "a healthy cluster has no leader");
  await scene.write(leader, { kind: "system", write: { compares: [], changes: [BUDGET] } });
  const { terms } = ledger;
  network.bandwidth.mbitPerSecond = load.mbitPerSecond;
  scene.begin(load, loaded);
  while (scene.finished < load.connections * load.writesEach) {
    await cluster.scheduler.playFor(THINK_MS);
    const before = scene.finished;
    await scene.write(loaded, SMALL);
    const passed = scene.finished - before;
    promised("not-live", ledger.terms === terms, () => `${name} caused an election`);
    promised("not-live", passed <= load.passingMax, () => `${name}: a write waited for ${passed}`);
  }
}

export function loadShapeOf(random: SeededRandom): Shape {
  const shape = productionShape({ nodes: pick(random, [3, 3, 5]) });
  return {
    ...shape,
    hasAmpleDisk: true,
    storage: { segmentBytes: [4 * MIB], batchBytesMax: MIB },
    snapshots: { ...shape.snapshots, everyBytes: 64 * MIB, memoryBytesMax: 16 * MIB },
    long: { largeBytes: MIB, partBytes: MIB, workMs: pick(random, [50, 200]) },
  };
}

class Scene {
  /** The writes of the load that have succeeded. */
  finished = 0;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #name: string;

  constructor(cluster: Cluster, random: SeededRandom, name: string) {
    this.#cluster = cluster;
    this.#random = random;
    this.#name = name;
  }

  begin({ connections, writesEach, rampMs, intentOf }: Load, node: SimulatedNode): void {
    for (let at = 0; at < connections; at += 1) {
      const send = (left: number): void =>
        this.#send(node, intentOf(at), () => {
          this.finished += 1;
          if (left > 1) send(left - 1);
        });
      this.#cluster.scheduler.after((at * rampMs) / connections, () => send(writesEach));
    }
  }

  async write(node: SimulatedNode, intent: Intent): Promise<void> {
    let isApplied = false;
    this.#send(node, intent, () => {
      isApplied = true;
    });
    await this.until(() => isApplied);
  }

  async until(isSo: () => boolean): Promise<void> {
    const { scheduler } = this.#cluster;
    while (!isSo()) {
      promised("not-live", scheduler.nowMs < PATIENCE_MS, () => `${this.#name} did not end`);
      await scheduler.playFor(1);
    }
  }

  #send(node: SimulatedNode, intent: Intent, applied: () => void): void {
    const { ledger } = this.#cluster;
    const attempt = ledger.begin(intent, ledger.seen);
    this.#cluster.submit(node, encode(intent, attempt.id, this.#random), true, (outcome) => {
      ledger.told(attempt, outcome);
      const text = (): string => `${this.#name}: a write ended with ${JSON.stringify(outcome)}`;
      promised("not-live", outcome.kind === "applied", text);
      applied();
    });
  }
}
