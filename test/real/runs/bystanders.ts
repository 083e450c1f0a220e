/** What a load does to other clients, in this build and in an earlier release. */
import { amount, list, oneOf, path, program, UsageError } from "../../../loadtest/options.ts";
import { serverScript } from "../support/cluster-process.ts";
import { describe, worseIn } from "./bystanders/harm.ts";
import { LOAD_NAMES, type LoadName } from "./bystanders/loads.ts";
import { tryLoad } from "./bystanders/trial.ts";
import { machineLine } from "./this-machine.ts";

const TRIES = 2;

export const RUN = program({
  details:
    "Each load runs on three nodes of each build in turn. Meanwhile a bystander on each protocol " +
    "reads, writes, renews a lock and waits for a job. Ends with code 1 if this build is clearly " +
    "worse in the same count in two tries in a row: errors, lost locks, elections, or heavy " +
    "requests that finish while a bystander waits.",
  options: {
    beside: path("FILE", "the raft-kv.cjs of the earlier release"),
    build: path("FILE", "try this raft-kv.cjs instead of this build"),
    loads: list(`the loads: ${LOAD_NAMES.join()}`, oneOf(LOAD_NAMES)),
    seconds: amount("how long a load runs on each build", 20),
    minutes: amount("no further load begins after this time", 60),
  },
  run: async ({ beside, build = serverScript(), loads = LOAD_NAMES, seconds, minutes }) => {
    if (beside === undefined) throw new UsageError("--beside is needed");
    const endMs = performance.now() + minutes * 60_000;
    const failures: string[] = [];
    for (const load of loads) {
      if (performance.now() > endMs) console.log(`${load}: not tried, the time is up`);
      else {
        const worse = await compare(load, { build, beside }, seconds);
        if (worse.length > 0) failures.push(`${load}: ${worse.join(", ")}`);
      }
    }
    console.log(machineLine());
    for (const failure of failures) console.error(`FAILED: ${failure}`);
    return failures.length === 0 ? 0 : 1;
  },
});

/** Returns the counts in which this build was clearly worse in every try. */
async function compare(
  load: LoadName,
  { build, beside }: { readonly build: string; readonly beside: string },
  seconds: number,
): Promise<readonly string[]> {
  let worse: readonly string[] | undefined;
  for (let tries = 0; tries < TRIES && worse?.length !== 0; tries += 1) {
    const theirs = await tryLoad(load, beside, seconds);
    const ours = await tryLoad(load, build, seconds);
    console.log(`${load}\n  release:    ${describe(theirs)}\n  this build: ${describe(ours)}`);
    worse = worseIn(ours, theirs).filter((count) => worse?.includes(count) !== false);
  }
  return worse ?? [];
}
