/**
 * Measures what a million small keys cost under constant writes: the memory for each key, how much
 * of the log a start has to replay, and how long a start takes after `kill -9`.
 *
 * With `--beside`, another build does the same at the same time. So a busy machine treats both
 * alike, and their CPU times can be compared.
 */

import { keyName, seededRandom } from "../loads/key-space.ts";
import { writeByRedis } from "../loads/redis-writes.ts";
import { count, path, program } from "../options.ts";
import { type Cluster, createCluster } from "../processes/cluster.ts";
import { cpuMicrosOf, residentBytesOf } from "../processes/cpu-time.ts";
import { machineLine } from "../processes/machine.ts";
import { until } from "../processes/until.ts";
import { SERVER } from "../systems/systems.ts";

const MILLION = 1_000_000;
const NODES = 3;
const VALUE_BYTES = 16;
/** Enough writes to fill the history, which then counts for no key. */
const HISTORY_WRITES = 420_000;
const FEW_KEYS = 1_000;
/** The step between consecutive keys. A prime reaches all keys. */
const STRIDE = 7_919;
/** After each tenth of the keys was overwritten, the nodes are asked for their snapshots. */
const ROUNDS = 12;
const SEED = 1;
const START_LIMIT_MS = 300_000;
const MIB = 1024 * 1024;
/**
 * V8 doubles its young generation now and then under any load, up to a limit that does not depend
 * on the keys. So it begins at the limit of Node.js 20 here, and counts for no key.
 */
const FULL_YOUNG_GENERATION = ["--min-semi-space-size=16", "--max-semi-space-size=16"];

interface Build {
  readonly name: string;
  readonly cluster: Cluster;
}

export interface MillionFigures {
  /** Without key and value. */
  readonly bytesPerKey: number;
  readonly allServeSeconds: number;
  /** Undefined for a cluster of one node. */
  readonly oneServesSeconds: number | undefined;
}

export const RUN = program({
  options: {
    keyCount: count("keys", MILLION),
    nodes: count("nodes of the cluster", NODES),
    beside: path("FILE", "the raft-kv.cjs of another build, which does the same at the same time"),
  },
  run: async ({ keyCount, nodes, beside }) => {
    console.log(machineLine());
    await measureMillion(keyCount, nodes, beside);
    return 0;
  },
});

/** Prints the figures of each build, and returns them, those of this build first. */
export async function measureMillion(
  keyCount = MILLION,
  nodes = NODES,
  beside?: string,
): Promise<readonly MillionFigures[]> {
  const scripts = [["this build", SERVER]];
  if (beside !== undefined) scripts.push(["the other", beside]);
  const builds: Build[] = [];
  try {
    for (const [name = "", script = ""] of scripts) {
      builds.push({ name, cluster: await createCluster({ script, nodes }) });
    }
    const loaded = await Promise.all(
      builds.map(async (build) => ({ build, bytesPerKey: await load(build, keyCount) })),
    );
    const figures: MillionFigures[] = [];
    for (const { build, bytesPerKey } of loaded) {
      figures.push({ bytesPerKey, ...(await restart(build)) });
    }
    return figures;
  } finally {
    for (const { cluster } of builds) cluster.dispose();
  }
}

/** Ends with a kill of all nodes right after a write. Returns the memory for each key. */
async function load({ name, cluster }: Build, keyCount: number): Promise<number> {
  const random = seededRandom(SEED);
  for (const { id } of cluster.nodes) cluster.start(id, [], FULL_YOUNG_GENERATION);
  const { nodeId } = await cluster.settled(START_LIMIT_MS);
  const address = cluster.node(nodeId).redis;
  const write = async (writes: number, keyOf: (n: number) => string): Promise<void> => {
    await writeByRedis({ address, count: writes, valueBytes: VALUE_BYTES, keyOf });
    cluster.assertAlive();
  };
  await write(HISTORY_WRITES, (n) => keyName(n % FEW_KEYS));
  const before = residentBytes(cluster);
  await write(keyCount, (n) => keyName((n * STRIDE) % keyCount));
  let written = HISTORY_WRITES + keyCount;
  let replayed = 0;
  let most = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    const writes = Math.ceil(keyCount / 10);
    await write(writes, () => keyName(Math.floor(random() * keyCount)));
    written += writes;
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.status(id)));
    // All entries have about equally many writes.
    const shares = statuses.map((each) => (each ? 1 - each.snapshotIndex / each.lastLogIndex : 0));
    replayed = written * Math.max(...shares);
    most = Math.max(most, residentBytes(cluster));
  }
  const pids = cluster.nodes.map(({ id }) => cluster.process(id).pid);
  const cpu = (cpuMicrosOf(pids) ?? 0) / written;
  await cluster.endAll("SIGKILL");
  const perKey = (most - before) / keyCount - keyName(0).length - VALUE_BYTES;
  console.log(
    `${name}: ${perKey.toFixed(0)} bytes for each key beside itself, from ` +
      `${Math.round(before / MIB)} to ${Math.round(most / MIB)} MiB; ${cpu.toFixed(1)} us of CPU ` +
      `for each write; the next start replays ${Math.round(replayed)} writes`,
  );
  return perKey;
}

/** Of the node with the most. */
function residentBytes(cluster: Cluster): number {
  return Math.max(
    ...cluster.running.map(({ id }) => residentBytesOf(cluster.process(id).pid) ?? 0),
  );
}

async function restart(build: Build): Promise<Omit<MillionFigures, "bytesPerKey">> {
  const { cluster } = build;
  const allServeSeconds = await start(build, cluster.nodes, "all nodes serve");
  if (cluster.nodes.length === 1) return { allServeSeconds, oneServesSeconds: undefined };
  const { nodeId } = await cluster.leader();
  const follower = cluster.nodes.filter(({ id }) => id !== nodeId).slice(0, 1);
  for (const { id } of follower) await cluster.end(id, "SIGKILL");
  return { allServeSeconds, oneServesSeconds: await start(build, follower, "one node serves") };
}

/** Starts these nodes, and returns the seconds until each answers a linearizable read. */
async function start(
  { name, cluster }: Build,
  nodes: Cluster["nodes"],
  what: string,
): Promise<number> {
  const startedMs = performance.now();
  const pids = nodes.map(({ id }) => cluster.start(id).pid);
  const patience = { what: "the nodes serve", limitMs: START_LIMIT_MS, everyMs: 10 };
  await Promise.all(
    nodes.map(({ client }) =>
      until(patience, async () => {
        cluster.assertAlive();
        const answer = await fetch(`http://${client}/v1/kv/${keyName(0)}`).catch(() => undefined);
        await answer?.arrayBuffer();
        return answer?.ok === true ? true : undefined;
      }),
    ),
  );
  const seconds = (performance.now() - startedMs) / 1000;
  const cpu = (cpuMicrosOf(pids) ?? 0) / 1e6;
  const mib = Math.round(residentBytes(cluster) / MIB);
  console.log(
    `${name}: ${what} after ${seconds.toFixed(1)} s, with ${cpu.toFixed(1)} s of CPU, ${mib} MiB`,
  );
  return seconds;
}
