/** The rows in which clients offer more than the cluster can take. */
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../support/cluster-process.ts";
import { startBystanders } from "./bystanders.ts";
import { TIMEOUT_MS } from "./connection.ts";
import { type Counts, Load } from "./load.ts";
import { untilAllReady } from "./store.ts";
import { type Finding, secondsOf, type Trial, targetOf, WIDE } from "./trial.ts";

export interface Overload {
  /** The multiple of the capacity. */
  readonly times: number;
  readonly retries: number;
  /** The share of the capacity that must succeed. */
  readonly share: number;
}

const WARM_UP_MS = 3_000;
/** A load that falls further short of its rate has not tried the row. */
const OFFERED_SHARE_MIN = 0.9;
/** One prompt write may have slipped past a backlog. */
const PROMPT_WRITES = 5;

export async function overload(
  trial: Trial,
  { times, retries, share }: Overload,
): Promise<Finding> {
  const { store, loaded, limits } = trial;
  const seconds = measuredSeconds(trial, share);
  const capacity = await capacityOf(trial);
  const endBystanders = await startBystanders(store, loaded, limits.ttlSeconds);
  return await Load.offering(targetOf(trial), times * capacity, retries).during(async (load) => {
    // Until then, even a server that only queues the writes answers them within their timeout.
    await sleep((TIMEOUT_MS * times) / (times - 1));
    const cpu = process.cpuUsage();
    const rates = await load.rates(seconds);
    const { user, system } = process.cpuUsage(cpu);
    load.stop();
    const [normal, harm] = await Promise.all([backToNormal(trial), endBystanders()]);
    const faults = [...normal.faults, ...harm.faults];
    if (rates.succeeded < share * capacity) faults.push(`less than ${percent(share)} succeed`);
    if (rates.offered < OFFERED_SHARE_MIN * times * capacity) {
      faults.push("the load could not offer its rate");
    }
    return {
      figure: `${percent(rates.succeeded / capacity)} of the capacity succeed; ${normal.figure}`,
      details: [
        `per second: capacity ${Math.round(capacity)}, ${describe(rates)}`,
        `slowest renewal or health check ${Math.round(harm.slowestMs)} ms`,
        `the load took ${percent((user + system) / seconds / 1e6)} of a core`,
      ],
      faults,
    };
  });
}

/** The rate swings threefold between two snapshots, so a narrow limit needs a longer look. */
function measuredSeconds({ seconds }: Trial, share: number): number {
  return share > WIDE.share ? 2 * seconds : seconds;
}

async function capacityOf(trial: Trial): Promise<number> {
  const { capacities, protocol, limits } = trial;
  const seconds = measuredSeconds(trial, limits.share);
  const capacity =
    capacities.get(protocol) ??
    (await Load.saturating(targetOf(trial)).during(async (load) => {
      await sleep(WARM_UP_MS);
      return (await load.rates(seconds)).succeeded;
    }));
  if (capacity === 0) throw new Error("no write succeeds even without an overload");
  capacities.set(protocol, capacity);
  return capacity;
}

/** Normal means that the writes of a new client are answered promptly, and all nodes are ready. */
async function backToNormal(trial: Trial): Promise<Omit<Finding, "details">> {
  const { store, limits } = trial;
  const patience = { what: "writes are prompt", limitMs: 1_000 * WIDE.normalSeconds, everyMs: 50 };
  try {
    const seconds = await secondsOf(async () => {
      await Promise.all([
        new Load(targetOf(trial), 1).during((load) =>
          until(patience, () => arePrompt(load, limits.promptMs)),
        ),
        untilAllReady(store, WIDE.normalSeconds),
      ]);
    });
    const faults =
      seconds > limits.normalSeconds ? [`not normal in ${limits.normalSeconds} s`] : [];
    return { figure: `normal ${seconds.toFixed(1)} s later`, faults };
  } catch (error) {
    return { figure: `not normal ${WIDE.normalSeconds} s later`, faults: [String(error)] };
  }
}

async function arePrompt(load: Load, promptMs: number): Promise<true | undefined> {
  for (let written = 0; written < PROMPT_WRITES; written += 1) {
    const fromMs = performance.now();
    const result = await new Promise((resolve) => load.write(resolve));
    if (result !== "succeeded" || performance.now() - fromMs > promptMs) return undefined;
  }
  return true;
}

function describe(rates: Counts): string {
  return Object.entries(rates)
    .map(([name, rate]) => `${name} ${Math.round(rate)}`)
    .join(", ");
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}
