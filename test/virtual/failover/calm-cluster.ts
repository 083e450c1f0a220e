/** Production replicas in virtual time, which have no faults except the loss of leaders. */
import assert from "node:assert/strict";
import type { ReplicaTiming } from "../../../server/replica/options.ts";
import { Cluster } from "../simulation/cluster.ts";
import type { SimulatedNode } from "../simulation/node/node.ts";
import { drawShape } from "../simulation/shape.ts";

/** Every wait ends within this time, unless the cluster is stuck. */
const PATIENCE_MS = 30_000;
/** How long a killed node stays down. */
const DOWN_MS = 300;
/** A busy follower may be silent for this long. */
const AWAY_MS = 600;

export function calmCluster(seed: number, nodes = 3, times: Partial<ReplicaTiming> = {}): Cluster {
  const { timing, ...drawn } = drawShape(1);
  const shape = { ...drawn, nodes, diskMsMax: 2, pieceMs: 0, usesWire: false };
  return new Cluster(seed, { ...shape, timing: { ...timing, tickMs: 10, ...times } }, false);
}

export function runUntil(cluster: Cluster, isDone: () => boolean): void {
  const endMs = cluster.scheduler.nowMs + PATIENCE_MS;
  cluster.scheduler.runWhile(() => !isDone() && cluster.scheduler.nowMs < endMs);
  assert.ok(isDone());
}

export function nextLeader(cluster: Cluster, former?: SimulatedNode): SimulatedNode {
  runUntil(cluster, () => cluster.leader !== undefined && cluster.leader !== former);
  const { leader } = cluster;
  assert.ok(leader !== undefined);
  return leader;
}

/** Cuts the leader off until another one has committed an entry, and a little longer. */
export function cutOffLeader(cluster: Cluster, replaced: () => void): void {
  const { network, nodes } = cluster;
  const former = nextLeader(cluster);
  const links = nodes.flatMap(({ id }) =>
    id === former.id ? [] : [[id, former.id] as const, [former.id, id] as const],
  );
  for (const [from, to] of links) network.cut(from, to);
  const next = nextLeader(cluster, former);
  runUntil(cluster, () => {
    const { commitIndex, lastIndex } = next.process?.replica.raft ?? {};
    return commitIndex !== undefined && commitIndex === lastIndex;
  });
  replaced();
  cluster.scheduler.runFor(AWAY_MS);
  for (const [from, to] of links) network.mend(from, to);
}

/** Kills the leader, waits until the next one commits, and starts the old one as a follower. */
export function loseLeader(cluster: Cluster, replaced = (): void => {}): SimulatedNode {
  const former = nextLeader(cluster);
  former.crash("everything");
  const next = nextLeader(cluster, former);
  runUntil(cluster, () => {
    const { commitIndex, lastIndex } = cluster.leader?.process?.replica.raft ?? {};
    return commitIndex !== undefined && commitIndex === lastIndex;
  });
  replaced();
  cluster.scheduler.runFor(DOWN_MS);
  former.start();
  cluster.scheduler.runFor(DOWN_MS);
  return next;
}
