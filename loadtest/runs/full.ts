/**
 * Measures clusters that are full and warm: clients overwrite random keys through etcd's protocol
 * as fast as they can, beside a writer of small values. Each run has a new cluster, and the machine
 * to itself, because snapshots and checkpoints go on after a load.
 */
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { PLACE_OPTIONS } from "../comparison/bench.ts";
import { type Connection, PROTOCOLS } from "../loads/connections.ts";
import { keyChooser, keyName, seededRandom } from "../loads/key-space.ts";
import { valuesOf } from "../loads/values.ts";
import { amount, count, list, oneOf, program, refuseIfMissing } from "../options.ts";
import { createCluster } from "../processes/cluster.ts";
import { residentBytesOf } from "../processes/cpu-time.ts";
import { diskCounters } from "../processes/disk-counters.ts";
import { machineLine } from "../processes/machine.ts";
import { outputOf } from "../processes/program.ts";
import { startEtcd } from "../systems/peers.ts";
import { type Places, SERVER, type System, systemOf, whyMissing } from "../systems/systems.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const STORES = ["memory", "disk", "etcd"] as const;
const NODES = 3;
const CONNECTIONS = 4;
const CLIENTS_PER_CONNECTION = 32;
const SMALL_VALUE = Buffer.alloc(16, "s");
const SMALL_EVERY_MS = 20;
const MEMORY_EVERY_MS = 250;
const START_LIMIT_SECONDS = 60;
/** Under this load, that is about as much history as raft-kv keeps. */
const ETCD_FLAGS = ["--auto-compaction-mode=periodic", "--auto-compaction-retention=5s"];
const COLUMNS = [
  { field: "perSecond", title: "puts/s", digits: 0 },
  { field: "smallP99Ms", title: "small p99 ms", digits: 0 },
  { field: "amplification", title: "written/byte", digits: 1 },
  { field: "leaderMib", title: "leader MiB", digits: 0 },
] as const;

/** A figure is NaN if the operating system does not provide it. */
type Figures = Readonly<Record<(typeof COLUMNS)[number]["field"], number>>;

/** `clients` are the nodes' addresses for etcd's protocol, in the order of `pids`. */
type Started = System & { readonly clients: readonly string[] };

interface Row {
  readonly name: string;
  readonly start: () => Promise<Started>;
  readonly runs: Figures[];
}

interface Load {
  readonly keys: number;
  readonly kib: number;
  readonly warm: number;
  readonly seconds: number;
}

export const RUN = program({
  details:
    "Prints the rate, the small writer's p99, the bytes that the block device writes for each byte " +
    "of a value and each node, and the peak of the leader's anonymous memory. Other programs must " +
    "leave the disk alone. Takes about twenty minutes.",
  options: {
    stores: list(`raft-kv's engines, and etcd (${STORES.join()})`, oneOf(STORES)),
    keys: count("keys", 50_000),
    kib: count("the size of a value", 10),
    rounds: count("runs of each store", 3),
    warm: amount("seconds of overwrites before a measurement", 5),
    seconds: amount("of a measurement; less may miss the snapshots", 30),
    ...PLACE_OPTIONS,
  },
  run: async (given) => {
    const places = { etcd: given.etcd, build: given.beside, store: undefined };
    const isOnlyEtcd = given.stores?.every((store) => store === "etcd") ?? false;
    if (isOnlyEtcd) refuseIfMissing([whyMissing({ kind: "etcd" }, places)]);
    console.log(machineLine());
    const rows = (given.stores ?? STORES).flatMap((store) => rowsOf(store, places));
    const titles = COLUMNS.map(({ title }) => title);
    console.log(`\n${lineOf("each run", titles)}`);
    for (let round = 0; round < given.rounds; round += 1) {
      for (const { name, start, runs } of rows) {
        const system = await start();
        runs.push(await runOn(system, given).finally(() => system.end()));
        console.log(lineOf(name, meansOf(runs.slice(-1))));
      }
    }
    console.log(`\n${lineOf("means", titles)}`);
    for (const { name, runs } of rows) console.log(lineOf(name, meansOf(runs)));
    return 0;
  },
});

function rowsOf(store: (typeof STORES)[number], places: Places): readonly Row[] {
  const { build, etcd } = places;
  if (store === "etcd") {
    const missing = whyMissing({ kind: store }, places);
    if (missing === undefined) {
      return [{ name: store, start: () => startEtcd(etcd, { flags: ETCD_FLAGS }), runs: [] }];
    }
    console.log(`Without etcd: ${missing}.`);
    return [];
  }
  const ours = { name: store, start: () => startBuild(SERVER, store), runs: [] };
  if (build === undefined) return [ours];
  return [ours, { name: `${store}, other build`, start: () => startBuild(build, store), runs: [] }];
}

async function startBuild(script: string, engine: string): Promise<Started> {
  const flags = ["--engine", engine];
  const cluster = await createCluster({ script, nodes: NODES, etcd: true, flags });
  cluster.startAll();
  await cluster.settled(1_000 * START_LIMIT_SECONDS);
  // Otherwise the history would wait for a client of etcd to compact it.
  const args = [script, "settings", "history=5m", "--endpoint", cluster.node(1).client];
  await outputOf({ file: process.execPath, args, directory: tmpdir() }, START_LIMIT_SECONDS);
  return { ...systemOf(cluster), clients: cluster.nodes.map(({ etcd }) => etcd) };
}

async function runOn(system: Started, load: Load): Promise<Figures> {
  await system.fill(load.keys, load.kib * KIB);
  const address = await system.address("grpc");
  const pid = system.pids()[system.clients.indexOf(address)] ?? 0;
  const open = (): Promise<Connection> => PROTOCOLS.grpc(address);
  const small = await open();
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, open));
  const nextKey = keyChooser(false, load.keys, seededRandom(1));
  const nextValue = valuesOf(load.kib * KIB, false);
  const put: Put = (connection) => connection.write(keyName(nextKey()), nextValue());
  try {
    await saturate(connections, put, performance.now() + 1_000 * load.warm);
    const beforeBytes = writtenBytes();
    const endMs = performance.now() + 1_000 * load.seconds;
    const [{ puts, perSecond }, smallP99Ms, leaderMib] = await Promise.all([
      saturate(connections, put, endMs),
      smallP99MsOf(small, endMs),
      peakMibOf(pid, endMs),
    ]);
    system.assertAlive();
    const amplification = (writtenBytes() - beforeBytes) / (NODES * puts * load.kib * KIB);
    return { perSecond, smallP99Ms, amplification, leaderMib };
  } finally {
    for (const connection of [small, ...connections]) connection.close();
  }
}

function writtenBytes(): number {
  return diskCounters()?.writtenBytes ?? Number.NaN;
}

type Put = (connection: Connection) => Promise<void>;

async function saturate(
  connections: readonly Connection[],
  put: Put,
  endMs: number,
): Promise<Readonly<Record<"puts" | "perSecond", number>>> {
  const beganMs = performance.now();
  let puts = 0;
  const repeat = async (connection: Connection): Promise<void> => {
    for (; performance.now() < endMs; puts += 1) await put(connection);
  };
  const clients = Array.from({ length: CLIENTS_PER_CONNECTION }, () => connections).flat();
  await Promise.all(clients.map(repeat));
  return { puts, perSecond: (1_000 * puts) / (performance.now() - beganMs) };
}

/** Does not wait for an answer before the next write, so a stall counts by its duration. */
async function smallP99MsOf(connection: Connection, endMs: number): Promise<number> {
  const timed = async (_: unknown, at: number): Promise<number> => {
    await sleep(at * SMALL_EVERY_MS);
    const beganMs = performance.now();
    await connection.write("small", SMALL_VALUE);
    return performance.now() - beganMs;
  };
  const length = Math.ceil((endMs - performance.now()) / SMALL_EVERY_MS);
  const times = await Promise.all(Array.from({ length }, timed));
  return times.sort((a, b) => a - b)[Math.floor(0.99 * length)] ?? Number.NaN;
}

async function peakMibOf(pid: number, endMs: number): Promise<number> {
  let bytes = 0;
  while (performance.now() < endMs) {
    bytes = Math.max(bytes, residentBytesOf(pid, "RssAnon") ?? Number.NaN);
    await sleep(MEMORY_EVERY_MS);
  }
  return bytes / MIB;
}

function meansOf(runs: readonly Figures[]): readonly string[] {
  return COLUMNS.map(({ field, digits }) => {
    const mean = runs.reduce((sum, run) => sum + run[field], 0) / runs.length;
    return Number.isNaN(mean) ? "unknown" : mean.toFixed(digits);
  });
}

function lineOf(name: string, cells: readonly string[]): string {
  return name.padEnd(20) + cells.map((cell) => cell.padStart(14)).join("");
}
