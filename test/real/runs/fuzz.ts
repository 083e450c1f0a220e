/** Sends invalid and partly valid bytes to all ports of a real cluster. */
import { amount, onOff, program, seed } from "../../../loadtest/options.ts";
import { runFuzz } from "./fuzz/run.ts";

export const RUN = program({
  details: "Ends with code 1 unless the store serves and is as it was afterwards, on all nodes.",
  options: {
    minutes: amount("how long bytes are sent", 1),
    seed: seed(),
    tls: onOff("speak TLS"),
  },
  run: async ({ minutes, seed, tls }) => {
    console.log(`fuzz: seed ${seed}, ${minutes} minutes`);
    let endMs: number | undefined;
    const goesOn = (): boolean => {
      // The time begins with the first connection, since the cluster's start may take all of it.
      endMs ??= performance.now() + minutes * 60_000;
      return performance.now() < endMs;
    };
    const fuzzed = await runFuzz({ seed, goesOn, hasTls: tls });
    const { connections, statuses, growthMib, problems } = fuzzed;
    const answers = [...statuses].toSorted(([a], [b]) => (a < b ? -1 : 1));
    console.log(`${connections} connections, at most ${growthMib.toFixed(0)} MiB more for a node`);
    console.log(`answers: ${answers.map(([status, count]) => `${status} x ${count}`).join(", ")}`);
    for (const problem of problems) console.error(`VIOLATED: ${problem}`);
    console.log(problems.length === 0 ? "the cluster is as it was" : `broken with seed ${seed}`);
    return problems.length === 0 ? 0 : 1;
  },
});
