/**
 * Checks that a cluster without other faults elects a leader and commits while all nodes are slow.
 * Requests may time out meanwhile, so the log is judged instead of the answers.
 */
import type { Cluster } from "../cluster.ts";
import { between, chance, fork, pick } from "../environment/chance.ts";
import { type Slowness, slowDown } from "../faults/slowness.ts";
import { writeSteadily } from "../workload/steady-writer.ts";
import { promised } from "./violation.ts";

const COMMIT_MS_MAX = 60_000;
const COMMITS = 4;
const WRITE_EVERY_MS = 1_000;
const STEP_MS = 100;
/**
 * A simulated segment is full after a few batches, so one batch may wait for the five flushes that
 * prepare and begin the next. test/virtual/failover/ tries flushes of 3 s on segments of real size.
 */
const FLUSH_MS_MAX = 1_200;
const ROUND_TRIP_MS_MAX = 2_000;

export async function commitWhileSlow(cluster: Cluster): Promise<void> {
  const { seed, leader, tally } = cluster;
  const random = fork(seed, "slowness");
  const slowness = pick<Slowness>(random, [
    { kind: "disks", flushMsMin: between(random, 0, FLUSH_MS_MAX), flushMsMax: FLUSH_MS_MAX },
    { kind: "links", roundTripMs: between(random, 0.1, 1) * ROUND_TRIP_MS_MAX },
    { kind: "cpus" },
  ]);
  tally.count("all-slow");
  const endSlowness = slowDown(cluster, slowness);
  const stopWrites = writeSteadily(cluster, WRITE_EVERY_MS);
  if (chance(random, 0.5)) {
    leader?.crash("everything");
    leader?.start();
  }
  for (let commits = 0; commits < COMMITS; commits += 1) await nextCommit(cluster, slowness);
  endSlowness();
  await nextCommit(cluster, slowness);
  stopWrites();
}

async function nextCommit(cluster: Cluster, { kind }: Slowness): Promise<void> {
  const { scheduler } = cluster;
  const endMs = scheduler.nowMs + COMMIT_MS_MAX;
  for (const isCommitted = expectCommit(cluster); !isCommitted(); ) {
    promised("not-live", scheduler.nowMs < endMs, () => `no commit with slow ${kind}`);
    await scheduler.playFor(STEP_MS);
  }
}

/** Returns a function that says whether a leader has applied an entry that no member has now. */
export function expectCommit(cluster: Cluster): () => boolean {
  const ends = cluster.members.map(({ process }) => process?.replica.raft.lastIndex ?? 0);
  return () => (cluster.leader?.process?.machine.appliedIndex ?? 0) > Math.max(...ends);
}
