/** One fault for the machine that the set-ups use, and what each set-up then sees. */
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { until } from "../../support/cluster-process.ts";
import { ask } from "../queues/sentinels.ts";
import { type Fault, IDS, type Machines, START_MS, type StartMachines } from "./machines.ts";
import { type Call, Programs } from "./programs.ts";
import { longestPauseMs, type Result, STEADY_MS } from "./report.ts";
import type { Setup } from "./setups.ts";

export interface Trial {
  readonly start: StartMachines;
  readonly fault: Fault;
  /** A set-up that does not write again within this time is stuck. */
  readonly patienceMs: number;
  /** Whether the lists of the set-ups begin with the Sentinel of the last machine. */
  readonly isReversed: boolean;
}

const WARM_CALLS = 10;
const LOOK_EVERY_MS = 1_000;
/** The time for commands that a fault has held up. */
const HEALING_MS = 3_000;

/** Set-ups may choose different machines, so those that a fault has spared get another round. */
export async function runTrial(
  trial: Trial,
  setups: readonly Setup[],
): Promise<ReadonlyMap<Setup, Result>> {
  const results = new Map<Setup, Result>();
  for (let left = setups; left.length > 0; left = left.filter((setup) => !results.has(setup))) {
    const machines = await trial.start(trial.fault);
    const { sentinelPorts } = machines;
    const programs = new Programs(
      left,
      trial.isReversed ? sentinelPorts.toReversed() : sentinelPorts,
    );
    try {
      for (const [setup, result] of await round(trial, machines, programs, left))
        results.set(setup, result);
    } finally {
      programs.stop();
      machines.stop();
    }
  }
  return results;
}

async function round(
  { patienceMs }: Trial,
  machines: Machines,
  programs: Programs,
  setups: readonly Setup[],
): Promise<readonly (readonly [Setup, Result])[]> {
  await untilAllWrite(programs, setups);
  const { id } = await busiestMachine(machines, setups);
  await machines.prepare(id);
  await untilAllWrite(programs, setups);
  const struck = await setupsAt(machines, id, setups);
  const survivor = machines.dataPorts[id % IDS.length] ?? 0;
  const fromMs = performance.now();
  const callsOf = (setup: Setup) => programs.callsOf(setup).filter(({ atMs }) => atMs >= fromMs);
  await machines.strike(id);
  let pauses: readonly (number | undefined)[];
  let untilMs: number;
  do {
    await sleep(LOOK_EVERY_MS);
    untilMs = performance.now();
    const calls = struck.map(callsOf);
    const counts = await countsAt(survivor, calls.flat());
    // A master that is cut off acknowledges writes that the other machines never get.
    const kept = calls.map((own) => own.filter((call) => isKept(call, counts)));
    pauses = kept.map((own) =>
      longestPauseMs(
        own.map(({ atMs }) => atMs),
        fromMs,
        untilMs,
      ),
    );
  } while (pauses.includes(undefined) && untilMs - fromMs < patienceMs + STEADY_MS);
  const seen = struck.map(callsOf);
  machines.heal(id);
  await sleep(HEALING_MS);
  const counts = await countsAt(survivor, struck.flatMap(callsOf));
  return struck.map((setup, at) => {
    const calls = seen[at] ?? [];
    const result = {
      pauseMs: pauses[at],
      errors: calls.flatMap(({ error }) => error ?? []),
      doubled: callsOf(setup).filter(({ key }) => (counts.get(key) ?? 0) > 1).length,
      lost: calls.filter((call) => call.error === undefined && !isKept(call, counts)).length,
    };
    return [setup, result];
  });
}

function isKept({ key, error }: Call, counts: ReadonlyMap<string, number>): boolean {
  return error === undefined && (counts.get(key) ?? 0) > 0;
}

async function untilAllWrite(programs: Programs, setups: readonly Setup[]): Promise<void> {
  const fromMs = performance.now();
  const isNew = ({ atMs, error }: Call): boolean => atMs > fromMs && error === undefined;
  for (const setup of setups) {
    const patience = { what: `${setup.name} writes before the fault`, limitMs: START_MS };
    await until({ ...patience, everyMs: 200 }, () =>
      programs.callsOf(setup).filter(isNew).length >= WARM_CALLS ? true : undefined,
    ).catch((cause: unknown) => {
      const last = programs.callsOf(setup).at(-1)?.error;
      throw new Error(`${setup.name} does not write; its last error: ${last}`, { cause });
    });
  }
}

async function busiestMachine(machines: Machines, setups: readonly Setup[]) {
  const all = IDS.map(async (id) => ({ id, users: (await setupsAt(machines, id, setups)).length }));
  const busiest = (await Promise.all(all)).reduce((a, b) => (b.users > a.users ? b : a));
  if (busiest.users === 0) throw new Error(`no machine lists ${setups.map(({ name }) => name)}`);
  return busiest;
}

/** Returns the set-ups that write at this machine. */
async function setupsAt({ dataPorts }: Machines, id: number, setups: readonly Setup[]) {
  const clients = await ask(`${dataPorts[id - 1]}`, ["CLIENT", "LIST"]);
  // Only Redis shows the last command, and only there do libraries also connect to replicas.
  const writers = clients.split("\n").filter((line) => !/ cmd=(?!incr)/u.test(line));
  return setups.filter(({ name }) => writers.some((line) => line.includes(` name=${name} `)));
}

/**
 * Returns how often each call was applied. This starts no redis-cli, which on a busy machine would
 * stall this process, and with it the proxies between the surviving machines.
 */
async function countsAt(port: number, calls: readonly Call[]): Promise<Map<string, number>> {
  const keys = calls.map(({ key }) => key);
  if (keys.length === 0) return new Map();
  const patience = { what: "a surviving machine answers", limitMs: START_MS, everyMs: 200 };
  return until(patience, async () => {
    const redis = new Redis({ host: "127.0.0.1", port, maxRetriesPerRequest: 0 });
    // During the failover, the machine may refuse or close the connection.
    redis.on("error", () => undefined);
    const values = await redis.mget(keys).catch(() => undefined);
    redis.disconnect();
    return values && new Map(keys.map((key, at) => [key, Number(values[at])]));
  });
}
