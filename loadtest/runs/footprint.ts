/**
 * Measures the footprint of small nodes: the memory and CPU time of idle ones, and the memory under
 * constant writes to a few keys. The nodes run as a user starts them, without flags for Node.js.
 *
 * With `--beside`, another build does the same at the same time.
 */
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { keyName } from "../loads/key-space.ts";
import { writeByRedis } from "../loads/redis-writes.ts";
import { count, path, program, UsageError, unknown } from "../options.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { cpuMicrosOf, residentBytesOf } from "../processes/cpu-time.ts";
import { machineLine } from "../processes/machine.ts";
import { SERVER } from "../systems/systems.ts";

const MIB = 1024 * 1024;
const KEYS = 1_000;
const VALUE_BYTES = 16;
const CONNECTIONS = 50;
/** The memory is read after each of these parts of the load. */
const ROUNDS = 20;
const START_LIMIT_MS = 120_000;
const SMALL_STATE = ["--state-bytes-max", "64MiB"];
const PARTS = ["idle", "load"];

interface Build {
  readonly name: string;
  readonly script: string;
}

export const RUN = program({
  details: `Takes about two minutes, and needs Linux.\n\nparts: ${PARTS.join(", ")}`,
  words: "[PART ...]",
  options: {
    seconds: count("how long idle nodes rest, and how long they are then measured", 30),
    writes: count("writes of the load; the default fills the history", 300_000),
    beside: path("FILE", "the raft-kv.cjs of another build, which does the same at the same time"),
  },
  run: async ({ seconds, writes, beside }, named) => {
    const wrong = named.find((part) => !PARTS.includes(part));
    if (wrong !== undefined) throw new UsageError(unknown("part", wrong, PARTS));
    const parts = named.length === 0 ? PARTS : named;
    const builds = [{ name: "this build", script: SERVER }];
    if (beside !== undefined) builds.push({ name: "the other", script: beside });
    console.log(machineLine());
    if (parts.includes("idle")) {
      const clusters = builds.flatMap((build) =>
        [1, 3].map((nodes) => idle(build, nodes, seconds)),
      );
      await printAll([emptyProcess(seconds), ...clusters]);
    }
    if (parts.includes("load")) await printAll(builds.map((build) => load(build, writes)));
    return 0;
  },
});

async function printAll(lines: readonly Promise<string>[]): Promise<void> {
  console.log((await Promise.all(lines)).join("\n"));
}

async function emptyProcess(seconds: number): Promise<string> {
  const child = spawn(process.execPath, ["-e", "process.stdin.resume()"]);
  await sleep(seconds * 1_000);
  const mib = mibOf(child.pid ?? 0);
  child.stdin.end();
  return `an empty Node.js: ${mib} MiB`;
}

function idle({ name, script }: Build, nodes: number, seconds: number): Promise<string> {
  return withNodes(script, nodes, [], async (cluster, leader) => {
    await writeByRedis({ address: cluster.node(leader).redis, count: 1, valueBytes: VALUE_BYTES });
    await sleep(seconds * 1_000);
    const pids = pidsOf(cluster);
    const before = cpuMicrosOf(pids) ?? Number.NaN;
    await sleep(seconds * 1_000);
    const percentage = ((cpuMicrosOf(pids) ?? Number.NaN) - before) / seconds / 10_000;
    const sizes = pids.map(mibOf).join(", ");
    return `${name}, ${nodes} idle: ${sizes} MiB; ${percentage.toFixed(2)} % of a core in all`;
  });
}

function load({ name, script }: Build, writes: number): Promise<string> {
  return withNodes(script, 3, SMALL_STATE, async (cluster, leader) => {
    const each = Math.ceil(writes / ROUNDS / CONNECTIONS);
    const write = (connection: number): Promise<number> =>
      writeByRedis({
        address: cluster.node(leader).redis,
        count: each,
        inFlight: 1,
        valueBytes: VALUE_BYTES,
        keyOf: (n) => keyName((n * CONNECTIONS + connection) % KEYS),
      });
    const pids = pidsOf(cluster);
    const before = cpuMicrosOf(pids) ?? Number.NaN;
    let most = pids.map(mibOf);
    for (let round = 0; round < ROUNDS; round += 1) {
      await Promise.all(Array.from({ length: CONNECTIONS }, (_, connection) => write(connection)));
      most = pids.map((pid, index) => Math.max(mibOf(pid), most[index] ?? 0));
    }
    const micros = ((cpuMicrosOf(pids) ?? Number.NaN) - before) / (each * ROUNDS * CONNECTIONS);
    const followers = most.filter((_, index) => index !== leader - 1).join(", ");
    return (
      `${name}, SET on ${KEYS} keys with ${SMALL_STATE.join(" ")}: the leader up to ` +
      `${most[leader - 1]} MiB, followers ${followers} MiB; ${micros.toFixed(0)} us of CPU for each`
    );
  });
}

/** Runs `measure` on a cluster that is ready, with the id of its leader. */
async function withNodes(
  script: string,
  nodes: number,
  flags: readonly string[],
  measure: (cluster: Cluster, leader: number) => Promise<string>,
): Promise<string> {
  const cluster = await createCluster({ script, nodes, flags });
  try {
    cluster.startAll();
    const { nodeId } = await cluster.settled(START_LIMIT_MS);
    const line = await measure(cluster, nodeId);
    cluster.assertAlive();
    return line;
  } finally {
    cluster.dispose();
  }
}

function pidsOf(cluster: Cluster): readonly number[] {
  return cluster.nodes.map(({ id }) => cluster.process(id).pid);
}

function mibOf(pid: number): number {
  return Math.round((residentBytesOf(pid) ?? Number.NaN) / MIB);
}
