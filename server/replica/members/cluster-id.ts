/**
 * Computes the cluster id, which distinguishes the nodes of different clusters. It is a hash of the
 * token and the sorted first members, so every first member computes the same id without
 * communication.
 *
 * A single founder adds a random part, because no other founder must agree. Otherwise, a node that
 * lost its disk would create a second cluster with the id of the first one, which may have other
 * members by now, and clients could not distinguish the two.
 */
import { createHash, randomBytes } from "node:crypto";
import type { Member } from "../../../raft/index.ts";
import { isOfCluster } from "../../../storage/index.ts";

export function clusterIdOf(token: string, members: readonly Member[]): string {
  const sorted = members.toSorted((a, b) => a.id - b.id);
  const text = JSON.stringify([token, sorted.map(({ id, peerAddress }) => [id, peerAddress])]);
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}

const FOUNDING_BYTES = 6;
const FOUNDING = /-f[0-9a-f]{12}$/u;

/** Returns the random part for a cluster with one founder. */
export function mintFounding(): string {
  return `f${randomBytes(FOUNDING_BYTES).toString("hex")}`;
}

/**
 * Whether the same settings created both clusters, from the same backup if any. Clusters of older
 * versions have no random part.
 */
export function isFoundedAlike(other: string, own: string): boolean {
  return other !== own && isOfCluster({ clusterId: other }, own.replace(FOUNDING, ""));
}
