/** Statistics of many runs. The last lines must all be zero. */

import { VIOLATION_KINDS, type ViolationKind } from "../checks/violation.ts";
import { FAULT_KINDS } from "../faults/faults.ts";
import { Tally } from "../tally.ts";
import type { SoakResult } from "./soak-job.ts";

const TICK_MS = 10;
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

const TRANSACTIONS_AND_PAST = [
  "transaction answered",
  "library: transfer",
  "library: read of the bank",
  "library: append",
  "past read",
  "past read: compacted",
  "past read: ahead",
];

const VIOLATION_NAMES: Readonly<Record<ViolationKind, string>> = {
  "lost-write": "lost acknowledged writes",
  "not-linearizable": "linearizability violations",
  "duplicate-execution": "duplicate executions",
  "two-leaders": "two leaders in a term",
  "state-mismatch": "state hash mismatches",
  undecided: "undecided checks",
  "non-deterministic": "non-deterministic seeds",
  "early-promise": "promises before they were durable",
  "needless-unknown": "outcomes that were unknown without need",
  "not-live": "clusters that did not heal",
  growth: "unbounded growth",
  "long-step": "steps that took too long",
  crash: "failed assertions",
  invariant: "other broken invariants",
};

export class SoakReport {
  readonly #tally = new Tally();
  readonly #violations = new Map<ViolationKind, number>();
  readonly #startedMs = Date.now();
  #seeds = 0;
  #repeats = 0;
  #virtualMs = 0;
  #cpuMs = 0;
  #events = 0;
  #judged = 0;

  get violations(): number {
    return [...this.#violations.values()].reduce((sum, times) => sum + times, 0);
  }

  /** The number of operations that were checked. */
  get judged(): number {
    return this.#judged;
  }

  add(result: SoakResult): void {
    this.#seeds += 1;
    this.#virtualMs += result.virtualMs;
    this.#cpuMs += result.cpuMs;
    this.#events += result.events;
    this.#judged += result.judged;
    for (const [kind, times] of result.counts) this.#tally.count(kind, times);
    if (result.violation !== undefined) this.#count(result.violation.kind);
  }

  /** Adds the second run of a seed, which must have the same events and result as the first. */
  addRepeat(result: SoakResult, first: SoakResult): void {
    this.#repeats += 1;
    const isSame = result.hash === first.hash && result.events === first.events;
    if (!isSame) this.#count("non-deterministic");
  }

  text(): string {
    const hours = this.#virtualMs / HOUR_MS;
    const years = this.#virtualMs / YEAR_MS;
    const ratio = this.#virtualMs / this.#cpuMs;
    const cpuSeconds = this.#cpuMs / 1000;
    const wallSeconds = (Date.now() - this.#startedMs) / 1000;
    const faults = FAULT_KINDS.map((kind) => [kind, this.#tally.of(kind)] as const);
    const total = faults.reduce((sum, [, times]) => sum + times, 0);
    const others = this.#tally.counts.filter(([kind]) => !faults.some(([name]) => name === kind));
    return [
      "",
      line("seeds", this.#seeds, `${this.#repeats} of them run twice`),
      line("virtual hours", hours.toFixed(1), `${years.toFixed(4)} years`),
      line("ticks of 10 ms", count(this.#virtualMs / TICK_MS)),
      line("events", count(this.#events), `${count(this.#events / cpuSeconds)} a second of CPU`),
      line(
        "times real time, per core",
        ratio.toFixed(0),
        `${cpuSeconds.toFixed(0)} s of CPU in ${wallSeconds.toFixed(0)} s`,
      ),
      line("faults", count(total)),
      ...faults.map(([kind, times]) => line(`  ${kind}`, count(times))),
      line("crashes of a process", count(this.#tally.of("process ended"))),
      line("power losses", count(this.#tally.of("power lost"))),
      "",
      `seen besides: ${others.map(([kind, times]) => `${kind} ${times}`).join(", ")}`,
      "",
      line("operations checked", count(this.#judged)),
      line("  transactions and past reads", count(this.#sumOf(TRANSACTIONS_AND_PAST))),
      line("watch events", count(this.#tally.of("watch events"))),
      line(
        "traces held against the paper",
        count(this.#tally.of("traces judged")),
        `${count(this.#tally.of("steps judged"))} steps`,
      ),
      line("records that expired", count(this.#tally.of("records expired"))),
      line("locks handed over", count(this.#tally.of("lock handed over"))),
      "",
      ...VIOLATION_KINDS.map((kind) =>
        line(VIOLATION_NAMES[kind], this.#violations.get(kind) ?? 0),
      ),
    ].join("\n");
  }

  #sumOf(kinds: readonly string[]): number {
    return kinds.reduce((sum, kind) => sum + this.#tally.of(kind), 0);
  }

  #count(kind: ViolationKind): void {
    this.#violations.set(kind, (this.#violations.get(kind) ?? 0) + 1);
  }
}

function line(what: string, figure: string | number, note = ""): string {
  return `${what.padEnd(36)} ${String(figure).padStart(14)}  ${note}`.trimEnd();
}

function count(figure: number): string {
  return Math.round(figure).toLocaleString("en-US");
}
