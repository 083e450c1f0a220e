/**
 * The clients that a limit of a port has turned away, for the log, the metrics and the findings.
 */
import type { Protocol, Report } from "../../../clients/contract.ts";
import type { Clock } from "../../../raft/index.ts";
import type { Logger } from "../../platform/logger.ts";
import { RateLimitedWarning } from "./rate-limited-warning.ts";

/** A refusal is a finding for this long. */
const RECENT_MS = 5 * 60_000;

export class Refusals {
  readonly counts: Record<Protocol, number> = { http: 0, redis: 0, etcd: 0 };
  readonly #clock: Pick<Clock, "now">;
  readonly #warning: RateLimitedWarning;
  readonly #last = new Map<Protocol, { readonly reason: string; readonly atMs: number }>();

  constructor(clock: Pick<Clock, "now">, log: Logger) {
    this.#clock = clock;
    this.#warning = new RateLimitedWarning(
      clock,
      log,
      "client-refused",
      "a limit of a port turned a client away",
    );
  }

  add(protocol: Protocol, reason: string): void {
    this.counts[protocol] += 1;
    this.#last.set(protocol, { reason, atMs: this.#clock.now() });
    this.#warning.warn({ protocol, reason });
  }

  get recent(): NonNullable<Report["refusals"]> {
    const sinceMs = this.#clock.now() - RECENT_MS;
    const recent = [...this.#last].filter(([, { atMs }]) => atMs > sinceMs);
    return recent.map(([protocol, { reason }]) => ({ protocol, reason }));
  }
}
