/**
 * Checks traces against the rules of the paper: those of simulator runs, and those of ten times as
 * many runs of the bare core.
 */
import { count, program } from "../../../loadtest/options.ts";
import { simulate } from "../../virtual/simulation/simulation.ts";
import type { Overheard } from "./overhear.ts";
import { judgeSwarm } from "./swarm-traces.ts";

interface Found extends Overheard {
  /** The violation that the rules for traces or any other check found. */
  readonly violation: string | undefined;
}

interface Source {
  readonly name: string;
  readonly seedsPerSeed: number;
  readonly judge: (seed: number) => Found | Promise<Found>;
  readonly replay: (seed: number) => string;
}

const SOURCES: readonly Source[] = [
  {
    name: "bare core",
    seedsPerSeed: 10,
    judge: (seed) => {
      const traces = judgeSwarm(seed);
      return { ...traces, violation: traces.broken ?? traces.violation };
    },
    replay: (seed) => `npm run long -- traces --seeds 1 --from ${seed}`,
  },
  {
    name: "simulator",
    seedsPerSeed: 1,
    judge: async (seed) => {
      const { traces, violation } = await simulate({ seed });
      return { ...traces, violation: violation?.message };
    },
    replay: (seed) => `npm run long -- simulate --seed ${seed}`,
  },
];

export const RUN = program({
  details:
    "Prints how many traces, steps and messages were judged. Ends with code 1 when a " +
    "rule was broken, after the seeds that it was broken in.",
  options: { seeds: count("number of seeds", 100), from: count("the first seed", 1) },
  run: async ({ seeds, from }) => {
    console.log("| of | seeds | traces | steps | messages | s of CPU |\n|---|---|---|---|---|---|");
    let areKept = true;
    for (const source of SOURCES) {
      areKept = (await judgeAll(source, from, seeds * source.seedsPerSeed)) && areKept;
    }
    return areKept ? 0 : 1;
  },
});

/** Returns whether all rules were followed. */
async function judgeAll(source: Source, from: number, count: number): Promise<boolean> {
  const startedUs = process.cpuUsage();
  const broken: string[] = [];
  const total = { traces: 0, steps: 0, messages: 0 };
  for (let seed = from; seed < from + count; seed += 1) {
    const found = await source.judge(seed);
    total.traces += found.traces;
    total.steps += found.steps;
    total.messages += found.messages;
    if (found.violation === undefined) continue;
    const [what] = found.violation.split("\n");
    broken.push(`seed ${seed}: ${what}\nreplay: ${source.replay(seed)}`);
  }
  const { user, system } = process.cpuUsage(startedUs);
  const { traces, steps, messages } = total;
  const cells = [source.name, count, traces, steps, messages, Math.round((user + system) / 1e6)];
  console.log(`| ${cells.join(" | ")} |`);
  for (const line of broken) console.log(line);
  return broken.length === 0;
}
