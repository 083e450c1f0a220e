/** The servers of a queue, as far as a run needs them, and those of this store. */
import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "../../../../raft/index.ts";
import { type Cluster, withCluster } from "../../support/cluster-process.ts";
import { killAndRestart } from "../../support/outages.ts";

export interface Servers {
  /** Where the Sentinels listen. */
  readonly ports: readonly string[];
  /** Returns the number of the server to kill next. */
  choose(random: SeededRandom): Promise<number>;
  /** Kills a server, and starts it again after `deadMs` at the earliest. */
  crash(id: number, deadMs: number): Promise<void>;
}

export type WithServers = <Result>(use: (servers: Servers) => Promise<Result>) => Promise<Result>;

export const VICTIMS = ["leader", "any"] as const;
type Victim = (typeof VICTIMS)[number];

const NODES = 3;
/** With a killed node, and on a slow machine. */
const LEADER_MS = 120_000;

export function threeNodes(victim: Victim): WithServers {
  return (use) =>
    withCluster({ nodes: NODES }, (cluster) =>
      use({
        ports: cluster.nodes.map(({ redis }) => redis.split(":")[1] ?? ""),
        choose: async (random) =>
          victim === "any"
            ? await anyNode(cluster, random)
            : (await cluster.settled(LEADER_MS)).nodeId,
        crash: (id, deadMs) => killAndRestart(cluster, [id], () => sleep(deadMs)),
      }),
    );
}

async function anyNode(cluster: Cluster, random: SeededRandom): Promise<number> {
  // On a slow machine, a node may not know the leader, or have no time to say it.
  const one = 1 + random.below(NODES);
  const isLeader = random.below(2) === 0;
  const leader = isLeader ? (await cluster.status(one))?.leaderId : undefined;
  return leader || one;
}
