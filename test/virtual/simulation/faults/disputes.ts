/**
 * An operator who ends a dispute about the state that the members cannot end. While no state has a
 * majority, nobody gets a snapshot, because it could spread the wrong one (docs/design/replica.md).
 * So a voter that was away until the log went on without it cannot decide. The logs of a simulation
 * are short, so this takes only a moment.
 *
 * The operator acts in this case alone. In all others, the members must find the wrong state.
 */
import type { Cluster } from "../cluster.ts";
import type { SimulatedNode } from "../node/node.ts";

const LOOK_MS = 1_000;
const DOWN_MS = 100;

/** Watches a node with a wrong state for as long as it has it, even after the faults have ended. */
export function watchDispute(cluster: Cluster, wrong: SimulatedNode): void {
  const { scheduler, tally, trace } = cluster;
  scheduler.after(LOOK_MS, () => {
    if (wrong.running?.machine.isCorrupt !== true) return;
    if (!isUndecidable(cluster, wrong)) {
      watchDispute(cluster, wrong);
      return;
    }
    tally.count("a dispute was decided");
    trace.note(`an operator restarts node ${wrong.id}, whose state is wrong`);
    // Only the memory is wrong, so the disk gives the right state.
    wrong.crash("everything");
    scheduler.after(DOWN_MS, () => wrong.start());
  });
}

/**
 * Whether so many voters need a snapshot that the others with the right state are no majority.
 * Those that are away may still decide when they are back.
 */
function isUndecidable({ leader }: Cluster, wrong: SimulatedNode): boolean {
  const replica = leader?.process?.replica;
  if (replica?.trust !== "disputed") return false;
  const { configuration, progress, firstIndex } = replica.raft;
  const voters = configuration.members.filter(({ role }) => role === "voter");
  const able = voters.filter(({ id }) => {
    const peer = progress.find((candidate) => candidate.id === id);
    const needsSnapshot = peer?.active === true && peer.nextIndex < firstIndex;
    return id !== wrong.id && !needsSnapshot;
  });
  return 2 * able.length <= voters.length;
}
