/**
 * Checks that nothing can expire sooner than its time to live after its request was sent. Whatever
 * the time to live was: from the stamp of a request to any later stamp, no more cluster time may
 * pass than virtual time since the request was sent.
 */
import type { Entry } from "../../../../raft/index.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import { require } from "./violation.ts";

/** Stamps are rounded, and a step reads its clock before virtual time has caught up with it. */
const SLACK_MS = 25;

export class EarlyExpiry {
  /** The highest rate that any clock has had. */
  rateMax = 1;
  /** How much earlier the settings of the cluster let a deadline end. */
  allowedMs = 0;
  readonly #scheduler: Pick<Scheduler, "nowMs">;
  readonly #sentMs = new Map<number, number>();
  /** The request whose stamp was furthest behind the time at which it was sent. */
  #tightest: { readonly entry: Entry; readonly sentMs: number } | undefined;

  constructor(scheduler: Pick<Scheduler, "nowMs">) {
    this.#scheduler = scheduler;
  }

  sent(attempt: number): void {
    this.#sentMs.set(attempt, this.#scheduler.nowMs);
  }

  stamped(attempt: number, entry: Entry): void {
    const sentMs = this.#sentMs.get(attempt) ?? 0;
    this.#sentMs.delete(attempt);
    if (entry.time <= this.#latestAt(sentMs)) this.#tightest = { entry, sentMs };
  }

  /** Called when the first node applies an entry. */
  applied({ index, time }: Entry): void {
    const earlyMs = time - this.#latestAt(this.#scheduler.nowMs);
    require(earlyMs <= SLACK_MS + this.allowedMs, () =>
      `a deadline of ${this.#tightest?.entry.index} can end ${earlyMs} ms early, at ${index}`);
  }

  #latestAt(nowMs: number): number {
    if (this.#tightest === undefined) return Number.POSITIVE_INFINITY;
    return this.#tightest.entry.time + (nowMs - this.#tightest.sentMs) * this.rateMax;
  }
}
