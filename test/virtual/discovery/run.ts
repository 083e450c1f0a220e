/** Runs many seeds of random-life.ts. */
import { count, program } from "../../../loadtest/options.ts";
import { liveRandomLife } from "./random-life.ts";
import { StatefulSet } from "./stateful-set.ts";

export const RUN = program({
  details: "Ends with code 1, and prints the seed and its trace, when an invariant is violated.",
  options: { seed: count("the first seed", 1), seeds: count("how many seeds", 100) },
  run: async ({ seed: first, seeds }) => {
    for (let seed = first; seed < first + seeds; seed++) {
      const set = new StatefulSet(seed);
      try {
        liveRandomLife(set);
      } catch (error) {
        console.error(set.trace.lines.join("\n"), `\nseed ${seed}:`, error);
        return 1;
      }
    }
    console.log(`${seeds} seeds from ${first} on: one cluster, no empty voter, no lost write`);
    return 0;
  },
});
