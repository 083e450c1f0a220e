/** Makes the disks, CPUs or links of all nodes slow at once. Nothing fails, and nothing is lost. */
import type { Cluster } from "../cluster.ts";
import { between, chance, fork } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";

export type Slowness =
  | { readonly kind: "disks"; readonly flushMsMin: number; readonly flushMsMax: number }
  | { readonly kind: "links"; readonly roundTripMs: number }
  /** Each process has 2 % of a core. */
  | { readonly kind: "cpus" };

/** As in production. The simulator's shorter limit stands for the loss of a connection. */
const PIECE_TIMEOUT_MS = 60_000;
const CPU_PERIOD_MS = 250;
const CPU_QUOTA_MS = 5;
/** How often other work, such as a garbage collection, uses up the quota of a period. */
const LOST_PERIOD_CHANCE = 0.3;

/** Returns a function that ends the slowness. */
export function slowDown(cluster: Cluster, slowness: Slowness): () => void {
  const { nodes, network, trace } = cluster;
  trace.note(`all ${slowness.kind} become slow`);
  network.pieceTimeoutMs = PIECE_TIMEOUT_MS;
  switch (slowness.kind) {
    case "disks":
      for (const { drive } of nodes) drive.slowFlushes = slowness;
      return () => {
        for (const { drive } of nodes) drive.slowFlushes = undefined;
      };
    case "links":
      network.distanceMs = slowness.roundTripMs / 2;
      return () => {
        network.distanceMs = 0;
      };
    case "cpus":
      return throttle(cluster);
  }
}

function throttle({ seed, scheduler, nodes }: Cluster): () => void {
  const random = fork(seed, "throttle");
  let isOver = false;
  const beginPeriod = (node: SimulatedNode): void => {
    if (isOver) return;
    node.stall(CPU_PERIOD_MS + (chance(random, LOST_PERIOD_CHANCE) ? 1 : -CPU_QUOTA_MS));
    scheduler.after(CPU_PERIOD_MS, () => beginPeriod(node));
  };
  for (const node of nodes) {
    // Each node is somewhere within a period, whose quota it has used up.
    const leftMs = between(random, 0, CPU_PERIOD_MS);
    node.stall(leftMs);
    scheduler.after(leftMs, () => beginPeriod(node));
  }
  return () => {
    isOver = true;
  };
}
