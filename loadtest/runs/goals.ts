/**
 * Measures the main figures of this store in one run, and judges each by its goal: reads and writes
 * of many connections and of one, an idle cluster, lists after deletes, and a million keys.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Asked,
  DELETED_KEYS_ARE_FREE,
  judge,
  least,
  most,
  type Verdict,
  verdictOf,
} from "../comparison/asked.ts";
import { FULL, failuresOf, PLACE_OPTIONS, QUICK } from "../comparison/bench.ts";
import { cpuMicrosEach, spreadOf } from "../comparison/figures.ts";
import { tableText, verdictsText } from "../comparison/report.ts";
import { type How, type MeasuredTable, measureTable, RunningSystems } from "../comparison/run.ts";
import {
  AFTER_DELETES,
  BUILD,
  ETCD,
  GOAL_TABLES,
  HONO,
  SKELETON,
  type Table,
} from "../comparison/tables.ts";
import { onOff, program } from "../options.ts";
import { cpuMicrosOf } from "../processes/cpu-time.ts";
import { machineLine } from "../processes/machine.ts";
import { whyMissing } from "../systems/systems.ts";
import { measureMillion } from "./million.ts";

const SECONDS = 2;
/** CPU time is counted in hundredths of a second, so an idle cluster needs longer than a load. */
const IDLE_TIMES = 15;
/** The snapshots that the last load has made due are written by then. */
const CALMING_TIMES = 3;
const QUICK_KEYS = 10_000;

export const GOALS: readonly Asked[] = [
  most(["get", "CPU for a GET against the other build", BUILD, 0.65], cpuMicrosEach),
  least(["get", "GET against bare Hono", HONO, 2]),
  most(["put", "CPU for a PUT against the other build", BUILD, 0.65], cpuMicrosEach),
  least(["put", "PUT against bare Hono", HONO, 1]),
  least(["put", "PUT against etcd's gateway", ETCD, 4]),
  most(["set", "CPU for a SET against the other build", BUILD, 0.75], cpuMicrosEach),
  least(["set", "SET against the skeleton", SKELETON, 0.9]),
  least(["put-alone", "PUT against etcd's gateway, one connection", ETCD, 3]),
  least(["get-alone", "GET against etcd's gateway, one connection", ETCD, 4]),
  DELETED_KEYS_ARE_FREE,
];

export const RUN = program({
  details:
    "Takes about ten minutes. The goals for CPU time are those beside commit 8e742f3. Ends with " +
    "code 1 when a request failed.",
  options: {
    quick: onOff("one short round of each, and few keys: shows that it works, and little else"),
    ...PLACE_OPTIONS,
  },
  run: async ({ quick, etcd, beside }) => {
    console.log(machineLine());
    const how: How = {
      effort: quick ? QUICK : { ...FULL, seconds: SECONDS },
      places: { etcd, build: beside, store: undefined },
      seed: 1,
      say: (line) => console.log(line),
    };
    const measured: MeasuredTable[] = [];
    const systems = new RunningSystems();
    const measure = async (table: Table): Promise<void> => {
      console.log("");
      const result = await measureTable(table, how, systems);
      measured.push(result);
      console.log(tableText(result));
    };
    let idle: number | undefined;
    try {
      for (const table of GOAL_TABLES) await measure(table);
      idle = await measureIdle(systems, how);
      systems.end();
      await measure(AFTER_DELETES);
    } finally {
      systems.end();
    }
    console.log("");
    const [million] = await measureMillion(quick ? QUICK_KEYS : undefined);
    const verdicts = [
      ...judge(measured, GOALS),
      atMost("an idle cluster, % of a core", 2, idle),
      atMost("bytes for each of a million keys", 200, million?.bytesPerKey),
      atMost("seconds until one node serves them again", 3, million?.oneServesSeconds),
      atMost("seconds until all three do", 6, million?.allServeSeconds),
    ];
    console.log(`\nThe goals:\n${verdictsText(verdicts)}`);
    const failed = failuresOf(measured);
    for (const line of failed) console.error(line);
    return failed.length > 0 ? 1 : 0;
  },
});

function atMost(what: string, wanted: number, figure: number | undefined): Verdict {
  return verdictOf({ what, bound: "most", wanted }, spreadOf([figure]));
}

/** Prints the percentage of a core that each idle cluster uses, and returns that of this build. */
async function measureIdle(
  systems: RunningSystems,
  { effort, places }: How,
): Promise<number | undefined> {
  const seconds = IDLE_TIMES * effort.seconds;
  await sleep(CALMING_TIMES * effort.seconds * 1_000);
  console.log(`\nidle for ${seconds} s, % of a core for three nodes`);
  const names = { ours: "raft-kv", build: BUILD, etcd: "etcd" } as const;
  const kinds = (["ours", "build", "etcd"] as const).filter(
    (kind) => whyMissing({ kind }, places) === undefined,
  );
  const percentages = kinds.map(async (kind) => {
    const pids = (await systems.start({ kind }, places)).pids();
    const before = cpuMicrosOf(pids);
    await sleep(seconds * 1_000);
    const after = cpuMicrosOf(pids);
    if (before === undefined || after === undefined) return undefined;
    const percentage = (after - before) / seconds / 10_000;
    console.log(`${names[kind].padEnd(20)}${percentage.toFixed(1).padStart(11)}`);
    return percentage;
  });
  return (await Promise.all(percentages))[0];
}
