/** Three processes share a job for every second, while they and the leaders are killed. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "../../../clients/index.ts";
import { count, program, seed } from "../../../loadtest/options.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { type Cluster, PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { killAndRestart } from "../support/outages.ts";

const SECOND_MS = 1_000;
const STALL_MS = 3 * PATIENCE_MS;
/** How far the clock of each process is off. */
const OFFSETS_MS = [0, 3_600_000, -3_600_000];
/** A kill comes this soon after a date, while the processes add its job. */
const KILL_MS_SPREAD = 20;

const SCHEDULER = `
  import { KvClient } from "raft-kv/client";
  const [endpoints, offsetMs] = process.argv.slice(1);
  const { now } = Date;
  Date.now = () => now() + Number(offsetMs);
  process.stdin.resume().on("end", () => process.exit());
  const kv = new KvClient({ endpoints, timeoutMs: ${STALL_MS} });
  await kv.queue("ticks").schedule("second", Number, { every: "1s", onError: console.error });`;

export const RUN = program({
  details: "Ends with code 1 if a date has no job, or several, or an early one.",
  options: { seconds: count("how long processes and leaders are killed", 120), seed: seed() },
  run: async ({ seconds, seed }) => {
    console.log(`schedules: ${seconds} seconds, seed ${seed}`);
    return await withCluster({ nodes: 3 }, async (cluster) => {
      const kv = new KvClient({ endpoints: cluster.endpoints, timeoutMs: STALL_MS });
      const processes = OFFSETS_MS.map((_, at) => start(cluster, at));
      try {
        await jobsUpTo(kv, 0);
        await killFor(seconds, cluster, processes, new SeededRandom(seed));
        return judge(await jobsUpTo(kv, Date.now())) === 0 ? 0 : 1;
      } finally {
        for (const child of processes) child.kill("SIGKILL");
        await kv.close();
      }
    });
  },
});

interface Tick {
  readonly dateMs: number;
  readonly addedMs: number;
}

function start({ endpoints }: Cluster, at: number): ChildProcess {
  const args = ["--input-type=module", "-e", SCHEDULER, endpoints.join(), `${OFFSETS_MS[at]}`];
  return spawn(process.execPath, args, { cwd: ROOT, stdio: ["pipe", "inherit", "inherit"] });
}

async function killFor(
  seconds: number,
  cluster: Cluster,
  processes: ChildProcess[],
  random: SeededRandom,
): Promise<void> {
  const kills = { leaders: 0, processes: 0 };
  const endMs = Date.now() + seconds * SECOND_MS;
  while (Date.now() < endMs) {
    const { nodeId: leader } = await cluster.leader(STALL_MS);
    await sleep(3 * SECOND_MS - (Date.now() % SECOND_MS) + random.below(KILL_MS_SPREAD));
    if (random.below(3) === 0) {
      await killAndRestart(cluster, [leader]);
      kills.leaders += 1;
      continue;
    }
    const victims = [...processes.entries()].filter(() => random.below(3) > 0);
    const restarts = victims.map(async ([at, child]) => {
      if (!child.kill("SIGKILL")) throw new Error(`process ${at} has ended by itself`);
      await once(child, "exit");
      await sleep(2 * SECOND_MS);
      processes[at] = start(cluster, at);
    });
    await Promise.all(restarts);
    kills.processes += victims.length;
  }
  console.log(`killed ${kills.processes} processes and ${kills.leaders} leaders`);
}

function jobsUpTo(kv: KvClient, lastMs: number): Promise<readonly Tick[]> {
  return until({ what: "the schedule has caught up", limitMs: STALL_MS }, async () => {
    const jobs = await kv.queue("ticks").list("waiting", { limit: Number.MAX_SAFE_INTEGER });
    const ticks = jobs.map(({ id, value }) => ({
      dateMs: Number(value),
      addedMs: Number.parseInt(id, 10),
    }));
    return ticks.some(({ dateMs }) => dateMs >= lastMs) ? ticks : undefined;
  });
}

/** Returns the number of faults. */
function judge(ticks: readonly Tick[]): number {
  const dates = new Set(ticks.map(({ dateMs }) => dateMs));
  const expected = (Math.max(...dates) - Math.min(...dates)) / SECOND_MS + 1;
  const missed = expected - dates.size;
  const twice = ticks.length - dates.size;
  const delays = ticks.map(({ dateMs, addedMs }) => addedMs - dateMs).sort((a, b) => a - b);
  const early = delays.filter((ms) => ms < 0).length;
  console.log(`${expected} dates: ${missed} missed, ${twice} added twice, ${early} early`);
  console.log(`delay: median ${delays[delays.length >> 1]} ms, maximum ${delays.at(-1)} ms`);
  return Math.abs(missed) + twice + early;
}
