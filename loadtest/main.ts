/**
 * The entry point of the load tests. A run starts `driver`, `grouped-work` and `skeleton-…` as
 * helpers.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { comparison, ROOT } from "./comparison/bench.ts";
import { COMPARED, OVER_HTTP } from "./comparison/tables.ts";
import type { Startable } from "./options.ts";

const LOADTEST = comparison(
  OVER_HTTP,
  "Without a name, it takes five to six minutes on two cores; --quick is much shorter.\n\n" +
    "more load tests: npm run loadtest -- --beyond-memory",
);
const BENCH = comparison(
  COMPARED,
  "npm run bench -- client compares the TypeScript client with ioredis.\n\n" +
    "npm run bench -- commands measures the CPU time of each Redis command, beside Redis.\n\n" +
    "npm run bench -- large measures scripts, large commands and BullMQ.\n\n" +
    "npm run bench -- groups measures queues with groups, beside GroupMQ.\n\n" +
    "npm run bench -- indexes measures indexes on a million items, with both engines.\n\n" +
    "npm run bench -- sizes measures values from 1 KiB to 30 MiB, beside etcd and Redis.\n\n" +
    "npm run bench -- full measures both engines with much data, beside etcd.\n\n" +
    "npm run bench -- footprint measures the memory and idle time of small nodes.\n\n" +
    "npm run bench -- restart measures starts with a million keys, beside Redis.\n\n" +
    "npm run bench -- cli measures raft-kv get and import, beside another build.\n\n" +
    "npm run bench -- counts counts the calls and instructions of fixed work.\n\n" +
    "npm run bench -- --micro [--save] measures parser, commands, log and state beside a loop that " +
    "never changes. It ends with code 1 when one takes 15 % more than was saved.",
);

type Load = () => Promise<{ readonly RUN: Startable }>;

const OTHERS: Readonly<Record<string, readonly [about: string, load: Load]>> = {
  cli: ["raft-kv get and import, beside another build", () => import("./runs/cli.ts")],
  client: ["the TypeScript client beside ioredis", () => import("./runs/client.ts")],
  commands: ["each Redis command beside Redis", () => import("./runs/commands/commands.ts")],
  footprint: ["memory and idle time of small nodes", () => import("./runs/footprint.ts")],
  full: ["full nodes under overwrites, beside etcd", () => import("./runs/full.ts")],
  groups: ["queues with groups, beside GroupMQ", () => import("./runs/large/groups.ts")],
  indexes: ["indexes on a million items", () => import("./runs/large/indexes.ts")],
  large: ["scripts, large commands and BullMQ, as ratios", () => import("./runs/large/large.ts")],
  restart: ["starts with many keys, beside Redis", () => import("./runs/restart.ts")],
  sizes: ["values of every size, beside etcd and Redis", () => import("./runs/sizes.ts")],
  "--beyond-memory": [
    "four times the data that memory holds",
    () => import("./runs/beyond-memory.ts"),
  ],
};

async function main(args: readonly string[]): Promise<number | undefined> {
  const [command = "", ...rest] = args;
  switch (command) {
    case "driver":
      (await import("./loads/driver.ts")).runDriver();
      return undefined;
    case "grouped-work": {
      const { timeWork } = await import("./loads/queue-work.ts");
      const [endpoints = "", jobs, options = ""] = rest;
      const ms = await timeWork(endpoints, Number(jobs), "backlog", JSON.parse(options));
      console.log(`${Math.round(ms)} ms`);
      return 0;
    }
    case "skeleton-follower":
      (await import("./systems/skeleton.ts")).runSkeletonFollower(Number(rest[0]), rest[1] ?? "");
      return undefined;
    case "skeleton-leader": {
      const [port, redisPort, path = "", ...followers] = rest;
      const { runSkeletonLeader } = await import("./systems/skeleton.ts");
      runSkeletonLeader(Number(port), Number(redisPort), path, followers.map(Number));
      return undefined;
    }
    case "bench":
      if (rest[0] === "counts") return runSources("counts", rest.slice(1));
      if (rest.includes("--micro"))
        return runSources(
          "micro",
          rest.filter((each) => each !== "--micro"),
        );
      if (Object.hasOwn(OTHERS, rest[0] ?? "")) return await main(rest);
      return await BENCH.start(
        { command: "npm run bench --", about: "this store beside others" },
        rest,
      );
  }
  const [about, load] = OTHERS[command] ?? [];
  if (about !== undefined && load !== undefined) {
    const { RUN } = await load();
    return await RUN.start({ command: `npm run loadtest -- ${command}`, about }, rest);
  }
  const title = { command: "npm run loadtest --", about: "three nodes beside an empty skeleton" };
  return await LOADTEST.start(title, args);
}

function runSources(folder: string, args: readonly string[]): number {
  const script = join(ROOT, "test", folder, "run.ts");
  const command = ["--import", "tsx", script, ...args];
  return spawnSync(process.execPath, command, { cwd: ROOT, stdio: "inherit" }).status ?? 1;
}

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const code = await main(process.argv.slice(2));
if (code !== undefined) process.exitCode = code;
