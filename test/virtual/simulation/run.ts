/**
 * Runs the simulator from the command line. It prints each run with its hash, which is the same for
 * every run of a seed. It reduces a failed run to a smaller one, and prints the command that
 * reproduces it.
 */
import { writeFileSync } from "node:fs";
import { count, list, oneOf, onOff, program, text } from "../../../loadtest/options.ts";
import { assembleKernel } from "../../../scripts/checksum-kernel.mjs";
import { formatElle } from "../../judges/appends/append-history.ts";
import { useKernel } from "./environment/kernel.ts";
import { FAULT_KINDS } from "./faults/faults.ts";
import { replayCommand, type SimulationRun, shrink, simulate } from "./simulation.ts";
import { Tally } from "./tally.ts";

const LAST_LINES = 60;

export const RUN = program({
  details: `Ends with code 1 when a run failed.\n\nfaults: ${FAULT_KINDS.join(", ")}`,
  options: {
    seed: count("this seed alone"),
    seeds: count("number of seeds"),
    from: count("the first seed", 1),
    faults: list("of the faults above, or none (drawn)", oneOf([...FAULT_KINDS, "none"] as const)),
    duration: count("virtual milliseconds with faults"),
    nodes: count("nodes of the cluster (drawn)"),
    plainClients: onOff("one kind of clients alone"),
    noIndexes: onOff("leave out the client with indexes"),
    trace: onOff("print each step"),
    elle: text(
      "FILE",
      "writes what became of lists that grow, for Elle (github.com/jepsen-io/elle)",
    ),
    quiet: onOff("of many seeds, print only those that fail"),
  },
  run: async ({ seed, seeds, from, faults, duration, trace, elle, quiet, ...given }) => {
    const { nodes, plainClients, noIndexes } = given;
    useKernel(await assembleKernel());
    const kinds = faults?.flatMap((name) => (name === "none" ? [] : [name]));
    const isOne = seed !== undefined || seeds === undefined;
    const first = seed ?? from;
    const total = new Total();
    for (let each = first; each < first + (isOne ? 1 : seeds); each += 1) {
      const common = { faults: kinds, durationMs: duration, plainClients, noIndexes, nodes };
      const run = await simulate({ ...common, seed: each, trace });
      total.add(run);
      if (elle !== undefined) writeFileSync(elle, formatElle(run.appends));
      if (trace) process.stdout.write(`${run.lines.join("\n")}\n`);
      if (isOne || !quiet) process.stdout.write(`${describe(run)}\n`);
      if (run.violation !== undefined) await report(run);
    }
    if (!isOne) process.stdout.write(`${total.report()}\n`);
    return total.failures === 0 ? 0 : 1;
  },
});

function describe(run: SimulationRun): string {
  const { seed, nodes, faults, hash, virtualMs, entries, terms, judged } = run;
  const verdict = run.violation === undefined ? "ok" : "FAILED";
  const figures = `${(virtualMs / 1000).toFixed(1)} s, ${entries} entries, ${terms} terms, ${judged} judged`;
  return `seed ${seed}: ${verdict} ${hash} ${nodes} nodes, ${figures}, faults ${faults.join(",")}`;
}

async function report(run: SimulationRun): Promise<void> {
  const smallest = await shrink(run);
  const { lines } = await simulate({ ...smallest, trace: true });
  process.stdout.write(
    `${lines.slice(-LAST_LINES).join("\n")}\n${run.violation?.message}\n` +
      `smallest: ${describe(smallest)}\n${smallest.violation?.stack}\n` +
      `replay: ${replayCommand(run)}\n        ${replayCommand(smallest)}\n`,
  );
  const cause = smallest.violation?.cause;
  if (cause instanceof Error) process.stdout.write(`${cause.stack}\n`);
}

class Total {
  readonly #tally = new Tally();
  readonly #startedMs = process.cpuUsage();
  #runs = 0;
  #virtualMs = 0;
  #judged = 0;
  #events = 0;
  failures = 0;

  add(run: SimulationRun): void {
    this.#tally.add(run.tally);
    this.#runs += 1;
    this.#virtualMs += run.virtualMs;
    this.#judged += run.judged;
    this.#events += run.events;
    if (run.violation !== undefined) this.failures += 1;
  }

  report(): string {
    const { user, system } = process.cpuUsage(this.#startedMs);
    const cpuMs = (user + system) / 1000;
    const ratio = Math.round(this.#virtualMs / cpuMs);
    return (
      `${this.#runs} seeds, ${this.failures} failed, ${Math.round(this.#virtualMs / 1000)} virtual ` +
      `seconds in ${(cpuMs / 1000).toFixed(1)} s of CPU (${ratio} times real time, ` +
      `${Math.round((1000 * this.#events) / cpuMs)} events a second), ` +
      `${this.#judged} answers judged\n${this.#tally.report()}`
    );
  }
}
