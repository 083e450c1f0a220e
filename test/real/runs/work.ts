/** Jobs pass through `queue.work` while leaders are killed: none is lost, none ends twice. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Fetch, type JobHandler, KvClient, type QueueWorker } from "../../../clients/index.ts";
import { program } from "../../../loadtest/options.ts";
import { type Cluster, until, withCluster } from "../support/cluster-process.ts";
import { killLeaders, OPTIONS, type Progress, STALL_MS } from "./jobs/kills.ts";
import { machineLine } from "./this-machine.ts";

const PRODUCERS = 4;
const AHEAD = 3_000;
const QUEUE = { visibilityMs: 3_000, maxDeliveries: 4 } as const;
/** One of so many jobs always fails, outlasts its visibility, or is added for later. */
const FAILING = 101;
const SLOW = 499;
const DELAYED = 25;
const FAILURE = new Error("this job always fails");

interface Tally extends Progress {
  /** What became of each job. */
  readonly ends: readonly ("acknowledged" | "dead")[][];
  readonly errors: Map<string, number>;
}

export const RUN = program({
  details: "Ends with code 1 unless each job was either acknowledged once or is one dead letter.",
  options: OPTIONS,
  run: async (options) => {
    const { jobs, kills, seed } = options;
    console.log(`work: ${jobs} jobs, ${kills} kills of the leader, seed ${seed}`);
    const tally: Tally = {
      ends: Array.from({ length: jobs }, () => []),
      errors: new Map(),
      added: 0,
      nextKillAt: 0,
    };
    await withCluster({ nodes: 3 }, async (cluster) => {
      const settled = () => cluster.settled(STALL_MS);
      await pass(cluster, tally, () => killLeaders(cluster, options, tally, settled));
    });
    const ends = tally.ends.map((all) => all.join());
    const [done = 0, dead = 0, lost = 0] = ["acknowledged", "dead", ""].map(
      (end) => ends.filter((one) => one === end).length,
    );
    const failing = ends.filter((_, job) => job % FAILING === 0);
    console.log(`${done} acknowledged once, ${dead} dead letters (${failing.length} always fail)`);
    console.log(
      `${lost} lost, ${jobs - done - dead - lost} ended twice; errors:`,
      Object.fromEntries(tally.errors),
    );
    console.log(`${Math.round(performance.now() / 1_000)} s; ${machineLine()}`);
    return done + dead === jobs && failing.every((end) => end === "dead") ? 0 : 1;
  },
});

const handle: JobHandler<number> = async ({ value, deliveries }) => {
  if (value % FAILING === 0) throw FAILURE;
  if (value % SLOW === 0 && deliveries === 1) await sleep(2 * QUEUE.visibilityMs);
};

/** The renewals of one worker come too late, so that its slow jobs go to the others. */
const renewingLate: Fetch = async (url, init) => {
  if (url.includes("/renew")) await sleep(QUEUE.visibilityMs);
  return fetch(url, init);
};

function startWorker(kv: KvClient, { ends, errors }: Tally): Promise<QueueWorker> {
  return kv.queue<number>("jobs", QUEUE).work(handle, {
    concurrency: 50,
    backoffMs: (deliveries) => 100 * deliveries,
    onAcknowledged: ({ value }) => ends[value]?.push("acknowledged"),
    onError: (error) => {
      const code = String(error).replace(/\d+-\d+/u, "ID");
      if (error !== FAILURE) errors.set(code, 1 + (errors.get(code) ?? 0));
    },
  });
}

async function pass(
  { endpoints }: Cluster,
  tally: Tally,
  kill: () => Promise<void>,
): Promise<void> {
  const options = { endpoints, timeoutMs: STALL_MS };
  const kv = new KvClient(options);
  const clients = [kv, new KvClient(options), new KvClient({ ...options, fetch: renewingLate })];
  const workers = await Promise.all(clients.map((client) => startWorker(client, tally)));
  const queue = kv.queue<number>("jobs");
  const jobs = [...tally.ends.keys()];
  const produce = async (): Promise<void> => {
    while (jobs.length > 0) {
      const batch = jobs.splice(0, DELAYED);
      const [first = 0, ...others] = batch;
      // Adding keeps pace with the kills, so that each of them meets work.
      while (first > tally.nextKillAt + AHEAD) await sleep(20);
      await queue.add(first, { delayMs: first % 2_000 });
      const add = others.map((job) => ({
        fields: [
          ["value", `${job}`],
          ["type", "json"],
        ] as const,
      }));
      await kv.changeElements("jobs", { type: "stream", add });
      tally.added += batch.length;
    }
  };
  await Promise.all([kill(), ...Array.from({ length: PRODUCERS }, produce)]);
  await until({ what: "the queue is empty", limitMs: 10 * STALL_MS }, async () => {
    const { waiting, delayed, claimed } = await queue.counts();
    return waiting + delayed + claimed === 0 || undefined;
  });
  await Promise.all(workers.map((worker) => worker.stop()));
  for (;;) {
    const letters = await kv
      .queue<number>("jobs:dead", { visibility: "1h" })
      .receive({ limit: 100 });
    if (letters.length === 0) break;
    for (const { value } of letters) tally.ends[value]?.push("dead");
  }
  await Promise.all(clients.map((client) => client.close()));
}
