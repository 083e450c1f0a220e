/**
 * The id of a connection begins with the id of its node. A client behind a load balancer may name
 * a connection of another node, and must not hit a different one here.
 */

const IDS_PER_NODE = 10 ** 12;
/** Keeps every id a safe integer. */
const NODES = 9_000;

/** `number` counts the connections of the node. */
export function clientIdOf(nodeId: number, number: number): number {
  return (nodeId % NODES) * IDS_PER_NODE + (number % IDS_PER_NODE);
}

export function isOfSameNode(id: number, other: number): boolean {
  return Math.floor(id / IDS_PER_NODE) === Math.floor(other / IDS_PER_NODE);
}
