/**
 * Addresses that belong to different clusters, such as that of a node that was removed, and was
 * started again with an empty disk. A client that can reach only this one uses the wrong cluster.
 */
import type { Finding } from "../contract/findings.ts";

/** What a node with `--discover` names while it belongs to no cluster. It serves nobody. */
const UNASSIGNED = /^unassigned-\d+$/u;

export interface Place {
  readonly endpoint: string;
  readonly clusterId: string;
  /** How many members the cluster has. */
  readonly members: number;
  /** A node that has not begun may have a log, as from `--restore`, but lacks all later writes. */
  readonly data: keyof typeof RANKS;
}

const RANKS = { none: 0, "not-begun": 1, own: 2 } as const;

/** Returns the nodes to believe: a node without data never outvotes one with data. */
export function withMostData(places: readonly Place[]): readonly Place[] {
  const most = Math.max(...places.map(({ data }) => RANKS[data]));
  return places.filter(({ data }) => RANKS[data] === most);
}

/** The one that the caller means: that of most addresses with data, or else the larger one. */
export function mainCluster(places: readonly Place[]): string | undefined {
  const believed = withMostData(places);
  const votes = (clusterId: string): number =>
    believed.filter((place) => place.clusterId === clusterId).length;
  const [first] = believed.toSorted(
    (one, other) => votes(other.clusterId) - votes(one.clusterId) || other.members - one.members,
  );
  return first?.clusterId;
}

export function findOtherClusters(places: readonly Place[]): readonly Finding[] {
  const main = mainCluster(places);
  const rest = places.filter(({ clusterId }) => clusterId === main);
  const others = rest.map(({ endpoint }) => endpoint).join(", ");
  return places
    .filter(({ clusterId }) => clusterId !== main && !UNASSIGNED.test(clusterId))
    .map(({ endpoint, clusterId }) => ({
      level: "error",
      code: "other-cluster",
      nodeId: null,
      text: `${endpoint} belongs to cluster ${clusterId}, not to cluster ${main} of ${others}. New clients with all these addresses fail.`,
      advice:
        "Check which cluster has your data, and remove the addresses of the other one from your clients. If a removed node was restarted there, stop it.",
    }));
}
