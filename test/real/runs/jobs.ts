/** Jobs pass through a queue over HTTP while leaders are killed: none lost, none added twice. */
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient, KvClientError } from "../../../clients/index.ts";
import { count, program, seed } from "../../../loadtest/options.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { machineLine } from "./this-machine.ts";

const PRODUCERS = 64;
const WORKERS = 96;
/** One of so many jobs is dropped by its first worker, so that another one must get it. */
const DROPPED = 500;
const DEAD_MS_SPREAD = 1_000;
const STALL_MS = 6 * PATIENCE_MS;

export const RUN = program({
  details: "Ends with code 1 if a job was never delivered, or was added under two ids.",
  options: {
    jobs: count("how many jobs to add", 100_000),
    kills: count("how often the leader is killed meanwhile", 20),
    seed: seed(),
  },
  run: async ({ jobs, kills, seed }) => {
    console.log(`jobs: ${jobs} jobs, ${kills} kills of the leader, seed ${seed}`);
    /** The ids under which each job was delivered. */
    const ids = Array.from({ length: jobs }, () => new Set<string>());
    let again = 0;
    await withCluster({ nodes: 3 }, async (cluster) => {
      again = await pass(cluster, ids, kills, new SeededRandom(seed));
    });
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
  kills: number,
  random: SeededRandom,
): Promise<number> {
  const kv = new KvClient({ endpoints: cluster.endpoints, timeoutMs: STALL_MS });
  const queue = kv.queue<number>("jobs", { visibility: "5s" });
  const state = { next: 0, added: 0, again: 0, isOver: false };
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
  const kill = async (): Promise<void> => {
    for (let round = 1; round <= kills; round += 1) {
      const due = (round * ids.length) / (kills + 1);
      // A slow machine is no fault, as long as jobs are added at all.
      while (state.added < due) {
        const { added } = state;
        const patience = { what: `job ${added + 1} is added`, limitMs: STALL_MS };
        await until(patience, () => state.added > added || undefined);
      }
      const leader = await until({ what: "a leader", limitMs: STALL_MS }, () => leaderOf(kv));
      console.log(`${state.added} added, kill node ${leader}`);
      await cluster.end(leader, "SIGKILL");
      await sleep(random.below(DEAD_MS_SPREAD));
      cluster.start(leader);
    }
  };
  const drain = async (): Promise<void> => {
    await Promise.all([kill(), ...Array.from({ length: PRODUCERS }, produce)]);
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

export async function leaderOf(kv: KvClient): Promise<number | undefined> {
  try {
    return (await kv.status()).leaderId ?? undefined;
  } catch (error) {
    if (error instanceof KvClientError) return undefined;
    throw error;
  }
}
