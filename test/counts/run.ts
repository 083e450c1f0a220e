/** `npm run bench -- counts`: prints what each workload costs, and renews the baseline. */
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { PLACE_OPTIONS } from "../../loadtest/comparison/bench.ts";
import {
  count,
  onOff,
  program,
  refuseIfMissing,
  UsageError,
  unknown,
} from "../../loadtest/options.ts";
import { whyNoProgram } from "../../loadtest/processes/needs.ts";
import {
  BASELINE,
  type Called,
  countCalls,
  countInstructions,
  savedCalls,
  totalOf,
  withBundle,
} from "./counter.ts";
import { countOneClient, whyNotOneClient } from "./one-client.ts";
import { WORKLOADS } from "./workloads.ts";

const ONE_CLIENT = "one-client";
const NAMES = [...Object.keys(WORKLOADS), ONE_CLIENT];

function printTop(functions: readonly Called[], top: number, groupOf: (one: Called) => string) {
  const sums = new Map<string, number>();
  for (const one of functions) sums.set(groupOf(one), (sums.get(groupOf(one)) ?? 0) + one.calls);
  for (const [group, calls] of [...sums].sort((a, b) => b[1] - a[1]).slice(0, top)) {
    if (calls > 0) console.log(`${calls.toFixed(1).padStart(10)} ${group}`);
  }
}

const RUN = program({
  details:
    `workloads: ${NAMES.join(", ")}\n\n${ONE_CLIENT} runs only if it is named, and has no ` +
    "baseline. It sends transactions with etcd's benchmark to three real nodes, and also counts " +
    "their socket writes and system calls, which needs perf and the right to trace.",
  words: "[WORKLOAD ...]",
  options: {
    save: onOff("make these counts of calls the baseline of the tests"),
    top: count("also show so many folders and functions with the most calls"),
    instructions: onOff("also count instructions, which needs valgrind and takes minutes"),
    ...PLACE_OPTIONS,
  },
  run: async ({ save, top = 0, instructions, etcd, beside }, names) => {
    const wrong = names.find((name) => !NAMES.includes(name));
    if (wrong !== undefined) throw new UsageError(unknown("workload", wrong, NAMES));
    refuseIfMissing([
      instructions ? whyNoProgram("valgrind") : undefined,
      ...(names.includes(ONE_CLIENT) ? whyNotOneClient(etcd) : []),
    ]);
    const printTops = (functions: readonly Called[]): void => {
      printTop(functions, top, ({ file }) => dirname(file));
      printTop(functions, top, (one) => `${one.file} ${one.name}`);
    };
    if (names.includes(ONE_CLIENT)) await countOneClient({ etcd, build: beside }, printTops);
    const saved = savedCalls();
    await withBundle("worker", async (worker) => {
      for (const [name, workload] of Object.entries(WORKLOADS)) {
        if (names.length > 0 && !names.includes(name)) continue;
        const functions = await countCalls(worker, name, workload);
        const unit = `per ${workload.unit} on ${workload.nodes === 1 ? "one node" : "all nodes"}`;
        console.log(`${name}: ${totalOf(functions)} calls ${unit} (baseline: ${saved[name]})`);
        saved[name] = totalOf(functions);
        printTops(functions);
        if (!instructions) continue;
        console.log(`${name}: ${await countInstructions(worker, name, workload)} instructions`);
      }
    });
    if (save) writeFileSync(BASELINE, `${JSON.stringify(saved, undefined, 2)}\n`);
    return 0;
  },
});

const title = { command: "npm run bench -- counts", about: "calls and instructions of fixed work" };
process.exitCode = await RUN.start(title, process.argv.slice(2));
