/**
 * Checks that nothing can expire sooner than its time to live after its request was sent. Whatever
 * the time to live was: from the stamp of a request to any later stamp, no more cluster time may
 * pass than virtual time since the request was sent. The same holds for the uptime, on
 * which leases run, and for which only the beginning of each outage counts.
 */
import type { Entry } from "../../../../raft/index.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import { require } from "./violation.ts";

/** Stamps are rounded, and a step reads its clock before virtual time has caught up with it. */
const SLACK_MS = 25;
/** How far a jump of the time may overshoot. An import would rise with the server's constant. */
const PRECISION_MS = 50;
/**
 * The manual's "about a second". An outage is noticed within two election timeouts. A pause of the
 * leader before that time, and another one at its end, may each count as long.
 */
const OUTAGE_MS_MAX = 1_600;

export class EarlyExpiry {
  /** The highest rate that any clock has had. */
  rateMax = 1;
  /** Whether a majority of the wall clocks may be wrong. */
  areClocksWrong = false;
  /** Whether the disks let nothing commit. Only the check that causes such an outage can know. */
  isDiskOutage = false;
  readonly #scheduler: Pick<Scheduler, "nowMs">;
  readonly #keys = new Stamps();
  readonly #leases = new Stamps();
  #observedAtMs = 0;
  /** How long the present outage has lasted; 0 if there is none. */
  #outageMs = 0;
  /** The time of all outages that must not count towards expiry. */
  #uncountedMs = 0;

  constructor(scheduler: Pick<Scheduler, "nowMs">) {
    this.#scheduler = scheduler;
  }

  /** Called often, with whether the uptime must stand still once the leader has noticed. */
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
    this.#leases.sent(attempt, atMs - this.#uncountedMs);
    this.#keys.sent(attempt, this.#scheduler.nowMs);
  }

  stamped(attempt: number, { index, time }: Entry, uptime: number): void {
    this.#keys.stamped(attempt, index, time, this.rateMax);
    this.#leases.stamped(attempt, index, uptime, this.rateMax);
  }

  /** Called when the first node applies an entry. */
  applied({ index, time }: Entry, uptime: number): void {
    const { nowMs } = this.#scheduler;
    const check = (what: string, stamps: Stamps, earlyMs: number): void =>
      require(earlyMs <= SLACK_MS, () =>
        `a ${what} of ${stamps.index} can end ${earlyMs} ms early, at ${index}`);
    const leasesMs = this.#leases.latestAt(nowMs - this.#uncountedMs, this.rateMax);
    check("lease", this.#leases, uptime - leasesMs);
    if (this.areClocksWrong) return;
    check("key", this.#keys, time - this.#keys.latestAt(nowMs, this.rateMax) - PRECISION_MS);
  }
}

/** Relates one time of the log to the times at which its requests were sent. */
class Stamps {
  readonly #sentMs = new Map<number, number>();
  /** The request whose stamp was furthest behind the time at which it was sent. */
  #tightest = { index: 0, stamp: Number.POSITIVE_INFINITY, sentMs: 0 };

  get index(): number {
    return this.#tightest.index;
  }

  sent(attempt: number, atMs: number): void {
    this.#sentMs.set(attempt, atMs);
  }

  stamped(attempt: number, index: number, stamp: number, rateMax: number): void {
    const sentMs = this.#sentMs.get(attempt) ?? 0;
    this.#sentMs.delete(attempt);
    if (stamp <= this.latestAt(sentMs, rateMax)) this.#tightest = { index, stamp, sentMs };
  }

  latestAt(nowMs: number, rateMax: number): number {
    return this.#tightest.stamp + (nowMs - this.#tightest.sentMs) * rateMax;
  }
}
