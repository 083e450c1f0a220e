/**
 * Damage to durable data, between two runs of a process. No guarantee survives the loss of the only
 * copy. So only one node's disk is damaged at a time, and the next one only after that node has
 * recovered: then a majority has all acknowledged writes. Other faults damage all disks in
 * different places, or all except the most complete one. A wrong state also costs a node its disk,
 * because the node starts again without data.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, chance } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { DAMAGE_KINDS, type DamageKind, damageDisk, loseAllData } from "./disk-damage.ts";
import { watchDispute } from "./disputes.ts";
import type { FaultKind, Strike, Striking } from "./faults.ts";
import { damageHelically } from "./helical-damage.ts";

const DOWN_MS_MAX = 800;
export const VOTERS_MIN = 3;

export function damageStrikes(striking: Striking): readonly (readonly [FaultKind, Strike])[] {
  const one = DAMAGE_KINDS.map((kind): readonly [FaultKind, Strike] => [
    kind,
    (random, victim) => {
      if (mayHurt(striking.cluster, victim)) hurt(striking, random, victim, kind);
    },
  ]);
  return [
    ...one,
    ["helical", helical(striking)],
    ["wrong-state", wrongState(striking)],
    ["engine-rot", rotEngine(striking)],
    ["most-disks", mostDisks(striking)],
  ];
}

/**
 * The data of an engine does not count as a copy, so it may be damaged at any time, and on all
 * nodes.
 */
function rotEngine({ cluster, later }: Striking): Strike {
  return (random) => {
    for (const node of cluster.nodes) {
      node.crash("everything");
      if (node.faults.rotEngine()) cluster.tally.count("engine-rot");
      later(between(random, 5, DOWN_MS_MAX), () => node.start());
    }
  };
}

/**
 * Deletes all data on all nodes except the most complete one. That node has all acknowledged writes
 * (section 5.4.3), and must lead until the others have them again. The founders find each other by
 * their settings. Members that were added later know the others only from their log, and would have
 * to be replaced, so the fault needs a cluster without membership changes.
 */
function mostDisks({ cluster, later }: Striking): Strike {
  return (random) => {
    const { nodes, tally } = cluster;
    if (nodes.length === 1 || cluster.hasChanged || !isSafe(cluster)) return;
    for (const node of nodes) node.crash("everything");
    const byLog = nodes.toSorted(
      ({ durable: one }, { durable: other }) =>
        other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex,
    );
    for (const [place, node] of byLog.entries()) {
      if (place > 0) node.faults.damage(loseAllData);
      later(between(random, 5, DOWN_MS_MAX), () => node.start());
    }
    tally.count("most-disks");
  };
}

/**
 * Gives one node a wrong state. The cluster must detect it by its hash, and the node must fetch the
 * state again.
 */
function wrongState({ cluster }: Striking): Strike {
  return (_random, victim) => {
    if (cluster.nodes.length < VOTERS_MIN || !isSafe(cluster)) return;
    // A node that is behind may need a snapshot, but gets none of a state that is in dispute.
    if (cluster.nodes.some(({ process }) => process?.replica.isCaughtUp !== true)) return;
    if (!victim.faults.corruptState()) return;
    cluster.tally.count("wrong-state");
    watchDispute(cluster, victim);
  };
}

/** Damages all disks at once, but leaves every entry intact on at least one of them. */
function helical({ cluster, later }: Striking): Strike {
  return (random) => {
    const { nodes, tally } = cluster;
    if (nodes.length === 1 || !isSafe(cluster)) return;
    for (const node of nodes) node.crash("everything");
    for (const [place, node] of nodes.entries()) {
      node.faults.damage((drive) => damageHelically(drive, place, nodes.length, random));
      later(between(random, 5, DOWN_MS_MAX), () => node.start());
    }
    tally.count("helical");
  };
}

/**
 * Whether all nodes have intact data. A cluster without any entries has nothing to repair a disk
 * from. After membership changes, the cluster must also be at rest, with at least three machines
 * that are all voters. Nobody may have asked for another change: if one of three disks is lost
 * while another member leaves, two of three are gone.
 */
export function isSafe(cluster: Cluster): boolean {
  const { nodes, hasChanged, openChanges } = cluster;
  if (nodes.some(({ faults, durable }) => faults.mayLackData || durable.lastIndex === 0))
    return false;
  if (!hasChanged) return true;
  return openChanges === 0 && nodes.length >= VOTERS_MIN && cluster.isAtRest;
}

/**
 * Whether this node's disk may be damaged, also during membership changes. With three voters, at
 * least two have all acknowledged writes, even while one is being added or removed.
 */
function mayHurt(cluster: Cluster, { id }: SimulatedNode): boolean {
  const { nodes, hasChanged, leader } = cluster;
  if (!hasChanged) return isSafe(cluster);
  if (nodes.some(({ faults }) => faults.mayLackData)) return false;
  const members = leader?.process?.replica.raft.configuration.members ?? [];
  const voters = members.filter(({ role }) => role === "voter");
  return voters.length >= VOTERS_MIN && voters.some((voter) => voter.id === id);
}

function hurt(
  { cluster, later }: Striking,
  random: SeededRandom,
  victim: SimulatedNode,
  kind: DamageKind,
): void {
  victim.crash(chance(random, 0.3) ? "nothing" : "everything");
  victim.drive.keepCopy();
  if (victim.faults.damage((drive) => damageDisk(kind, drive, random, victim.faults.intact))) {
    cluster.tally.count(kind);
    if (cluster.hasChanged) cluster.tally.count("damaged while members change");
  }
  later(between(random, 5, DOWN_MS_MAX), () => victim.start());
}
