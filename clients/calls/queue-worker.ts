/**
 * The worker behind `queue.work`. It claims only as many jobs as it can start at once, so no job
 * waits here while another worker is idle. Loaded on demand.
 */
import type { Duration } from "../contract/duration.ts";
import { VISIBILITY_MS_DEFAULT } from "../contract/queue-contract.ts";
import { LIMITS } from "../contract.ts";
import { WORK } from "../encoding/arguments.ts";
import { inMs } from "../encoding/request-options.ts";
import {
  AbortedError,
  ClientClosedError,
  InvalidArgumentError,
  OutcomeUnknownError,
  TimeoutError,
} from "../errors.ts";
import type { ReceiveOptions } from "../options.ts";
import { onAbort } from "../transport/aborts.ts";
import { claimNow, untilJob, waitForJob } from "./claims.ts";
import { JobTransaction } from "./job-transaction.ts";
import type { Job, QueueTarget } from "./jobs.ts";
import { claimLost, errorText, queueNamed, type ReceiptUse } from "./queue-calls.ts";
import { ReceiptBatches } from "./receipt-batches.ts";
import type { Transaction } from "./transaction.ts";

/**
 * `signal` fires when another worker may have the job, or at the time limit. A handler that throws
 * has failed.
 */
export type JobHandler<Value> = (job: Job<Value>, signal: AbortSignal) => unknown;

/**
 * The worker commits the operations that the handler adds to `txn` together with the job's
 * acknowledgement. So they happen exactly once, however often the job is delivered.
 */
export type TransactionHandler<Value> = (
  job: Job<Value>,
  signal: AbortSignal,
  txn: Transaction,
) => unknown;

export interface WorkOptions<Value = unknown> extends Pick<ReceiveOptions, "or"> {
  /** After this time, the handler's signal fires and the job has failed; no limit by default. */
  readonly timeLimitMs?: number | undefined;
  readonly timeLimit?: Duration | undefined;
  /** How many handlers run at once; 1 by default. */
  readonly concurrency?: number | undefined;
  /** The delay after a failure. By default a second, which doubles up to an hour. */
  readonly backoffMs?: ((deliveries: number) => number) | undefined;
  /**
   * Gets the errors of handlers and of calls. The worker goes on. An error with the outcome
   * "unknown" and no job says that a claim may have hidden jobs, which come again after their
   * visibility timeout.
   */
  readonly onError?: ((error: unknown, job?: Job<Value>) => void) | undefined;
  /** Called at most once for a job, among all workers. */
  readonly onAcknowledged?: ((job: Job<Value>) => void) | undefined;
}

export interface QueueWorker {
  /** Claims no more jobs, and resolves when the claimed ones are acknowledged or released. */
  stop(): Promise<void>;
  /** Returns the latest error of a handler or a call, for a worker without `onError`. */
  lastError(): unknown;
}

const RENEWALS_PER_TIMEOUT = 3;
const WAIT_MS = 20_000;
const PAUSE_MS = 1_000;
const BACKOFF_MS = { first: 1_000, max: 3_600_000 } as const;

function doubling(deliveries: number): number {
  return Math.min(BACKOFF_MS.first * 2 ** (deliveries - 1), BACKOFF_MS.max);
}

/** Rejects if the first claim fails, so that a wrong name or token is noticed at the start. */
export async function work<Value>(
  queue: QueueTarget,
  handler: TransactionHandler<Value>,
  options: WorkOptions<Value>,
): Promise<QueueWorker> {
  WORK.check(options, "queue.work");
  if (typeof handler !== "function") throw new InvalidArgumentError("work needs a function");
  if (options.concurrency === 0) throw new InvalidArgumentError("concurrency must be at least 1");
  if (inMs(options.timeLimitMs, options.timeLimit) === 0)
    throw new InvalidArgumentError("a time limit must be at least 1 ms; omit it for no limit");
  return new Worker({ ...queue, or: options.or }, handler, options).start();
}

class Worker<Value> {
  readonly #queue: QueueTarget;
  readonly #handler: TransactionHandler<Value>;
  readonly #options: WorkOptions<Value>;
  /** By the name of the queue. */
  readonly #batches = new Map<string, ReceiptBatches>();
  readonly #stopping = new AbortController();
  /** One for each running handler. */
  readonly #running = new Set<AbortController>();
  /** The number of jobs that are not yet acknowledged or released. */
  #unfinished = 0;
  #lastError: unknown;
  #onProgress = (): void => {};

  constructor(queue: QueueTarget, handler: TransactionHandler<Value>, options: WorkOptions<Value>) {
    this.#queue = queue;
    this.#handler = handler;
    this.#options = options;
  }

  async start(): Promise<QueueWorker> {
    const { closing } = this.#queue.caller;
    const abort = (): void => {
      this.#stopping.abort();
      for (const lost of this.#running) lost.abort(new ClientClosedError());
    };
    const ended = this.#loop(await this.#claim()).finally(onAbort(closing, abort));
    return {
      lastError: () => this.#lastError,
      stop: () => {
        this.#stopping.abort();
        return ended;
      },
    };
  }

  async #loop(hadJobs: boolean): Promise<void> {
    const { signal } = this.#stopping;
    for (let mayHaveJobs = hadJobs; !signal.aborted; ) {
      try {
        if (this.#room === 0) await this.#progress();
        else if (mayHaveJobs) mayHaveJobs = await this.#claim();
        else if (await waitForJob(this.#queue, WAIT_MS, { signal })) mayHaveJobs = true;
        else await untilJob(this.#queue, signal);
      } catch (error) {
        const isStopped = signal.aborted && error instanceof AbortedError;
        if (isStopped || error instanceof ClientClosedError) break;
        this.#report(error);
        mayHaveJobs = true;
        // The pause rejects only when the worker stops.
        await this.#queue.caller.pause(PAUSE_MS, { signal }).catch(() => undefined);
      }
    }
    while (this.#unfinished > 0) await this.#progress();
  }

  /** The next claim overlaps the last acknowledgements, but does not run away from them. */
  get #room(): number {
    const { concurrency = 1 } = this.#options;
    return Math.min(
      concurrency - this.#running.size,
      2 * concurrency - this.#unfinished,
      LIMITS.jobsMax,
    );
  }

  #progress(): Promise<void> {
    return new Promise((resolve) => {
      this.#onProgress = resolve;
    });
  }

  /** Returns whether there were jobs. A stop does not abort a claim, whose jobs must still run. */
  async #claim(): Promise<boolean> {
    const onDoubt = (cause: Error): void => {
      const message = `a claim without an answer may have hidden jobs until their visibility timeout: ${cause.message}`;
      this.#report(new OutcomeUnknownError(message, { cause }));
    };
    const claim = { hasReceipts: true, limit: this.#room, onDoubt };
    const jobs = await claimNow<Value>(this.#queue, claim);
    for (const { receipt = "", unreadable, ...job } of jobs)
      void this.#process(job, receipt, unreadable);
    return jobs.length > 0;
  }

  async #process(job: Job<Value>, receipt: string, unreadable: unknown): Promise<void> {
    this.#unfinished += 1;
    try {
      const use = await this.#handle(job, receipt, unreadable);
      const isHeld =
        typeof use === "string" ? use === "acknowledged" : await this.#use(job, use, receipt);
      if (!isHeld) throw claimLost(job.id);
      if (typeof use === "string" || use.action === "ack") this.#options.onAcknowledged?.(job);
    } catch (error) {
      this.#report(error, job);
    } finally {
      this.#unfinished -= 1;
      this.#onProgress();
    }
  }

  /** Returns whether the receipt was still valid. */
  #use(
    { queue = this.#queue.name }: Job<Value>,
    use: ReceiptUse,
    receipt: string,
  ): Promise<boolean> {
    const batches = this.#batches.get(queue) ?? new ReceiptBatches(queueNamed(this.#queue, queue));
    this.#batches.set(queue, batches);
    return batches.use(use, receipt);
  }

  /** Returns what to do with the receipt, unless the handler's transaction has used it. */
  async #handle(
    job: Job<Value>,
    receipt: string,
    unreadable: unknown,
  ): Promise<ReceiptUse | "acknowledged" | "lost"> {
    const lost = new AbortController();
    const endRenewals = this.#keepClaimed(job, receipt, lost);
    this.#running.add(lost);
    try {
      if (unreadable !== undefined) throw unreadable;
      const result = new JobTransaction(this.#queue.caller);
      await this.#runInTime(job, lost, result.txn);
      const outcome = await result.commit(job.queue ?? this.#queue.name, receipt);
      return outcome === "unused" ? { action: "ack" } : outcome;
    } catch (error) {
      this.#report(error, job);
      const { backoffMs = doubling } = this.#options;
      return {
        action: "release",
        delayMs: Math.min(Math.round(backoffMs(job.deliveries)), LIMITS.ttlMsMax),
        error: errorText(error),
      };
    } finally {
      endRenewals();
      this.#running.delete(lost);
      this.#onProgress();
    }
  }

  /** A handler that ignores its signal runs on after the limit, but nobody waits for it. */
  #runInTime(job: Job<Value>, lost: AbortController, txn: Transaction): unknown {
    const limitMs = inMs(this.#options.timeLimitMs, this.#options.timeLimit);
    const running = this.#handler(job, lost.signal, txn);
    if (limitMs === undefined) return running;
    return new Promise((resolve, reject) => {
      const cancel = this.#queue.caller.clock.after(limitMs, () => {
        const message = `job ${job.id} exceeded its time limit of ${limitMs} ms`;
        const error = new TimeoutError(message, { outcome: "not_applied" });
        reject(error);
        lost.abort(error);
      });
      void Promise.resolve(running).then(resolve, reject).finally(cancel);
    });
  }

  /** Renews a claim until the returned function is called. */
  #keepClaimed(job: Job<Value>, receipt: string, lost: AbortController): () => void {
    const {
      caller: { clock },
      visibilityMs = VISIBILITY_MS_DEFAULT,
    } = this.#queue;
    const lose = (): void => lost.abort(claimLost(job.id));
    const later = () =>
      clock.after(Math.ceil(visibilityMs / RENEWALS_PER_TIMEOUT), () => void renew());
    let cancelRenewal = later();
    let cancelDeadline = clock.after(visibilityMs, lose);
    let isOver = false;
    const renew = async (): Promise<void> => {
      const deadline = clock.now() + visibilityMs;
      try {
        const isHeld = await this.#use(job, { action: "renew", visibilityMs }, receipt);
        if (isOver) return;
        if (!isHeld) return lose();
        cancelDeadline();
        cancelDeadline = clock.after(Math.max(0, deadline - clock.now()), lose);
      } catch (error) {
        if (error instanceof ClientClosedError) return lose();
        this.#report(error, job);
      }
      if (!isOver) cancelRenewal = later();
    };
    return () => {
      isOver = true;
      cancelRenewal();
      cancelDeadline();
    };
  }

  #report(error: unknown, job?: Job<Value>): void {
    this.#lastError = error;
    try {
      this.#options.onError?.(error, job);
    } catch (thrown) {
      // The job must still be released.
      this.#lastError = thrown;
    }
  }
}
