/** Says from outside whether the uptime must stand still, for early-expiry.ts. */
import type { Cluster } from "../cluster.ts";
import type { SimulatedNode } from "../node/node.ts";
import { ELECTION_TIMEOUT_MS } from "../shape.ts";

/** Nodes with shorter stalls are only slow, even if they never run at the same moment. */
const SLOW_MS_MAX = 1_000;

/** Whether the network or the disks let nothing commit, and no exception of the manual applies. */
export function isUncountedOutage(cluster: Cluster): boolean {
  const { nodes, network, longSteps, earlyExpiry } = cluster;
  // Late messages and copies make a leader hear members that are gone.
  const hasLateMessages = network.faults.delay > 0 || network.faults.duplicate > 0;
  if (hasLateMessages || longSteps.workMs > 0) return false;
  if (earlyExpiry.isDiskOutage) return true;
  const running = nodes.filter(({ process }) => (process?.clock.stallMs ?? Infinity) < SLOW_MS_MAX);
  const hearsMajority = ({ id, process }: SimulatedNode): boolean => {
    const voters = process?.replica.members.filter(({ role }) => role === "voter") ?? [];
    const heard = running.filter(
      (other) => voters.some((voter) => voter.id === other.id) && !network.isCut(other.id, id),
    );
    return heard.length > voters.length / 2;
  };
  return !running.some(hearsMajority);
}

/** A leader that was paused reads old answers first, and notices an outage only after them. */
export function isLeaderNoticing({ nodes }: Cluster): boolean {
  return nodes.some(
    (node) => node.isLeader && node.process?.clock.hasResumed(SLOW_MS_MAX, 2 * ELECTION_TIMEOUT_MS),
  );
}
