/**
 * Measures the CPU time of each Redis command, on small and large keys: one node beside one Redis
 * with AOF always. A figure is the least of several passes over all rows, which leaves out
 * compiling, snapshots and the other users of the machine.
 */
import { encoded, RedisLine } from "../../loads/redis-line.ts";
import {
  count,
  countOf,
  list,
  one,
  oneOf,
  path,
  program,
  refuseIfMissing,
  UsageError,
} from "../../options.ts";
import { createCluster } from "../../processes/cluster.ts";
import { scheduledMicrosOf } from "../../processes/cpu-time.ts";
import { machineLine } from "../../processes/machine.ts";
import { whyNoLibrary, whyNoRedisFrom } from "../../processes/needs.ts";
import { outputOf } from "../../processes/program.ts";
import { startRedis } from "../../systems/peers.ts";
import { SERVER, type System, systemOf } from "../../systems/systems.ts";
import { LIBRARIES } from "../large/ratios.ts";
import { Draws, fillsFor } from "./data.ts";
import { headingOf, type Measured, summaryOf, textOf } from "./report.ts";
import { GROUPS, PREPARATION, type Row } from "./rows.ts";
import { PIPELINE_MAX, type Server, sample, untilIdle } from "./sampling.ts";

const SIZES = [100, 100_000];
const START_LIMIT_MS = 60_000;
const NODE_SAMPLE_MICROS = 8_000;
const REDIS_SAMPLE_MICROS = 1_600;
const SAMPLES_IN_PASS = 3;
/** A row that takes longer gets one sample, in every other pass. */
const LONG_ROW_MICROS = 20_000;
const WARM_UP = { size: 100, rowMicros: 50_000, allMicros: 3_000_000, expectedMicros: 100 };
const FILL_SECONDS_MAX = 30;
/** A new node needs about 25,000 jobs to reach its speed, so only the later rounds count. */
const QUEUE = { name: "BullMQ", jobs: 10_000, rounds: 5, secondsMax: 600 };

export const RUN = program({
  details:
    "A row is one command, or a few that leave the data as large as it was, in pipelines of up " +
    `to ${PIPELINE_MAX}. The ratio is a node's CPU time divided by that of Redis. A word chooses ` +
    "the rows with that word in their names, such as ZADD or few.\n\n" +
    `The rows "${QUEUE.name}" need test/real/libraries/install.sh, run only if they are named, ` +
    "and are no part of the mean.\n\n" +
    "This needs Linux, and redis-server 8.4 or later on the PATH.",
  words: "[WORD ...]",
  options: {
    sizes: list(`elements in each key (${SIZES.join()})`, countOf),
    engine: one("NAME", "memory (the default) or disk", oneOf(["memory", "disk"])),
    passes: count("passes over all rows", 6),
    beside: path("FILE", "the raft-kv.cjs of another build, which gets columns of its own"),
  },
  run: async ({ sizes = SIZES, engine = "memory", passes, beside }, words) => {
    const groups = chosenBy(words);
    const hasQueue = words.some((word) => hasWord(QUEUE.name, word));
    refuseIfMissing([
      process.platform === "linux" ? undefined : "CPU times come from /proc (run it on Linux)",
      whyNoRedisFrom(8, 4),
      hasQueue ? whyNoLibrary("bullmq", LIBRARIES) : undefined,
    ]);
    const builds = beside === undefined ? ["raft-kv"] : ["raft-kv", "other"];
    console.log(`${machineLine()}\n\n${headingOf(builds)}`);
    const systems = [await startRedis()];
    const servers: Server[] = [];
    try {
      for (const script of [SERVER, beside ?? []].flat())
        systems.push(await startNode(script, engine));
      for (const system of systems) servers.push(await serverOf(system));
      if (groups.length > 0) {
        const table = await measureAll(servers, groups, sizes, passes);
        for (const [at, build] of builds.entries())
          console.log(`\n${build}: ${summaryOf(table, at)}`);
      }
      if (hasQueue) await measureQueue(servers);
    } finally {
      for (const { line } of servers) line.close();
      for (const system of systems) system.end();
    }
    return 0;
  },
});

type Groups = typeof GROUPS;

function hasWord(name: string, word: string): boolean {
  return ` ${name} `.toLowerCase().includes(` ${word.toLowerCase()} `);
}

function chosenBy(words: readonly string[]): Groups {
  const names = [QUEUE.name, ...GROUPS.flat().map(({ name }) => name)];
  const wrong = words.find((word) => !names.some((name) => hasWord(name, word)));
  if (wrong !== undefined) throw new UsageError(`no row has ${wrong} in its name`);
  const isChosen = ({ name }: Row): boolean =>
    words.length === 0 || words.some((word) => hasWord(name, word));
  return GROUPS.map((group) => group.filter(isChosen)).filter((group) => group.length > 0);
}

async function startNode(script: string, engine: string): Promise<System> {
  const flags = ["--engine", engine, "--request-timeout-ms", "60000"];
  const cluster = await createCluster({ script, nodes: 1, flags });
  cluster.startAll();
  await cluster.settled(START_LIMIT_MS);
  return systemOf(cluster);
}

async function serverOf(system: System): Promise<Server> {
  const address = await system.address("redis");
  const line = await RedisLine.open(address);
  // A rewrite of the AOF is the work of another process, and would be counted for no row.
  if (system.roles === undefined)
    await line.send(encoded([["CONFIG", "SET", "auto-aof-rewrite-percentage", 0]]));
  return { pid: system.pids()[0] ?? 0, address, line };
}

async function measureAll(
  servers: readonly Server[],
  groups: Groups,
  sizes: readonly number[],
  passes: number,
): Promise<readonly Measured[]> {
  for (const node of servers.slice(1)) await warmUp(node, groups.flat());
  const table: Measured[] = [];
  for (const size of sizes) {
    await Promise.all(servers.map((server) => fill(server, groups.flat(), size)));
    for (const group of groups) {
      const measured = await measureGroup(servers, group, size, passes);
      console.log(measured.map(textOf).join("\n"));
      table.push(...measured);
    }
  }
  return table;
}

async function fill(server: Server, rows: readonly Row[], size: number): Promise<void> {
  await server.line.send(encoded(PREPARATION));
  const commands = rows.flatMap((row) => row.commands(new Draws(size)));
  for (const batch of fillsFor(commands, size)) await server.line.send(encoded(batch));
  await untilIdle(server, size > WARM_UP.size ? FILL_SECONDS_MAX : 1);
}

/** The code that runs once for each pipeline needs thousands of them, so short ones come first. */
async function warmUp(server: Server, rows: readonly Row[]): Promise<void> {
  const { size, rowMicros, allMicros, expectedMicros } = WARM_UP;
  const micros = Math.max(rowMicros, allMicros / rows.length);
  for (const pipelineMax of [1, PIPELINE_MAX]) {
    await fill(server, rows, size);
    const draws = new Draws(size);
    for (const row of rows)
      await sample({ server, row, draws, micros, expectedMicros }, pipelineMax);
  }
}

async function measureGroup(
  servers: readonly Server[],
  rows: readonly Row[],
  size: number,
  passes: number,
): Promise<readonly Measured[]> {
  const table = rows.map((row) => ({ row, micros: servers.map(() => Infinity) }));
  const draws = new Draws(size);
  for (let pass = 0; pass < passes; pass += 1) {
    for (const { row, micros: least } of table) {
      for (const [column, server] of servers.entries()) {
        const micros = column === 0 ? REDIS_SAMPLE_MICROS : NODE_SAMPLE_MICROS;
        for (let taken = 0; taken < SAMPLES_IN_PASS; taken += 1) {
          const expectedMicros = least[column] ?? Infinity;
          const isLong = expectedMicros > LONG_ROW_MICROS && expectedMicros < Infinity;
          if (isLong && (taken > 0 || pass % 2 === 1)) break;
          const now = await sample({ server, row, draws, micros, expectedMicros });
          least[column] = Math.min(expectedMicros, now);
        }
        if (column > 0) await untilIdle(server, 1);
      }
    }
  }
  return table.map(({ row, micros }) => ({ name: row.name, size, micros }));
}

async function measureQueue(servers: readonly Server[]): Promise<void> {
  const { name, jobs, rounds, secondsMax } = QUEUE;
  const table = ["add", "process"].map((work) => ({ work, micros: servers.map(() => Infinity) }));
  for (const { line } of servers) await line.send(encoded(PREPARATION));
  for (let round = 0; round < rounds; round += 1) {
    for (const { work, micros: least } of table) {
      for (const [column, server] of servers.entries()) {
        const args = ["bullmq-time.mjs", server.address.split(":")[1] ?? "", `${jobs}`, work];
        await untilIdle(server, FILL_SECONDS_MAX);
        const before = scheduledMicrosOf(server.pid);
        await outputOf({ file: process.execPath, args, directory: LIBRARIES }, secondsMax);
        const micros = (scheduledMicrosOf(server.pid) - before) / jobs;
        least[column] = Math.min(least[column] ?? Infinity, micros);
      }
    }
  }
  const lines = table.map(({ work, micros }) =>
    textOf({ name: `${name} ${work}`, size: jobs, micros }),
  );
  console.log(`\n${lines.join("\n")}`);
}
