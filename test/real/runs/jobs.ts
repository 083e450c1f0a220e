/** Jobs pass through a queue over HTTP while leaders are killed: none lost, none added twice. */
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "../../../clients/index.ts";
import { program } from "../../../loadtest/options.ts";
import { type Cluster, until, withCluster } from "../support/cluster-process.ts";
import { killLeaders, OPTIONS, type Options, STALL_MS } from "./jobs/kills.ts";
import { machineLine } from "./this-machine.ts";

const PRODUCERS = 64;
const WORKERS = 96;
/** One of so many jobs is dropped by its first worker, so that another one must get it. */
const DROPPED = 500;

export const RUN = program({
  details: "Ends with code 1 if a job was never delivered, or was added under two ids.",
  options: OPTIONS,
  run: async (options) => {
    const { jobs, kills, seed } = options;
    console.log(`jobs: ${jobs} jobs, ${kills} kills of the leader, seed ${seed}`);
    /** The ids under which each job was delivered. */
    const ids = Array.from({ length: jobs }, () => new Set<string>());
    const again = await withCluster({ nodes: 3 }, (cluster) => pass(cluster, ids, options));
    const lost = ids.filter(({ size }) => size === 0).length;
    const twice = ids.filter(({ size }) => size > 1).length;
    console.log(`${jobs} jobs: ${lost} lost, ${twice} added twice, ${again} delivered again`);
    console.log(`${Math.round(performance.now() / 1_000)} s; ${machineLine()}`);
    return lost + twice === 0 ? 0 : 1;
  },
});

/** Returns how many jobs were taken over from another worker. */
async function pass(
  cluster: Cluster,
  ids: readonly Set<string>[],
  options: Options,
): Promise<number> {
  const kv = new KvClient({ endpoints: cluster.endpoints, timeoutMs: STALL_MS });
  const queue = kv.queue<number>("jobs", { visibility: "5s" });
  const state = { next: 0, added: 0, nextKillAt: 0, again: 0, isOver: false };
  const produce = async (): Promise<void> => {
    for (let job = state.next++; job < ids.length; job = state.next++) {
      await queue.add(job);
      state.added += 1;
    }
  };
  const work = async (): Promise<void> => {
    while (!state.isOver) {
      const job = await queue.claim({ wait: "1s" });
      if (job === undefined || (job.deliveries === 1 && job.value % DROPPED === 0)) continue;
      if (job.deliveries > 1) state.again += 1;
      ids[job.value]?.add(job.id);
      await queue.acknowledge(job.id);
    }
  };
  const drain = async (): Promise<void> => {
    // The previous leader need not be back yet.
    const killing = killLeaders(cluster, options, state, () => cluster.leader(STALL_MS));
    await Promise.all([killing, ...Array.from({ length: PRODUCERS }, produce)]);
    await until({ what: "the queue is empty", limitMs: 10 * STALL_MS }, async () => {
      await sleep(1_000);
      return (await kv.elements("jobs", { limit: 1 }))?.length === 0 || undefined;
    });
    state.isOver = true;
  };
  await Promise.all([drain(), ...Array.from({ length: WORKERS }, work)]);
  await kv.close();
  return state.again;
}
