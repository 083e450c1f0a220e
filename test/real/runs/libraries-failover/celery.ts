/** Callers of the real Celery wait for results while the leader's machine fails. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { list, oneOf, program } from "../../../../loadtest/options.ts";
import { until } from "../../support/cluster-process.ts";
import { inPython } from "../../support/redis/libraries.ts";
import { ask } from "../queues/sentinels.ts";
import { FAULTS, type Fault, IDS, type Machines, START_MS, startNodes } from "./machines.ts";

/** The other nodes give up a silent connection after ten seconds. */
const FAULT_MS = 18_000;
const AFTER_RESTART_MS = 3_000;
const WARM_CALLS = 2;
/** The class of the error that ends a worker, and the text at the end of its traceback. */
const FATAL = /Unrecoverable error: (.*)[\s\S]*?^[\w.]+Error: (.*)/mu;
const LAST_WORDS_MAX = 4_000;

export const RUN = program({
  details:
    "Ends with code 1 if a caller keeps waiting for a result that is stored. Workers that exit are " +
    "counted and started again. The fault restart is a rolling one. Needs Linux and " +
    "test/real/libraries/install.sh.",
  options: {
    faults: list(`${FAULTS.join(", ")} (all)`, oneOf(FAULTS)),
  },
  run: async ({ faults = FAULTS }) => {
    const { command, skip } = inPython("failover/results.py", "celery", "redis");
    if (skip !== false) throw new Error(`Celery ${skip}`);
    let stuck = 0;
    for (const fault of faults) {
      console.log(fault);
      const machines = await startNodes(fault);
      try {
        stuck += await stuckCallers(fault, machines, command);
      } finally {
        machines.stop();
      }
    }
    if (stuck > 0) console.error(`FAILED: ${stuck} callers waited for a stored result`);
    return stuck === 0 ? 0 : 1;
  },
});

async function stuckCallers(
  fault: Fault,
  machines: Machines,
  command: readonly string[],
): Promise<number> {
  const { dataPorts, sentinelPorts } = machines;
  const id = await until({ what: "the Sentinels name a master", limitMs: START_MS }, async () => {
    const named = await ask(`${sentinelPorts[0]}`, [
      "SENTINEL",
      "GET-MASTER-ADDR-BY-NAME",
      "mymaster",
    ]);
    return IDS.find((each) => named.includes(`${dataPorts[each - 1]}`));
  });
  await machines.prepare(id);
  const sentinels = sentinelPorts.map((port) => `sentinel://127.0.0.1:${port}`).join(";");
  const failing = `redis://127.0.0.1:${dataPorts[id - 1]}`;
  const healthy = `redis://127.0.0.1:${dataPorts[id % IDS.length]}`;
  const applications = [new Application("with Sentinels", command, sentinels, sentinels)];
  // A killed node does not come back, so a client with only its address cannot go on.
  if (fault !== "kill") {
    applications.push(
      new Application("callers at the failing node", command, `${failing}/1`, `${healthy}/1`),
      new Application("worker at the failing node", command, `${healthy}/2`, `${failing}/2`),
    );
  }
  try {
    await Promise.all(applications.map((each) => each.untilCallsReturn()));
    for (const struck of fault === "restart" ? IDS : [id]) {
      await machines.prepare(struck);
      await machines.strike(struck);
      await sleep(fault === "restart" ? AFTER_RESTART_MS : FAULT_MS);
    }
    machines.heal(id);
    await Promise.all(applications.map((each) => each.finish()));
    return applications.reduce((sum, each) => sum + each.count("stuck"), 0);
  } finally {
    for (const each of applications) {
      each.stop();
      console.log(`  ${each.summary}`);
    }
  }
}

/** A process with callers, and a supervised worker. */
class Application {
  readonly #name: string;
  readonly #command: readonly string[];
  readonly #children = new Set<ChildProcessWithoutNullStreams>();
  readonly #callers: ChildProcessWithoutNullStreams;
  readonly #outcomes: string[] = [];

  constructor(name: string, command: readonly string[], callersUrl: string, workerUrl: string) {
    this.#name = name;
    this.#command = command;
    process.once("exit", this.stop);
    this.#supervise(workerUrl);
    this.#callers = this.#spawn("callers", callersUrl);
    this.#callers.stderr.resume();
    createInterface(this.#callers.stdout).on("line", (line) => this.#outcomes.push(line));
  }

  count(outcome: string): number {
    return this.#outcomes.filter((each) => each === outcome).length;
  }

  get summary(): string {
    const counts = [...new Set(this.#outcomes)].map((each) => `${this.count(each)} ${each}`);
    return `${this.#name}: ${counts.join("; ")}`;
  }

  async untilCallsReturn(): Promise<void> {
    const wanted = this.count("returned") + WARM_CALLS;
    const what = `calls return (${this.#name})`;
    await until({ what, limitMs: START_MS }, () => this.count("returned") >= wanted || undefined);
  }

  /** Lets the calls in progress end, once the application works again. */
  async finish(): Promise<void> {
    await this.untilCallsReturn();
    this.#callers.stdin.end();
    const what = `the callers end (${this.#name})`;
    await until({ what, limitMs: START_MS }, () => this.#callers.stdout.readableEnded || undefined);
  }

  readonly stop = (): void => {
    process.off("exit", this.stop);
    for (const child of this.#children) child.kill("SIGKILL");
    this.#children.clear();
  };

  #supervise(url: string): void {
    const worker = this.#spawn("worker", url);
    let logged = "";
    worker.stdout.resume();
    createInterface(worker.stderr).on("line", (line) => {
      logged += `${line}\n`;
    });
    worker.once("close", () => {
      if (!this.#children.delete(worker)) return;
      const reason = FATAL.exec(logged)?.slice(1).join(", ") ?? logged.slice(-LAST_WORDS_MAX);
      this.#outcomes.push(`worker exited on ${reason}`);
      this.#supervise(url);
    });
  }

  #spawn(role: "worker" | "callers", url: string): ChildProcessWithoutNullStreams {
    const [python = "", ...words] = this.#command;
    const child = spawn(python, [...words, role, url]);
    this.#children.add(child);
    return child;
  }
}
