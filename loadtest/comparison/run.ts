/**
 * Measures one table: starts its systems without data, fills them, warms up each row, and then
 * measures the rows in rounds. Systems that cannot run on this machine are skipped with a message.
 */
import type { Load, Sample, Shot } from "../loads/load.ts";
import { cpuMicrosOf } from "../processes/cpu-time.ts";
import { diskCounters } from "../processes/disk-counters.ts";
import {
  type Called,
  guaranteeOf,
  type Places,
  type System,
  type SystemSpec,
  startSystem,
  whyMissing,
} from "../systems/systems.ts";
import { Clients } from "./clients.ts";
import { timeMainThreads } from "./main-threads.ts";
import type { Row, Table } from "./tables.ts";

export interface Effort {
  readonly rounds: number;
  readonly seconds: number;
  /**
   * The number of requests before the first round. Until then the code is being compiled, and
   * responses take twice as long.
   */
  readonly warmUpRequests: number;
}

export interface How {
  readonly effort: Effort;
  readonly places: Places;
  /** The seed for the choice of keys. Each round derives another one from it. */
  readonly seed: number;
  readonly say: (line: string) => void;
}

export interface MeasuredRow {
  readonly name: string;
  readonly guarantee: string;
  readonly load: Load;
  /** One sample per round. */
  readonly samples: readonly Sample[];
}

export interface MeasuredTable {
  readonly id: string;
  readonly title: string;
  readonly rows: readonly MeasuredRow[];
}

interface Contender {
  readonly row: Row;
  readonly system: System;
  readonly samples: Sample[];
  requestsPerSecond: number;
}

/** The assumed speed of a system before its first measurement. */
const GUESS_PER_SECOND = 200;
const WARM_UP_SECONDS = 1;
/** A limit for slow systems, which would take minutes for all warm-up requests. */
const WARM_UPS_MAX = 15;

/** Tables of a group use the same systems, so that these are warmed up only once. */
export class RunningSystems {
  readonly #systems = new Map<string, System>();

  get all(): ReadonlySet<System> {
    return new Set(this.#systems.values());
  }

  async start(spec: SystemSpec, places: Places): Promise<System> {
    const name = JSON.stringify(spec);
    const system = this.#systems.get(name) ?? (await startSystem(spec, places));
    this.#systems.set(name, system);
    return system;
  }

  end(): void {
    for (const system of this.#systems.values()) system.end();
    this.#systems.clear();
  }
}

/** Returns why this machine cannot measure a row, or undefined if it can. */
export function whyNotMeasured({ system, load }: Row, places: Places): string | undefined {
  return whyMissing(system, places) ?? new Clients(places).whyMissing(load);
}

export async function measureTable(
  { id, title, rows, runsOtherCode = false }: Table,
  { effort, places, seed, say }: How,
  systems: RunningSystems,
): Promise<MeasuredTable> {
  const clients = new Clients(places);
  const known = systems.all;
  try {
    const contenders: Contender[] = [];
    for (const row of rows) {
      const missing = whyNotMeasured(row, places);
      if (missing !== undefined) {
        say(`NOT MEASURED: ${row.name}: ${missing}`);
        continue;
      }
      const system = await systems.start(row.system, places);
      contenders.push({ row, system, samples: [], requestsPerSecond: GUESS_PER_SECOND });
    }
    await fillAll(contenders);
    for (const contender of contenders) {
      // One shot tells how fast it is.
      const isWarm = known.has(contender.system) && !runsOtherCode;
      const warmUpRequests = isWarm ? 1 : effort.warmUpRequests;
      await warmUp(clients, contender, { ...effort, warmUpRequests });
    }
    for (let round = 0; round < effort.rounds; round += 1) {
      // The rounds start with different rows, so that no row is always the first.
      const first = round % Math.max(1, contenders.length);
      for (const each of [...contenders.slice(first), ...contenders.slice(0, first)]) {
        each.samples.push(await sample(clients, each, effort.seconds, seed + round));
      }
    }
    return { id, title, rows: contenders.map(measuredRow) };
  } finally {
    clients.end();
  }
}

function measuredRow({ row: { name, system, load }, samples }: Contender): MeasuredRow {
  return { name, guarantee: guaranteeOf(system), load, samples };
}

async function warmUp(
  clients: Clients,
  contender: Contender,
  { warmUpRequests }: Effort,
): Promise<void> {
  let requests = 0;
  for (let times = 0; times < WARM_UPS_MAX && requests < warmUpRequests; times += 1) {
    requests += (await sample(clients, contender, WARM_UP_SECONDS, 1)).requests;
  }
}

/** Writes all keys, so that reads find their key and writes overwrite one. */
async function fillAll(contenders: readonly Contender[]): Promise<void> {
  const filled = new Set<string>();
  for (const { system, row } of contenders) {
    const { keys, valueBytes } = row.load;
    const what = JSON.stringify([row.system, keys, valueBytes]);
    if (!filled.has(what)) await system.fill(keys, valueBytes);
    filled.add(what);
  }
}

async function sample(
  clients: Clients,
  contender: Contender,
  seconds: number,
  seed: number,
): Promise<Sample> {
  const { system, row, requestsPerSecond } = contender;
  const shot = { load: row.load, seconds, requestsPerSecond, seed };
  const sampled = await measure(clients, system, shot, row.calls);
  contender.requestsPerSecond = sampled.requests / sampled.seconds;
  return sampled;
}

/** Measures one load on one system, with the CPU time and the flushes that it takes. */
async function measure(
  clients: Clients,
  system: System,
  shot: Omit<Shot, "address">,
  calls?: Called,
): Promise<Sample> {
  const address = await (calls === undefined
    ? system.address(shot.load.via)
    : system.etcdEndpoints?.(calls));
  if (address === undefined) throw new Error("only the leader of this system can be called");
  const endMainThreads = await timeMainThreads(system);
  const cpuBefore = cpuMicrosOf(system.pids());
  const flushesBefore = diskCounters()?.flushes;
  const outcome = await clients.fire({ ...shot, address, client: system.client });
  const flushesAfter = diskCounters()?.flushes;
  const cpuMicros = difference(cpuBefore, cpuMicrosOf(system.pids()));
  system.assertAlive();
  return {
    ...outcome,
    ...(await endMainThreads()),
    cpuMicros: cpuMicros && cpuMicros + (outcome.clientMicros ?? 0),
    flushes: difference(flushesBefore, flushesAfter),
  };
}

const CONNECTIONS = 50;

/** Returns requests per second over HTTP. Throws if a request fails. */
export async function httpRate(
  clients: Clients,
  system: System,
  given: Pick<Load, "operation" | "valueBytes" | "keys">,
  seconds: number,
): Promise<number> {
  const load: Load = { via: "http", connections: CONNECTIONS, pipeline: 1, ...given };
  const shot = { load, seconds, requestsPerSecond: GUESS_PER_SECOND, seed: 1 };
  const sampled = await measure(clients, system, shot);
  if (sampled.failed > 0) throw new Error(`${sampled.failed} requests failed`);
  return sampled.requests / sampled.seconds;
}

function difference(before: number | undefined, after: number | undefined): number | undefined {
  return before === undefined || after === undefined ? undefined : after - before;
}
