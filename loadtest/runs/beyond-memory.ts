/**
 * Measures a store that is larger than memory: a node with `--engine disk` in a control group whose
 * memory holds a quarter of the data, compared with a node that has everything in memory. Reads and
 * writes of random keys alternate. Then it kills the node with `kill -9`, and measures the time
 * until the node answers reads again.
 */
import { Clients } from "../comparison/clients.ts";
import { httpRate } from "../comparison/run.ts";
import { keyName } from "../loads/key-space.ts";
import { writeByRedis } from "../loads/redis-writes.ts";
import { count, MissingError, onOff, program } from "../options.ts";
import { loopSightOf, PROBE } from "../probes/loop-sight.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { limitMemory } from "../processes/control-group.ts";
import { machineLine } from "../processes/machine.ts";
import { until } from "../processes/until.ts";
import { SERVER, systemOf } from "../systems/systems.ts";

const MIB = 1024 * 1024;
/** With its metadata, such a value fills a page of the disk. */
const VALUE_BYTES = 3_900;
const TIMES_THE_MEMORY = 4;
const RESTART_LIMIT_MS = 300_000;
/**
 * The step between consecutive keys, so that none is beside the previous one. A prime reaches all
 * keys.
 */
const STRIDE = 7_919;
const SHARE_MIN = 0.5;
const RESTART_MS_MAX = 2_000;

export const RUN = program({
  details: "Makes a control group, as root, and ends with code 2 where it may not.",
  options: {
    limit: count("MiB of memory", 512),
    rounds: count("rounds by turns", 3),
    seconds: count("length of each measurement", 5),
    check: onOff("end with code 1 when something is missed"),
  },
  run: async ({ limit, rounds, seconds, check }) => {
    const limitBytes = limit * MIB;
    const group = limitMemory("raft-kv", limitBytes);
    if (group === undefined) {
      throw new MissingError("no control group can be made (run it as root, outside a container)");
    }
    console.log(machineLine());
    const keyCount = Math.ceil((TIMES_THE_MEMORY * limitBytes) / VALUE_BYTES);
    console.log(`${keyCount} values of ${VALUE_BYTES} bytes, ${limit} MiB of memory`);
    const disk = await startOne(["--engine", "disk"], group.enter);
    const memory = await startOne([], []);
    const clients = new Clients();
    try {
      const areMet = await compare({ disk, memory, clients, keyCount }, rounds, seconds);
      return areMet || !check ? 0 : 1;
    } finally {
      clients.end();
      await Promise.all([disk.endAll("SIGKILL"), memory.endAll("SIGKILL")]);
      disk.dispose();
      memory.dispose();
      group.remove();
    }
  },
});

async function startOne(flags: readonly string[], enter: readonly string[]): Promise<Cluster> {
  const cluster = await createCluster({
    script: SERVER,
    nodes: 1,
    hosts: { address: () => "127.0.0.1", enter: () => enter },
    nodeFlags: ["--import", PROBE],
    flags: ["--state-bytes-max", "8GiB", ...flags],
  });
  cluster.startAll();
  await cluster.settled();
  return cluster;
}

interface Compared {
  readonly disk: Cluster;
  readonly memory: Cluster;
  readonly clients: Clients;
  readonly keyCount: number;
}

async function compare(compared: Compared, rounds: number, seconds: number): Promise<boolean> {
  const { disk, memory, keyCount } = compared;
  for (const [name, cluster] of Object.entries({ disk, memory })) {
    const keyOf = (n: number): string => keyName((n * STRIDE) % keyCount);
    const address = cluster.node(1).redis;
    const writes = { address, count: keyCount, valueBytes: VALUE_BYTES, keyOf };
    console.log(`${name}: ${(await writeByRedis(writes)).toFixed(0)} SET/s while it is filled`);
  }
  await loopSightOf(disk.process(1));
  const shares = { put: [0], get: [0] };
  for (let round = 0; round < rounds; round += 1) {
    for (const mix of ["put", "get"] as const) {
      const onDisk = await rate(compared, disk, mix, seconds);
      const inMemory = await rate(compared, memory, mix, seconds);
      const share = onDisk / inMemory;
      shares[mix].push(share);
      const figures = `${onDisk.toFixed(0)} of ${inMemory.toFixed(0)} a second`;
      console.log(`${mix.toUpperCase()}: ${figures}, ${share.toFixed(2)}`);
    }
  }
  const { longestMs } = await loopSightOf(disk.process(1));
  console.log(`longest turn of the loop: ${longestMs.toFixed(0)} ms`);
  const restartMs = await restart(disk);
  return report(medianOf(shares.put.slice(1)), restartMs);
}

async function rate(
  { clients, keyCount }: Compared,
  cluster: Cluster,
  mix: "put" | "get",
  seconds: number,
): Promise<number> {
  const operation = mix === "put" ? "write" : "read";
  const size = { valueBytes: VALUE_BYTES, keys: keyCount };
  return await httpRate(clients, systemOf(cluster), { operation, ...size }, seconds);
}

async function restart(cluster: Cluster): Promise<number> {
  await cluster.end(1, "SIGKILL");
  const startedMs = performance.now();
  cluster.start(1);
  const url = `http://${cluster.node(1).client}/v1/kv/${keyName(0)}`;
  await until({ what: "the node reads", limitMs: RESTART_LIMIT_MS, everyMs: 10 }, async () => {
    cluster.assertAlive();
    const answer = await fetch(url).catch(() => undefined);
    await answer?.arrayBuffer();
    return answer?.ok === true ? true : undefined;
  });
  return performance.now() - startedMs;
}

function report(share: number, restartMs: number): boolean {
  const verdicts = [
    { isMet: share >= SHARE_MIN, what: `PUT: ${share.toFixed(2)} of one in memory` },
    { isMet: restartMs <= RESTART_MS_MAX, what: `reads ${restartMs.toFixed(0)} ms after kill -9` },
  ];
  for (const { isMet, what } of verdicts) console.log(`${isMet ? "met:   " : "MISSED:"} ${what}`);
  return verdicts.every(({ isMet }) => isMet);
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}
