/**
 * Runs the simulator in several processes, one seed after another. Some seeds run twice, in
 * different processes, and must have the same hash.
 */
import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { amount, count, program } from "../../../../loadtest/options.ts";
import { assembleKernel, withChecksumKernel } from "../../../../scripts/checksum-kernel.mjs";
import { V8_FLAGS } from "../../../runner/v8-flags.mjs";
import { useKernel } from "../environment/kernel.ts";
import { replayCommand, shrink, simulate } from "../simulation.ts";
import type { SoakJob, SoakResult } from "./soak-job.ts";
import { SoakReport } from "./soak-report.ts";

const WORKER = fileURLToPath(new URL("soak-worker.ts", import.meta.url));
const REPEATED_EVERY = 25;
const SHRUNK_MAX = 3;
const MINUTE_MS = 60_000;

interface SoakOptions {
  /** The file that each process runs: the simulator, bundled into plain JavaScript. */
  readonly worker: string;
  readonly endsAtMs: number;
  readonly from: number;
  readonly seeds: number;
  /** Ends after this many operations were checked. */
  readonly operations: number;
  readonly jobs: number;
  readonly durationMs: number;
  readonly nodes: number | undefined;
}

class Soak {
  readonly report = new SoakReport();
  readonly failed: SoakResult[] = [];
  readonly #options: SoakOptions;
  /** The results of seeds that are to run again. */
  readonly #repeats: SoakResult[] = [];
  readonly #workers = new Set<ChildProcess>();
  #next: number;

  constructor(options: SoakOptions) {
    this.#options = options;
    this.#next = options.from;
  }

  async run(): Promise<void> {
    const workers = Array.from({ length: this.#options.jobs }, () => this.#work());
    await Promise.all(workers);
  }

  /** Ends all processes in the middle of their seeds. */
  end(): void {
    for (const worker of this.#workers) worker.kill("SIGKILL");
  }

  /** Sends seeds to one process until none are left. */
  #work(): Promise<void> {
    return new Promise((resolve, reject) => {
      const worker = fork(this.#options.worker, [], { execArgv: [...V8_FLAGS] });
      this.#workers.add(worker);
      let first: SoakResult | undefined;
      let isDone = false;
      const goOn = (): void => {
        first = this.#repeats.shift();
        isDone = !this.#send(worker, first?.seed);
        if (isDone) worker.disconnect();
      };
      worker.on("message", (result: SoakResult) => {
        this.#take(result, first);
        goOn();
      });
      worker.on("exit", (code, signal) => {
        this.#workers.delete(worker);
        if (isDone) resolve();
        else reject(new Error(`a worker ended with ${signal ?? code} in the middle of a seed`));
      });
      goOn();
    });
  }

  /** Returns false if the time or the seeds are used up. */
  #send(worker: ChildProcess, repeated: number | undefined): boolean {
    const { from, seeds, operations, endsAtMs, durationMs, nodes } = this.#options;
    const isEnough = this.#next >= from + seeds || this.report.judged >= operations;
    const isOver = isEnough || Date.now() >= endsAtMs;
    if (repeated === undefined && isOver) return false;
    const seed = repeated ?? this.#next++;
    const job: SoakJob = { seed, durationMs, nodes };
    worker.send(job);
    return true;
  }

  #take(result: SoakResult, first: SoakResult | undefined): void {
    if (first !== undefined) {
      this.report.addRepeat(result, first);
      if (first.hash !== result.hash) {
        console.log(`seed ${result.seed} is not the same twice: ${first.hash}, ${result.hash}`);
      }
      return;
    }
    this.report.add(result);
    if (result.violation !== undefined) {
      this.failed.push(result);
      console.log(
        `seed ${result.seed} FAILED (${result.violation.kind}): ${result.violation.message}`,
      );
      if (result.violation.stack !== undefined) console.log(result.violation.stack);
    }
    if (result.seed % REPEATED_EVERY === 0) this.#repeats.push(result);
  }
}

/**
 * The loader for TypeScript sets the name of every function when it is created, which takes a
 * twentieth of a run's time.
 */
async function bundleWorker(outfile: string): Promise<void> {
  await build({
    entryPoints: [WORKER],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node20",
    logLevel: "warning",
    plugins: [withChecksumKernel],
    // The bundle lies outside the project, and must still find Lua's WebAssembly.
    define: { "import.meta.url": JSON.stringify(import.meta.url) },
    // CommonJS packages import Node's own modules with `require`.
    banner: {
      js:
        'import { createRequire as requireFrom } from "node:module";' +
        "const require = requireFrom(import.meta.url);",
    },
  });
}

async function explain({ seed }: SoakResult, { durationMs, nodes }: SoakOptions): Promise<string> {
  const failed = await simulate({ seed, durationMs, nodes });
  if (failed.violation === undefined) return `seed ${seed} does not fail here`;
  const smallest = await shrink(failed);
  return (
    `seed ${seed}, smallest: ${smallest.violation?.message}\n` +
    `replay: ${replayCommand(smallest)}\n        ${replayCommand(failed)}`
  );
}

export const RUN = program({
  details:
    "Ends with code 1 when a seed failed, after the command that replays it. Ctrl+C ends it early, " +
    "and shows what was checked until then.",
  options: {
    minutes: amount("how long (10, or until all seeds are done)"),
    seeds: count("number of seeds (as many as there is time for)"),
    operations: count("ends when so many were checked"),
    from: count("the first seed", 1),
    jobs: count("processes", 2),
    duration: count("virtual milliseconds with faults, for each seed", 100_000),
    nodes: count("nodes of each cluster (drawn)"),
  },
  run: async ({ minutes, seeds, operations, from, jobs, duration, nodes }) => {
    useKernel(await assembleKernel());
    const isBounded = seeds !== undefined || operations !== undefined;
    const lastsMinutes = minutes ?? (isBounded ? Infinity : 10);
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-soak-"));
    process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
    const worker = join(directory, "worker.mjs");
    await bundleWorker(worker);
    const endsAtMs = Date.now() + lastsMinutes * MINUTE_MS;
    const common = { from, jobs, nodes, durationMs: duration };
    const enough = { seeds: seeds ?? Infinity, operations: operations ?? Infinity };
    const options: SoakOptions = { ...common, ...enough, worker, endsAtMs };
    const soak = new Soak(options);
    const interrupted = (): void => {
      soak.end();
      console.log(soak.report.text());
    };
    process.once("exit", interrupted);
    await soak.run();
    process.off("exit", interrupted);
    console.log(soak.report.text());
    for (const failed of soak.failed.slice(0, SHRUNK_MAX)) {
      console.log(await explain(failed, options));
    }
    return soak.report.violations === 0 ? 0 : 1;
  },
});
