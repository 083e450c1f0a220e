/**
 * Asks twice a second whether the jobs of a worker's running handlers are still its own, so that a
 * cancelled job's signal fires within a second. A handler that ends quickly causes no request.
 */
import { receiptsLostSchema } from "../contract/queue-contract.ts";
import { LIMITS } from "../contract.ts";
import { decode } from "../encoding/decode.ts";
import { KvClientError } from "../errors.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { jobsPath } from "./queue-paths.ts";

interface Watched {
  readonly queue: string;
  readonly receipt: string;
  readonly sinceMs: number;
  readonly onLost: () => void;
}

const CHECK_MS = 500;
/** A younger job waits for the next check. */
const AGE_MS_MIN = 200;
/** A check that takes longer has met an outage. */
const OUTAGE_MS = 1_000;

export class ClaimChecks {
  readonly #caller: ClusterCaller;
  readonly #watched = new Set<Watched>();
  #cancelTimer: (() => void) | undefined;
  #ignoreWrites: (() => void) | undefined;
  /** Undefined while no check is under way. */
  #askedMs: number | undefined;
  #outageMs = Number.NEGATIVE_INFINITY;
  /** Whether a job may have been lost since the last check began. */
  #isInDoubt = false;

  constructor(caller: ClusterCaller) {
    this.#caller = caller;
  }

  /** Returns a function that ends the checks of this job. */
  watch(queue: string, receipt: string, onLost: () => void): () => void {
    const { clock } = this.#caller;
    const job = { queue, receipt, onLost, sinceMs: clock.now() };
    this.#watched.add(job);
    this.#ignoreWrites ??= clock.onWrite?.(this.#plan);
    this.#plan();
    return () => this.#forget(job);
  }

  /** Whether the cluster has left a check unanswered since that time. */
  hadOutageSince(sinceMs: number): boolean {
    this.#noteOutage();
    return this.#outageMs >= sinceMs;
  }

  #noteOutage(): void {
    const nowMs = this.#caller.clock.now();
    if (nowMs - (this.#askedMs ?? nowMs) >= OUTAGE_MS) this.#outageMs = nowMs;
  }

  #forget(job: Watched): void {
    if (!this.#watched.delete(job) || this.#watched.size > 0) return;
    this.#cancelTimer?.();
    this.#ignoreWrites?.();
    this.#cancelTimer = undefined;
    this.#ignoreWrites = undefined;
  }

  readonly #plan = (delayMs = CHECK_MS): void => {
    this.#isInDoubt = true;
    if (this.#askedMs !== undefined || this.#watched.size === 0) return;
    this.#cancelTimer ??= this.#caller.clock.after(delayMs, () => void this.#check());
  };

  async #check(): Promise<void> {
    const { clock } = this.#caller;
    const startMs = clock.now();
    const old = [...this.#watched].filter(({ sinceMs }) => startMs - sinceMs >= AGE_MS_MIN);
    this.#cancelTimer = undefined;
    this.#isInDoubt = clock.onWrite === undefined || old.length < this.#watched.size;
    this.#askedMs = startMs;
    const asking: Promise<void>[] = [];
    for (const queue of new Set(old.map((job) => job.queue))) {
      const jobs = old.filter((job) => job.queue === queue);
      while (jobs.length > 0) asking.push(this.#ask(queue, jobs.splice(0, LIMITS.jobsMax)));
    }
    await Promise.all(asking);
    this.#noteOutage();
    this.#askedMs = undefined;
    if (this.#isInDoubt) this.#plan(Math.max(AGE_MS_MIN, startMs + CHECK_MS - clock.now()));
  }

  async #ask(queue: string, jobs: readonly Watched[]): Promise<void> {
    const receipts = jobs.map(({ receipt }) => ["receipt", receipt] as const);
    const path = jobsPath({ name: queue }, "held", receipts);
    const call = { name: "job.held", method: "GET", path, isRenewal: true } as const;
    try {
      const body = await this.#caller.call(call, { signal: this.#caller.closing });
      const { lost } = decode(receiptsLostSchema, body);
      for (const job of jobs) {
        if (!this.#watched.has(job) || !lost.includes(job.receipt)) continue;
        this.#forget(job);
        job.onLost();
      }
    } catch (error) {
      // The renewals report a lasting failure, and end a claim that they cannot renew.
      if (!(error instanceof KvClientError)) throw error;
      this.#isInDoubt = true;
    }
  }
}
