/**
 * Checks that nothing can expire sooner than its time to live after its request was sent. Whatever
 * the time to live was: from the stamp of a request to any later stamp, no more cluster time may
 * pass than virtual time since the request was sent. Of each outage, only the beginning counts.
 */
import type { Entry } from "../../../../raft/index.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import { require } from "./violation.ts";

/** Stamps are rounded, and a step reads its clock before virtual time has caught up with it. */
const SLACK_MS = 25;
/**
 * The manual's "about a second". An outage is noticed within two election timeouts. A pause of the
 * leader before that time, and another one at its end, may each count as long.
 */
const OUTAGE_MS_MAX = 1_600;

export class EarlyExpiry {
  /** The highest rate that any clock has had. */
  rateMax = 1;
  /** How much earlier the settings of the cluster let a deadline end. */
  allowedMs = 0;
  /** Whether the disks let nothing commit. Only the check that causes such an outage can know. */
  isDiskOutage = false;
  readonly #scheduler: Pick<Scheduler, "nowMs">;
  readonly #sentMs = new Map<number, number>();
  /** The request whose stamp was furthest behind the time at which it was sent. */
  #tightest: { readonly entry: Entry; readonly sentMs: number } | undefined;
  #observedAtMs = 0;
  /** How long the present outage has lasted; 0 if there is none. */
  #outageMs = 0;
  /** The time of all outages that must not count towards expiry. */
  #uncountedMs = 0;

  constructor(scheduler: Pick<Scheduler, "nowMs">) {
    this.#scheduler = scheduler;
  }

  /** Called often, with whether the cluster time must stand still once the leader has noticed. */
  observe(isOutage: boolean, isNoticing: boolean): void {
    const passedMs = this.#scheduler.nowMs - this.#observedAtMs;
    this.#observedAtMs = this.#scheduler.nowMs;
    if (isOutage && !isNoticing && this.#outageMs > OUTAGE_MS_MAX) this.#uncountedMs += passedMs;
    this.#outageMs = isOutage ? this.#outageMs + passedMs : 0;
  }

  sent(attempt: number): void {
    // The next observation may leave out the time since the last one, and must not date the
    // request in the future.
    const atMs = this.#outageMs > OUTAGE_MS_MAX ? this.#observedAtMs : this.#scheduler.nowMs;
    this.#sentMs.set(attempt, atMs - this.#uncountedMs);
  }

  stamped(attempt: number, entry: Entry): void {
    const sentMs = this.#sentMs.get(attempt) ?? 0;
    this.#sentMs.delete(attempt);
    if (entry.time <= this.#latestAt(sentMs)) this.#tightest = { entry, sentMs };
  }

  /** Called when the first node applies an entry. */
  applied({ index, time }: Entry): void {
    const earlyMs = time - this.#latestAt(this.#nowMs);
    require(earlyMs <= SLACK_MS + this.allowedMs, () =>
      `a deadline of ${this.#tightest?.entry.index} can end ${earlyMs} ms early, at ${index}`);
  }

  get #nowMs(): number {
    return this.#scheduler.nowMs - this.#uncountedMs;
  }

  #latestAt(nowMs: number): number {
    if (this.#tightest === undefined) return Number.POSITIVE_INFINITY;
    return this.#tightest.entry.time + (nowMs - this.#tightest.sentMs) * this.rateMax;
  }
}
