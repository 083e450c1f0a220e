/**
 * Checks that a transfer, or a clean stop of the leader, refuses no write at the other nodes of a
 * healthy cluster, and keeps the order of each node's writes. The timeouts are those of production,
 * so the scene has a cluster of its own.
 */
import { FEATURE_LEVEL_MAX } from "../../../../server/kv/index.ts";
import { CLIENT_LATENCY_MS_MAX, Cluster } from "../cluster.ts";
import { between, fork, pick, pickAny } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Attempt } from "../workload/operation.ts";
import { writeOnce, writeSteadily } from "../workload/steady-writer.ts";
import { loadShapeOf } from "./bystanders.ts";
import { promised, require } from "./violation.ts";

export const WAYS = ["transfer", "stop"] as const;
type Way = (typeof WAYS)[number];

interface Write {
  readonly node: SimulatedNode | undefined;
  applied?: Attempt;
}

const DELAY_MS_MAX = 80;
const PAUSE_MS_MAX = 6;
const START_MS = 4_000;
const WARM_EVERY_MS = 50;
/** The writes go on for this time before the change, and for twice as long after it. */
const LOAD_MS = 500;
const ANSWERS_MS = 2_000;

/** `delayMs` is the time of a message from one node to another. By default the seed chooses. */
export async function changeLeader(seed: number, way?: Way, delayMs?: number): Promise<void> {
  const random = fork(seed, "planned change");
  const cluster = new Cluster(seed, loadShapeOf(random), false);
  const { scheduler, nodes, network, ledger } = cluster;
  way ??= pick(random, WAYS);
  network.distanceMs = delayMs ?? DELAY_MS_MAX ** between(random, 0, 1);
  // The longest delays are beyond what the default timeout suits, where an idle leader may
  // step down by itself.
  const stopWarming = writeSteadily(cluster, WARM_EVERY_MS);
  await scheduler.playFor(START_MS);
  stopWarming();
  const { leader } = cluster;
  require(leader !== undefined, () => "a healthy cluster has no leader");
  require(ledger.featureLevel === FEATURE_LEVEL_MAX, () => "a healthy cluster has no level");
  const others = nodes.filter((node) => node !== leader);
  const writes: Write[] = [];
  const writeFor = async (durationMs: number): Promise<void> => {
    for (const endMs = scheduler.nowMs + durationMs; scheduler.nowMs < endMs; ) {
      const write: Write = { node: pickAny(random, others) };
      writes.push(write);
      writeOnce(cluster, write.node, random, (attempt) => {
        write.applied = attempt;
      });
      // A write reaches its node before the next one is sent.
      await scheduler.playFor(CLIENT_LATENCY_MS_MAX + between(random, 0, PAUSE_MS_MAX));
    }
  };
  await writeFor(LOAD_MS);
  const { process } = leader;
  if (way === "stop") leader.stop(2 * LOAD_MS + ANSWERS_MS);
  else {
    const wish = { kind: "transfer", to: pickAny(random, others)?.id } as const;
    process?.clock.deliver(() => process.replica.askMembers({ wish, isDryRun: false }, () => {}));
  }
  await writeFor(2 * LOAD_MS);
  const hasChanged = cluster.leader !== leader;
  await scheduler.playFor(ANSWERS_MS);
  const scene = `a ${way} of the leader, with a delay of ${network.distanceMs.toFixed(1)} ms`;
  promised("not-live", hasChanged, () => `the leader stayed after ${scene}`);
  const failed = writes.filter(({ applied }) => applied === undefined).length;
  promised("not-live", failed === 0, () => `${failed} writes failed beside ${scene}`);
  for (const node of others) {
    const attempts = writes.flatMap((write) => (write.node === node && write.applied) || []);
    const logged = attempts.toSorted((a, b) => a.index - b.index || a.ordinal - b.ordinal);
    const isInOrder = logged.every((attempt, at) => attempt === attempts[at]);
    promised(
      "not-linearizable",
      isInOrder,
      () => `${scene} reordered the writes of node ${node.id}`,
    );
  }
}
