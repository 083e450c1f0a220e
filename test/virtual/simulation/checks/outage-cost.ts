/**
 * Causes the outage that costs a lease the most: the leader is idle, and its followers have taught
 * it to wait. early-expiry.ts judges the stamps of the writes before and after that outage.
 */
import type { Cluster } from "../cluster.ts";
import { between, fork } from "../environment/chance.ts";
import { growingSteps } from "../faults/sickness.ts";
import { writeOnce } from "../workload/steady-writer.ts";
import { promised } from "./violation.ts";

const STALLS_MS = 12_000;
const BETWEEN_STALLS_MS = 150;
const WRITE_MS_MAX = 20_000;
const WRITE_EVERY_MS = 100;

export async function loseMajority(cluster: Cluster): Promise<void> {
  const { seed, scheduler, tally } = cluster;
  const random = fork(seed, "lost majority");
  const stallFollowers = async (durationMs: number): Promise<void> => {
    const { leader, members } = cluster;
    for (const node of members) if (node !== leader) node.stall(durationMs);
    await scheduler.playFor(durationMs + BETWEEN_STALLS_MS);
  };
  const write = async (): Promise<void> => {
    let isApplied = false;
    for (let ms = 0; !isApplied; ms += WRITE_EVERY_MS) {
      promised("not-live", ms < WRITE_MS_MAX, () => "no write beside an outage");
      writeOnce(cluster, cluster.leader, random, () => {
        isApplied = true;
      });
      await scheduler.playFor(WRITE_EVERY_MS);
    }
  };
  tally.count("lost-majority");
  for (const stallMs of growingSteps(random, STALLS_MS)) await stallFollowers(stallMs);
  await write();
  await stallFollowers(between(random, 3_000, 8_000));
  await write();
}
