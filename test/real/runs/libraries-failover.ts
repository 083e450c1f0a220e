/** Real Redis libraries lose the machine that they use, here and with Redis and Sentinel. */
import { count, list, oneOf, onOff, program } from "../../../loadtest/options.ts";
import { FAULTS, type Fault, startNodes } from "./libraries-failover/machines.ts";
import { startRedis } from "./libraries-failover/redis-machines.ts";
import { type Compared, problemsOf, tableOf } from "./libraries-failover/report.ts";
import { programOf, SETUPS, type Setup } from "./libraries-failover/setups.ts";
import { runTrial, type Trial } from "./libraries-failover/trial.ts";
import { ANY_SPEED, machineLine } from "./this-machine.ts";

const NAMES = SETUPS.map(({ name }) => name);

export const RUN = program({
  details:
    "Ends with code 1 if a set-up that recovers with Redis does not recover here: within 5 s after " +
    "a kill, and 10 s after the other faults, unless it needs about as long with Redis. " +
    "It also fails for a lost write, and for a library that is neither installed nor named in " +
    "--without. Needs Linux, Redis 7, phpredis, redis-rb, and test/real/libraries/install.sh.",
  options: {
    faults: list(`${FAULTS.join(", ")} (all)`, oneOf(FAULTS)),
    only: list(`the set-ups to try: ${NAMES.join(", ")} (all)`, oneOf(NAMES)),
    without: list("set-ups that are left out", oneOf(NAMES)),
    patience: count("after how many seconds a set-up is stuck", 30),
    reversed: onOff("list the Sentinels backwards, so that the first one fails with the master"),
    anySpeed: ANY_SPEED,
  },
  run: async ({ faults = FAULTS, only = NAMES, without = [], ...options }) => {
    const { patience, reversed, anySpeed } = options;
    const wanted = SETUPS.filter(({ name }) => only.includes(name) && !without.includes(name));
    const setups = wanted.filter(({ language }) => programOf(language).skip === false);
    const problems = wanted
      .filter((setup) => !setups.includes(setup))
      .map(({ title, language }) => `${title} was not tried: it ${programOf(language).skip}`);
    const rows = new Map<Setup, Compared[]>(setups.map((setup) => [setup, []]));
    for (const fault of faults) {
      const trial = { fault, patienceMs: 1_000 * patience, isReversed: reversed };
      for (const [setup, compared] of await compare(trial, setups)) {
        rows.get(setup)?.push(compared);
        problems.push(...problemsOf(setup.name, fault, compared, anySpeed));
      }
    }
    print(faults, rows);
    for (const { name, title } of SETUPS)
      if (without.includes(name)) console.log(`${title} was left out.`);
    for (const problem of problems) console.error(`FAILED: ${problem}`);
    return problems.length === 0 ? 0 : 1;
  },
});

async function compare(
  trial: Omit<Trial, "start">,
  setups: readonly Setup[],
): Promise<readonly (readonly [Setup, Compared])[]> {
  console.log(`${trial.fault} with Redis; ${machineLine()}`);
  const withRedis = await runTrial({ ...trial, start: startRedis }, setups);
  console.log(`${trial.fault} with raft-kv; ${machineLine()}`);
  const withNodes = await runTrial({ ...trial, start: startNodes }, setups);
  return setups.flatMap((setup) => {
    const here = withNodes.get(setup);
    const redis = withRedis.get(setup);
    return here && redis ? [[setup, { here, redis }] as const] : [];
  });
}

function print(faults: readonly Fault[], rows: ReadonlyMap<Setup, readonly Compared[]>): void {
  const table = (system: string, side: keyof Compared): string =>
    tableOf(
      system,
      faults,
      [...rows].map(([{ title }, all]) => [title, all.map((compared) => compared[side])]),
    );
  console.log(`\n${table("raft-kv", "here")}\n\n${table("Redis with Sentinel", "redis")}\n`);
  console.log(`${Math.round(performance.now() / 1_000)} s; ${machineLine()}`);
}
