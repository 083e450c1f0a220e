/**
 * Measures this store and the systems it is compared with in one run, in alternation. `npm run
 * loadtest` measures what needs no other programs, `npm run bench` measures everything. The results
 * are kept in a file, so that a run can be done in parts.
 */
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import {
  count,
  onOff,
  path,
  program,
  refuseIfMissing,
  type Startable,
  text,
  UsageError,
  unknown,
} from "../options.ts";
import { machineLine } from "../processes/machine.ts";
import type { Places } from "../systems/systems.ts";
import { cpuLinesOf, regressionsOf } from "./regressions.ts";
import { tableText } from "./report.ts";
import { merged, readResults, writeResults } from "./results.ts";
import {
  type Effort,
  type How,
  type MeasuredTable,
  measureTable,
  RunningSystems,
  whyNotMeasured,
} from "./run.ts";
import { ownTable, SCENARIO_OPTIONS } from "./scenarios.ts";
import { BUILDS, COMPARED, OVER_GRPC, type Table, THREADS } from "./tables.ts";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const ALL = [...COMPARED, ...OVER_GRPC, ...THREADS, ...BUILDS];

const FULL: Effort = { rounds: 5, seconds: 3, warmUpRequests: 100_000 };
const QUICK: Effort = { rounds: 1, seconds: 1, warmUpRequests: 1 };

export const PLACE_OPTIONS = {
  etcd: path("DIR", 'where "etcd" and its "benchmark" are, unless on the PATH'),
  beside: path("FILE", "the raft-kv.cjs of another build, such as the last release"),
};

function idsOf(tables: readonly Table[]): string {
  return tables.map(({ id }) => id).join(", ");
}

const GROUPS = [...new Set(ALL.flatMap(({ group }) => group ?? []))];
/** Also those of groups, each of which stands for all of its tables. */
const NAMES: readonly string[] = [...ALL.map(({ id }) => id), ...GROUPS];

/** Measures the tables in `usual` if the user names none. */
export function comparison(usual: readonly Table[], more: string): Startable {
  return program({
    details:
      '"leader" and "follower" are the microseconds of CPU time that a request costs the main ' +
      'thread of the leader and of the busiest follower, or "-" after an election. ' +
      "The last column says how many times as many requests the first row takes, with the least " +
      "and the most of all rounds. Ends with code 1 when a request failed. With --check, " +
      "also when this build is a quarter slower than the other one in every round. Ends with " +
      "code 2 when this machine can measure no row of a named table.\n\n" +
      `tables: ${idsOf(ALL)}\ngroups: ${GROUPS.join(", ")}\nwithout a name: ${idsOf(usual)}\n\n${more}`,
    words: "[TABLE ...]",
    options: {
      quick: onOff("one short round of each: shows that it works, and little else"),
      rounds: count(`rounds by turns (${FULL.rounds})`),
      seconds: count(`length of each measurement (${FULL.seconds})`),
      ...PLACE_OPTIONS,
      store: path("DIR", "another store that speaks the Redis protocol: it has a Procfile there"),
      json: text(
        "FILE",
        "where figures go, beside those of other tables (loadtest/results/bench.json)",
      ),
      check: onOff("end with code 1 when this build is much slower than the other one"),
      seed: count("seed of the choice of keys", 1),
      ...SCENARIO_OPTIONS,
    },
    run: async (
      { quick, rounds, seconds, etcd, beside, store, json, check, seed, ...own },
      ids,
    ) => {
      const wrong = ids.find((id) => !NAMES.includes(id));
      if (wrong !== undefined) throw new UsageError(unknown("table", wrong, NAMES));
      const places = { etcd, store, build: beside };
      refuseIfMissing(ids.map((id) => whyNothingOf(id, places)));
      const file = resolve(json ?? join(ROOT, "loadtest", "results", "bench.json"));
      const effort = quick ? QUICK : FULL;
      const composed = ownTable(own);
      const named = ALL.filter(({ id, group = id }) => ids.includes(id) || ids.includes(group));
      const chosen = composed === undefined ? named : [...named, composed];
      const tables = chosen.length === 0 ? usual : chosen;
      const measured = await measureAll(tables, file, {
        effort: { ...effort, rounds: rounds ?? effort.rounds, seconds: seconds ?? effort.seconds },
        seed,
        places,
      });
      console.log(`\nfigures in ${file}`);
      const failed = failuresOf(measured);
      const slower = regressionsOf(measured);
      for (const line of [...failed, ...slower]) console.error(line);
      return failed.length > 0 || (check && slower.length > 0) ? 1 : 0;
    },
  });
}

/** A table leaves out the rows that cannot run. Returns the reason if that is all of them. */
function whyNothingOf(name: string, places: Places): string | undefined {
  const rows = ALL.filter(({ id, group }) => name === id || name === group).flatMap(
    ({ rows }) => rows,
  );
  const reasons = rows.map((row) => whyNotMeasured(row, places));
  return reasons.includes(undefined) ? undefined : reasons[0];
}

async function measureAll(tables: readonly Table[], file: string, how: Omit<How, "say">) {
  const machine = machineLine();
  console.log(machine);
  const measured: MeasuredTable[] = [];
  const systems = new RunningSystems();
  let group: string | undefined;
  try {
    for (const table of tables) {
      if (table.group === undefined || table.group !== group) systems.end();
      ({ group } = table);
      console.log("");
      const say = (line: string): void => console.log(line);
      const result = await measureTable(table, { ...how, say }, systems);
      measured.push(result);
      console.log([tableText(result), ...cpuLinesOf(result)].join("\n"));
      writeResults(file, machine, merged(new Set([...ALL, table]), readResults(file), [result]));
    }
  } finally {
    systems.end();
  }
  return measured;
}

function failuresOf(measured: readonly MeasuredTable[]): readonly string[] {
  return measured.flatMap(({ title, rows }) =>
    rows
      .filter(({ samples }) => samples.some((each) => each.failed > 0))
      .map(({ name }) => `FAILED REQUESTS: ${title}: ${name}`),
  );
}
