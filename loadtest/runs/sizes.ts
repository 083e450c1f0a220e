/**
 * Measures writes and reads of values from 1 KiB to 30 MiB, beside etcd, Redis and another build.
 * The nodes run as they are shipped, without a flag for Node.js.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { PLACE_OPTIONS } from "../comparison/bench.ts";
import { Clients } from "../comparison/clients.ts";
import { medianOf, spreadOf, spreadText } from "../comparison/figures.ts";
import { type Connection, PROTOCOLS } from "../loads/connections.ts";
import { valuesOf } from "../loads/values.ts";
import {
  amount,
  count,
  countOf,
  list,
  oneOf,
  onOff,
  program,
  refuseIfMissing,
} from "../options.ts";
import { createCluster } from "../processes/cluster.ts";
import { cpuMicrosOf } from "../processes/cpu-time.ts";
import { machineLine } from "../processes/machine.ts";
import { until } from "../processes/until.ts";
import { startEtcd, startRedis } from "../systems/peers.ts";
import { type Places, SERVER, type System, systemOf, whyMissing } from "../systems/systems.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const SIZES_KIB = [1, 10, 100, 1024, 30 * 1024];
const CLIENTS = [1, 16];
const VIAS = ["redis", "grpc"] as const;
const CALLS = ["write", "read"] as const;
/** etcd refuses a larger request. */
const ETCD_BYTES_MAX = 1.5 * MIB;
/** On a slow machine, more clients with the largest values are refused as overloaded. */
const UNDER_WAY_BYTES_MAX = 32 * MIB;
/** A round of the largest values would otherwise end after one. */
const CALLS_MIN = 4;
const SETTLE_MS = 200;
/** A system that uses less of a core has ended its work. */
const IDLE_SHARE = 0.3;
const START_LIMIT_MS = 60_000;
/** The assumed speed of a system before its first round. */
const GUESS_PER_SECOND = 200;

interface Load {
  readonly via: (typeof VIAS)[number];
  readonly call: (typeof CALLS)[number];
  readonly clients: number;
  readonly valueBytes: number;
  readonly seconds: number;
  readonly nextValue: () => Buffer;
  /** Runs etcd's load client, if that is to send the requests. */
  readonly benchmark: Clients | undefined;
}

interface Sent {
  readonly mib: number;
  readonly seconds: number;
}

interface Figures {
  readonly mibPerSecond: number;
  readonly cpuMsPerMib: number | undefined;
}

type Systems = ReadonlyMap<string, System>;

export const RUN = program({
  details:
    "Prints MiB a second, the CPU time of all servers for each MiB, and both for this build as a " +
    "multiple of each other system. Redis has one replica, which it does not wait for. Takes " +
    "about forty minutes.",
  options: {
    kib: list(`the sizes of values (${SIZES_KIB.join()})`, countOf),
    clients: list(`connections at once (${CLIENTS.join()}); one for the largest values`, countOf),
    via: list(`the protocols (${VIAS.join()})`, oneOf(VIAS)),
    calls: list(`what is measured (${CALLS.join()})`, oneOf(CALLS)),
    binary: onOff("random bytes instead of text"),
    benchmark: onOff("only writes by grpc, from etcd's `benchmark put`, which repeats one value"),
    rounds: count("rounds, after one that warms up", 3),
    seconds: amount("of each system in a round; less may miss the snapshots", 5),
    ...PLACE_OPTIONS,
  },
  run: async (given) => {
    const { kib = SIZES_KIB, rounds, seconds } = given;
    const benchmark = given.benchmark ? new Clients({ etcd: given.etcd }) : undefined;
    refuseIfMissing([benchmark?.whyMissing({ via: "grpc" })]);
    const vias = given.benchmark ? (["grpc"] as const) : (given.via ?? VIAS);
    const calls = given.benchmark ? (["write"] as const) : (given.calls ?? CALLS);
    const places = { etcd: given.etcd, build: given.beside, store: undefined };
    console.log(machineLine());
    for (const valueBytes of kib.map((size) => size * KIB)) {
      const nextValue = valuesOf(valueBytes, given.binary);
      const most = Math.floor(UNDER_WAY_BYTES_MAX / valueBytes);
      const counts = new Set((given.clients ?? CLIENTS).map((one) => Math.min(one, most)));
      for (const via of vias.filter((one) => one === "redis" || valueBytes <= ETCD_BYTES_MAX)) {
        // etcd keeps every version, so each size starts with new systems.
        await withSystems(via, places, async (systems) => {
          for (const clients of counts) {
            for (const call of calls) {
              await compare(
                systems,
                { via, call, clients, valueBytes, seconds, nextValue, benchmark },
                rounds,
              );
            }
          }
        });
      }
    }
    return 0;
  },
});

async function withSystems(
  via: Load["via"],
  places: Places,
  use: (systems: Systems) => Promise<void>,
): Promise<void> {
  const systems = new Map<string, System>();
  const kind = via === "redis" ? "redis" : "etcd";
  const missing = whyMissing({ kind }, places);
  try {
    systems.set("raft-kv", await startBuild(SERVER));
    if (places.build !== undefined) systems.set("other build", await startBuild(places.build));
    if (missing !== undefined) console.log(`\nWithout ${kind}: ${missing}.`);
    else if (kind === "etcd") systems.set("etcd", await startEtcd(places.etcd));
    else systems.set("Redis", await startRedis({ hasReplica: true }));
    await use(systems);
  } finally {
    for (const system of systems.values()) system.end();
  }
}

async function startBuild(script: string): Promise<System> {
  const cluster = await createCluster({ script, nodes: 3, etcd: true });
  cluster.startAll();
  await cluster.settled(START_LIMIT_MS);
  return systemOf(cluster);
}

/** The systems take turns, so that other work on the machine affects all of them alike. */
async function compare(systems: Systems, load: Load, rounds: number): Promise<void> {
  const rows = [...systems].map(([name, system]) => ({ name, system, all: [] as Figures[] }));
  const lastRates = new Map<string, number>();
  // etcd's client sends a given number of requests, so one more round has to find the rate.
  for (let round = load.benchmark === undefined ? 0 : -1; round <= rounds; round += 1) {
    for (const { name, system, all } of rows) {
      const figures = await measure(system, load, lastRates.get(name)).catch((cause: unknown) => {
        throw new Error(`a call to ${name} failed`, { cause });
      });
      lastRates.set(name, figures.mibPerSecond);
      if (round > 0) all.push(figures);
    }
  }
  const { call, clients, valueBytes } = load;
  const via = load.benchmark === undefined ? load.via : "etcd's benchmark";
  console.log(`\n${call} of ${valueBytes / KIB} KiB by ${via}, ${clients} at once`);
  console.log(lineOf(["", "MiB/s", "CPU ms/MiB", "raft-kv's rate", "raft-kv's CPU"]));
  const ours = rows[0]?.all ?? [];
  const fields = ["mibPerSecond", "cpuMsPerMib"] as const;
  for (const { name, all } of rows) {
    const medians = fields.map((field) => medianOf(all.map((one) => one[field]))?.toFixed(1) ?? "");
    const ratios = fields.map((field) => {
      const spread = spreadOf(all.map((one, at) => quotient(ours[at]?.[field], one[field])));
      return all === ours || spread === undefined ? "" : spreadText(spread);
    });
    console.log(lineOf([name, ...medians, ...ratios]));
  }
}

function quotient(value: number | undefined, other: number | undefined): number | undefined {
  return value === undefined || !other ? undefined : value / other;
}

function lineOf([name = "", ...cells]: readonly string[]): string {
  const padded = cells.map((cell, at) => cell.padStart(at < 2 ? 12 : 24));
  return `${name.padEnd(12)}${padded.join("")}`.trimEnd();
}

/** Followers and snapshots end their work for a load after its last reply. */
async function settle(system: System): Promise<void> {
  await until({ what: "the system is idle", limitMs: START_LIMIT_MS, everyMs: 0 }, async () => {
    const beforeMicros = cpuMicrosOf(system.pids()) ?? 0;
    await sleep(SETTLE_MS);
    const usedMs = ((cpuMicrosOf(system.pids()) ?? 0) - beforeMicros) / 1_000;
    return usedMs < IDLE_SHARE * SETTLE_MS || undefined;
  });
}

async function measure(
  system: System,
  load: Load,
  lastMibPerSecond = (GUESS_PER_SECOND * load.valueBytes) / MIB,
): Promise<Figures> {
  const { via, call, clients, valueBytes, seconds, nextValue, benchmark } = load;
  const address = await system.address(via);
  if (benchmark !== undefined) {
    return await figuresOf(system, async () => {
      const sent = await benchmark.fire({
        load: {
          via,
          operation: call,
          connections: clients,
          pipeline: 1,
          valueBytes,
          keys: clients,
        },
        address,
        seconds,
        requestsPerSecond: (lastMibPerSecond * MIB) / valueBytes,
        seed: 1,
      });
      if (sent.failed > 0) throw new Error(`${sent.failed} requests failed`);
      return { mib: (sent.requests * valueBytes) / MIB, seconds: sent.seconds };
    });
  }
  const connections: Connection[] = [];
  try {
    while (connections.length < clients) connections.push(await PROTOCOLS[via](address));
    if (call === "read") {
      for (const [at, one] of connections.entries()) await one.write(`size/${at}`, nextValue());
      await settle(system);
    }
    return await figuresOf(system, () => send(connections, load));
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Each client has a key of its own, and waits for each reply. */
async function send(connections: readonly Connection[], load: Load): Promise<Sent> {
  const { call, valueBytes, seconds, nextValue } = load;
  const beganMs = performance.now();
  const endMs = beganMs + seconds * 1_000;
  let mib = 0;
  const repeat = async (connection: Connection, at: number): Promise<void> => {
    for (let done = 0; done < CALLS_MIN || performance.now() < endMs; done += 1) {
      if (call === "read") await connection.read(`size/${at}`, valueBytes);
      else await connection.write(`size/${at}`, nextValue());
      mib += valueBytes / MIB;
    }
  };
  await Promise.all(connections.map(repeat));
  return { mib, seconds: (performance.now() - beganMs) / 1_000 };
}

async function figuresOf(system: System, run: () => Promise<Sent>): Promise<Figures> {
  const beforeMicros = cpuMicrosOf(system.pids());
  const { mib, seconds } = await run();
  await settle(system);
  const afterMicros = cpuMicrosOf(system.pids());
  const isKnown = beforeMicros !== undefined && afterMicros !== undefined;
  const cpuMsPerMib = isKnown ? (afterMicros - beforeMicros) / 1_000 / mib : undefined;
  return { mibPerSecond: mib / seconds, cpuMsPerMib };
}
