/** Three machines, each with a server for data and a Sentinel, and those of this store. */

import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { clientOf, everybodyReady, serverScript } from "../../support/cluster-process.ts";
import { between, PeerNetwork } from "../../support/proxy/peer-network.ts";

/** After `cut`, the machine still reaches its clients, but not the other machines. */
export const FAULTS = ["kill", "hang", "cut", "restart"] as const;
export type Fault = (typeof FAULTS)[number];

export const IDS = [1, 2, 3] as const;
export const START_MS = 120_000;

export interface Machines {
  /** The ports in the order of `IDS`. */
  readonly dataPorts: readonly number[];
  readonly sentinelPorts: readonly number[];
  /** Makes the loss of this machine as bad as it can be. */
  prepare(id: number): Promise<void>;
  /** Resolves when the fault has happened; after a restart, when the processes are started. */
  strike(id: number): Promise<void>;
  /** Ends a hang or a cut, so that commands that were held up arrive. */
  heal(id: number): void;
  stop(): void;
}

export type StartMachines = (fault: Fault) => Promise<Machines>;

function portOf(address: string): number {
  return Number(address.split(":")[1]);
}

export async function startNodes(fault: Fault): Promise<Machines> {
  const network = new PeerNetwork();
  let elections = 0;
  const cluster = await createCluster({
    script: serverScript(),
    nodes: IDS.length,
    sentinel: true,
    onLine: (_id, line) => {
      if (line.includes('"starting an election"')) elections += 1;
    },
    ...(fault === "cut" ? { standBefore: network.standBefore.bind(network) } : {}),
  });
  cluster.startAll();
  await everybodyReady(cluster, { limitMs: START_MS });
  return {
    dataPorts: cluster.nodes.map(({ redis }) => portOf(redis)),
    sentinelPorts: cluster.nodes.map(({ sentinel }) => portOf(sentinel)),
    prepare: async (id) => {
      const client = clientOf(cluster);
      await client.members.transfer(id, { timeoutMs: START_MS });
      await client.close();
      await cluster.settled(START_MS);
    },
    strike: async (id) => {
      elections = 0;
      if (fault === "hang") cluster.process(id).signal("SIGSTOP");
      else if (fault === "cut") network.set(between([id], IDS), { kind: "held" });
      else await cluster.end(id, fault === "kill" ? "SIGKILL" : "SIGTERM");
      if (fault === "restart") cluster.start(id);
    },
    heal: (id) => {
      cluster.assertAlive();
      // Many elections show that the machine is too busy for the figures to mean much.
      console.log(`  elections since the fault: ${elections}`);
      network.heal();
      if (fault === "hang") cluster.process(id).signal("SIGCONT");
    },
    stop: () => {
      cluster.dispose();
      network.close();
    },
  };
}
