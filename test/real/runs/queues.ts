/** A job queue on nodes that are killed: each job must be done. */
import { count, one, oneOf, program, seed } from "../../../loadtest/options.ts";
import { QUEUES } from "./queues/queues.ts";
import { runQueue } from "./queues/run.ts";
import { redisWithSentinels, SYNCS } from "./queues/sentinels.ts";
import { threeNodes, VICTIMS } from "./queues/servers.ts";
import { machineLine } from "./this-machine.ts";

const JOBS_SHOWN = 20;
const LIBRARIES = ["bullmq", "bull", "asynq", "rq", "celery"] as const;

export const RUN = program({
  details:
    "Ends with code 1 when a job was acknowledged and never done. Needs the libraries that " +
    "test/real/libraries/install.sh installs.",
  options: {
    library: one("NAME", `${LIBRARIES.join(", ")} (bullmq)`, oneOf(LIBRARIES)),
    jobs: count("how many jobs to add", 20_000),
    kills: count("how often a node is killed meanwhile", 40),
    victim: one("NODE", `which node is killed: ${VICTIMS.join(", ")} (leader)`, oneOf(VICTIMS)),
    redis: one(
      "SYNC",
      `kills the master of a redis-server with a replica and Sentinels instead, with this appendfsync: ${SYNCS.join(", ")}`,
      oneOf(SYNCS),
    ),
    seed: seed(),
  },
  run: async ({ library = "bullmq", victim = "leader", redis, jobs, kills, seed }) => {
    const { command, skip } = QUEUES[library];
    if (skip !== false) throw new Error(`${library} ${skip}`);
    console.log(`queues: ${jobs} jobs through ${library}, ${kills} kills, seed ${seed}`);
    const onKill = (id: number, done: number): void => console.log(`${done} done, kill node ${id}`);
    const servers = redis === undefined ? threeNodes(victim) : redisWithSentinels(redis);
    const options = { command, servers, moment: "busy", jobs, kills, seed, onKill } as const;
    const { added, missing, again } = await runQueue(options);
    console.log(`${added} jobs acknowledged, ${missing.length} never done, ${again} done again`);
    console.log(`${Math.round(performance.now() / 1_000)} s; ${machineLine()}`);
    for (const id of missing.slice(0, JOBS_SHOWN)) console.error(`MISSING: ${id}`);
    return missing.length === 0 ? 0 : 1;
  },
});
