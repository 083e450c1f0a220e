/** Large commands of Redis, and backlogs of job queues, through a follower of a real cluster. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { count, list, one, oneOf, program } from "../../../loadtest/options.ts";
import { ENGINES, electionsDuring } from "../support/redis/large-cluster.ts";
import { compareLarge, TYPES } from "../support/redis/large-commands.ts";
import { inNode, inPython, inRuby } from "../support/redis/libraries.ts";
import { RedisServer } from "../support/redis/redis-server.ts";

/** Each program adds jobs that become due at once, and prints how many were done or moved. */
const QUEUES = {
  bullmq: () => inNode("due-jobs.mjs", "bullmq"),
  bull: () => inNode("due-jobs.mjs", "bull"),
  "bee-queue": () => inNode("due-jobs.mjs", "bee-queue"),
  rq: () => inPython("due-jobs.py", "rq"),
  sidekiq: () => inRuby("due-jobs.rb", "sidekiq"),
} as const;
const NAMES = ["bullmq", "bull", "bee-queue", "rq", "sidekiq"] as const;

export const RUN = program({
  details:
    "Without --queues, compares every command that takes or returns many with a redis-server. " +
    "Ends with code 1 after a difference, a job that was left, or an election.",
  options: {
    elements: count("the elements of each command", 50_000),
    engine: one("ENGINE", "the engine of the nodes (memory)", oneOf(ENGINES)),
    types: list(`only the commands for these: ${TYPES.join()}`, oneOf(TYPES)),
    queues: list(`libraries whose jobs are due at once: ${NAMES.join()}`, oneOf(NAMES)),
    jobs: count("the jobs of each library", 10_000),
  },
  run: async ({ elements, types = TYPES, engine = "memory", queues = [], jobs }) => {
    let faults = 0;
    const elections = await electionsDuring(engine, async (port) => {
      if (queues.length === 0) faults += await compare(port, elements, types);
      for (const name of queues) faults += await workOff(name, port, jobs);
    });
    console.log(`${faults} faults, ${elections} elections`);
    return faults + elections === 0 ? 0 : 1;
  },
});

async function compare(
  port: number,
  elements: number,
  types: readonly (typeof TYPES)[number][],
): Promise<number> {
  const redis = await RedisServer.start();
  let pipelines = 0;
  let differences = 0;
  for await (const { title, ms, difference } of compareLarge(
    { path: redis.path },
    { port },
    elements,
    types,
  )) {
    console.log(`${ms.toFixed(0).padStart(6)} ms  ${title}`);
    pipelines += 1;
    if (difference === undefined) continue;
    differences += 1;
    console.log(difference);
  }
  redis.stop();
  console.log(`${pipelines} commands of ${elements} elements: ${differences} differences`);
  return differences;
}

async function workOff(name: keyof typeof QUEUES, port: number, jobs: number): Promise<number> {
  const { command, skip } = QUEUES[name]();
  if (skip !== false) throw new Error(`${name} ${skip}`);
  const [file = "", ...words] = command;
  const sinceMs = performance.now();
  const { stdout } = await promisify(execFile)(file, [...words, `${port}`, `${jobs}`, name]);
  const seconds = ((performance.now() - sinceMs) / 1_000).toFixed(0);
  const done = Number(stdout.trim().split("\n").at(-1));
  console.log(`${name}: ${done} of ${jobs} jobs in ${seconds} s`);
  return done === jobs ? 0 : 1;
}
