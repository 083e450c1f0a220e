/** Kills leaders at equal distances in the jobs that a run adds. */
import { setTimeout as sleep } from "node:timers/promises";
import { count, seed, type ValuesOf } from "../../../../loadtest/options.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { type Cluster, PATIENCE_MS, until } from "../../support/cluster-process.ts";
import { killAndRestart } from "../../support/outages.ts";

export const STALL_MS = 6 * PATIENCE_MS;
const DEAD_MS_SPREAD = 1_000;

export const OPTIONS = {
  jobs: count("how many jobs to add", 100_000),
  kills: count("how often the leader is killed meanwhile", 20),
  seed: seed(),
} as const;

export type Options = ValuesOf<typeof OPTIONS>;

/** Both count jobs. The producers raise `added`. */
export type Progress = Record<"added" | "nextKillAt", number>;

export async function killLeaders(
  cluster: Cluster,
  { jobs, kills, seed }: Options,
  progress: Progress,
  findLeader: () => Promise<{ readonly nodeId: number }>,
): Promise<void> {
  const random = new SeededRandom(seed);
  for (let round = 1; round <= kills; round += 1) {
    progress.nextKillAt = (round * jobs) / (kills + 1);
    // A slow machine is no fault, as long as jobs are added at all.
    while (progress.added < progress.nextKillAt) {
      const { added } = progress;
      const patience = { what: `job ${added + 1} is added`, limitMs: STALL_MS };
      await until(patience, () => progress.added > added || undefined);
    }
    const { nodeId } = await findLeader();
    console.log(`${progress.added} added, kill node ${nodeId}`);
    await killAndRestart(cluster, [nodeId], () => sleep(random.below(DEAD_MS_SPREAD)));
  }
  progress.nextKillAt = jobs;
}
