/** Failover, elections and an upgrade under a steady load of long work. */
import { amount, count, list, oneOf, path, program, seed } from "../../../loadtest/options.ts";
import { ENGINES } from "../support/redis/large-cluster.ts";
import { LOADS } from "./steady/load.ts";
import { runSteady } from "./steady/run.ts";
import { ANY_SPEED, machineLine } from "./this-machine.ts";

const FAILOVER_MS_MAX = 1_500;
const P99_MS_MAX = 300;

export const RUN = program({
  details:
    "Uses the default timeouts. Ends with code 1 after an election or an unknown outcome " +
    "without a fault, if a failover took more than 1.5 s, or if other clients have a p99 above " +
    "300 ms beside the load of values, which writes 30 MiB at a time.",
  options: {
    engines: list(`the engines: ${ENGINES.join()}`, oneOf(ENGINES)),
    loads: list(`the loads: ${LOADS.join()}`, oneOf(LOADS)),
    minutes: amount("how long each load runs without a fault", 10),
    faults: count("how often the leader is then stopped or cut off", 20),
    upgradeFrom: path("FILE", "begin with this raft-kv.cjs, and upgrade under the load"),
    seed: seed(),
    anySpeed: ANY_SPEED,
  },
  run: async ({ engines = ENGINES, loads = LOADS, anySpeed, ...options }) => {
    let problems = 0;
    for (const engine of engines) {
      // Earlier releases refuse large values.
      for (const load of loads.filter((one) => one !== "values" || !options.upgradeFrom)) {
        console.log(`${load} on the ${engine} engine, seed ${options.seed}`);
        const { calm, failoversMs } = await runSteady({ engine, load, ...options });
        const { answered, elections, errors, p99Ms } = calm;
        console.log(`  without a fault: ${answered} answers, ${elections} elections`);
        if (p99Ms !== undefined) console.log(`  p99 of other clients: ${Math.round(p99Ms)} ms`);
        for (const [error, times] of errors) console.log(`  ${times} times: ${error}`);
        console.log(`  failovers in ms: ${failoversMs.map(Math.round).join(" ")}`);
        problems += elections + errors.size;
        if (anySpeed) continue;
        if (p99Ms !== undefined && p99Ms > P99_MS_MAX) problems += 1;
        problems += failoversMs.filter((ms) => ms > FAILOVER_MS_MAX).length;
      }
    }
    console.log(`${machineLine()}\n${problems} problems`);
    return problems === 0 ? 0 : 1;
  },
});
