/**
 * Measures scripts and large commands as ratios within one run: scripts and BullMQ against
 * redis-server, and each large command against the same one with a tenth of the elements.
 */
import { type Adding, timeWork } from "../../loads/queue-work.ts";
import { encoded, RedisLine } from "../../loads/redis-line.ts";
import { count, path, program, refuseIfMissing, text, UsageError, unknown } from "../../options.ts";
import { machineLine } from "../../processes/machine.ts";
import { whyNoLibrary, whyNoProgram } from "../../processes/needs.ts";
import { startRedis } from "../../systems/peers.ts";
import { type System, startSystem } from "../../systems/systems.ts";
import { LARGE_COMMANDS, type LargeCase, SCRIPTS } from "./cases.ts";
import {
  compare,
  costOf,
  costOfProgram,
  LIBRARIES,
  type Measure,
  printHeading,
  using,
} from "./ratios.ts";

const PARTS = ["scripts", "growth", "bullmq", "work"];
const SMALL = 10_000;
const LARGE = 100_000;
/** CPU time is counted in hundredths of a second, so a sample has several small commands. */
const SMALL_REPEATS = 4;
const QUEUE_LOADS: readonly (readonly [Adding, string])[] = [
  ["backlog", "waiting; goal: 1"],
  ["live", "by add; goal: 1.5"],
  ["bulk", "by addMany; goal: 0.7"],
];

export const RUN = program({
  details:
    "scripts: 10,000 calls against redis-server with AOF always\n" +
    "growth: 100,000 elements against 10,000\n" +
    "work: add, addMany and queue.work against BullMQ on redis-server with a replica\n" +
    "bullmq: against redis-server with a replica\n" +
    "work and bullmq need test/real/libraries/install.sh\n\n" +
    "A ratio is the median of the rounds, with the least and the most. CPU time is the leader's.",
  words: "[PART ...]",
  options: {
    rounds: count("rounds by turns, after one that warms up", 5),
    nodes: count("nodes of the cluster", 3),
    jobs: count("jobs for a queue", 20_000),
    beside: path("FILE", "the raft-kv.cjs of another build, which runs BullMQ instead of Redis"),
    only: text("A,B", "only the scripts and commands whose names begin like these"),
  },
  run: async ({ rounds, nodes, jobs, beside, only = "" }, parts) => {
    const wrong = parts.find((part) => !PARTS.includes(part));
    if (wrong !== undefined) throw new UsageError(unknown("part", wrong, PARTS));
    const has = (part: string): boolean => parts.length === 0 || parts.includes(part);
    const isChosen = ({ name }: LargeCase): boolean =>
      only.split(",").some((beginning) => name.startsWith(beginning));
    const usesRedis = has("scripts") || has("work") || (has("bullmq") && beside === undefined);
    refuseIfMissing([
      usesRedis ? whyNoProgram("redis-server") : undefined,
      has("bullmq") || has("work") ? whyNoLibrary("bullmq", LIBRARIES) : undefined,
    ]);
    console.log(machineLine());
    const places = { etcd: undefined, store: undefined, build: beside };
    await using(startSystem({ kind: "ours", nodes }, places), async (ours) => {
      await hasFeatureLevel(ours);
      if (has("scripts")) await compareScripts(ours, SCRIPTS.filter(isChosen), rounds);
      if (has("growth")) await compareSizes(ours, LARGE_COMMANDS.filter(isChosen), rounds);
      if (has("bullmq")) {
        const isRedis = beside === undefined;
        printHeading("BullMQ", "raft-kv", isRedis ? "redis" : "other");
        const other = isRedis
          ? startRedis({ hasReplica: true })
          : startSystem({ kind: "build", nodes }, places);
        await using(other, (baseline) => compareQueues(ours, baseline, jobs, rounds));
      }
      if (has("work")) await compareWork(ours, jobs, rounds);
    });
    return 0;
  },
});

/** A new cluster has collections and the budget once all of its nodes have connected. */
async function hasFeatureLevel(system: System): Promise<void> {
  const line = await RedisLine.open(await system.address("redis"));
  // Unlike FLUSHALL, a command for collections waits for the first level.
  await line.send(encoded([["HSET", "a", "b", "c"]])).finally(() => line.close());
}

async function compareScripts(ours: System, cases: readonly LargeCase[], rounds: number) {
  printHeading("10,000 calls; goal: 8 times", "raft-kv", "redis");
  await using(startRedis(), async (redis) => {
    for (const one of cases) {
      const own = measureOf(ours, one, SMALL);
      const other = measureOf(redis, one, SMALL);
      await compare(one.name, own, other, rounds);
    }
  });
}

async function compareSizes(ours: System, cases: readonly LargeCase[], rounds: number) {
  printHeading("elements; goal: 12 times", "100,000", "10,000");
  for (const one of cases) {
    const small = measureOf(ours, one, SMALL);
    await compare(one.name, measureOf(ours, one, LARGE), small, rounds, [small]);
  }
}

async function compareQueues(ours: System, baseline: System, jobs: number, rounds: number) {
  const name = `${jobs.toLocaleString("en-US")} jobs`;
  const warmUps = [ours, baseline].map((system) => queueOf(system, Math.ceil(jobs / 4)));
  await compare(name, queueOf(ours, jobs), queueOf(baseline, jobs), rounds, warmUps);
}

async function compareWork(ours: System, jobs: number, rounds: number) {
  printHeading(`queue.work, ${jobs.toLocaleString("en-US")} jobs`, "raft-kv", "BullMQ");
  await using(startRedis({ hasReplica: true }), async (redis) => {
    for (const [adding, name] of QUEUE_LOADS) {
      const own: Measure = async () => {
        let ms = 0;
        const { cpuMs } = await costOf(ours, async () => {
          ms = await timeWork(await ours.address("http"), jobs, adding);
        });
        return { ms, cpuMs };
      };
      await compare(name, own, queueOf(redis, jobs, adding), rounds);
    }
  });
}

function measureOf(system: System, { before, commands }: LargeCase, n: number): Measure {
  const preparation = encoded([["FLUSHALL"], ...(before?.(n) ?? [])]);
  const request = encoded(commands(n));
  const repeats = n === SMALL ? SMALL_REPEATS : 1;
  return async () => {
    const line = await RedisLine.open(await system.address("redis"));
    let ms = 0;
    let cpuMs = 0;
    try {
      for (let left = repeats; left > 0; left -= 1) {
        await line.send(preparation);
        const cost = await costOf(system, () => line.send(request));
        ms += cost.ms / repeats;
        cpuMs += cost.cpuMs / repeats;
      }
    } finally {
      line.close();
    }
    return { ms, cpuMs };
  };
}

function queueOf(system: System, jobs: number, adding: Adding = "live"): Measure {
  return async () => {
    const [, port = ""] = (await system.address("redis")).split(":");
    return await costOfProgram(system, LIBRARIES, ["bullmq-time.mjs", port, `${jobs}`, adding]);
  };
}
