/** One run of a job's handler, which its time limit or the client's close may cut short. */
import { ClientClosedError, TimeoutError } from "../errors.ts";
import { onAbort } from "../transport/aborts.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { refusedCalls } from "../transport/shutdown.ts";

export class JobRun {
  /** Its signal is the handler's. */
  readonly lost = new AbortController();
  readonly #caller: ClusterCaller;
  readonly #jobId: string;
  readonly #limitMs: number;
  readonly #deadlineMs: number;
  #running: Promise<unknown> = Promise.resolve();

  constructor(caller: ClusterCaller, jobId: string, limitMs = Number.POSITIVE_INFINITY) {
    this.#caller = caller;
    this.#jobId = jobId;
    this.#limitMs = limitMs;
    this.#deadlineMs = caller.clock.now() + limitMs;
  }

  /** Settles like the handler. */
  get running(): Promise<unknown> {
    return this.#running;
  }

  /**
   * Rejects if the handler fails. A handler that returns after the close may have given up because
   * of its signal, so the run counts as "interrupted", and the job must not be acknowledged. A
   * handler that began after the close may have given up because a call was refused.
   */
  async start(handler: (signal: AbortSignal) => unknown): Promise<"finished" | "interrupted"> {
    const cleanUps: (() => void)[] = [];
    try {
      return await new Promise((resolve, reject) => {
        // A handler that has just returned is ahead of this in the queue of microtasks.
        const interrupt = () => void Promise.resolve("interrupted" as const).then(resolve);
        const { closing } = this.#caller;
        const isLate = closing.aborted;
        const refusedBefore = refusedCalls();
        const mayHaveGivenUp = () => isLate && refusedCalls() > refusedBefore;
        const atClose = (): void => {
          interrupt();
          this.#abort();
        };
        cleanUps.push(onAbort(closing, atClose), this.#atDeadline(reject));
        this.#running = Promise.resolve(handler(this.lost.signal));
        if (isLate) cleanUps.push(this.#limitLateRun(interrupt));
        this.#running.then(() => resolve(mayHaveGivenUp() ? "interrupted" : "finished"), reject);
      });
    } finally {
      for (const cleanUp of cleanUps) cleanUp();
    }
  }

  /**
   * Settles like an interrupted handler. The time limit applies only once `awaited` has resolved,
   * since its timer would keep the process of a closed client running.
   */
  async rest(awaited: Promise<void>): Promise<void> {
    await Promise.race([this.#running, awaited]);
    let cancel = (): void => {};
    await new Promise((resolve, reject) => {
      cancel = this.#atDeadline(reject);
      this.#running.then(resolve, reject);
    }).finally(() => cancel());
  }

  /**
   * The claim has met the close, in the last delivery. A signal that fired at once would keep
   * the handler from its work, so the signal fires only when the time for callbacks is over.
   */
  #limitLateRun(interrupt: () => void): () => void {
    const { clock, shutdown } = this.#caller;
    const { leftMs, waitMs } = shutdown.grace;
    const cancelWait = clock.after(waitMs, interrupt);
    const cancelAbort = clock.after(leftMs, () => {
      interrupt();
      this.#abort();
    });
    this.#running.then(cancelAbort, cancelAbort);
    return cancelWait;
  }

  #abort(): void {
    this.lost.abort(new ClientClosedError());
  }

  /** A handler that ignores its signal runs on after the limit, but nobody waits for it. */
  #atDeadline(fail: (error: TimeoutError) => void): () => void {
    if (this.#limitMs === Number.POSITIVE_INFINITY) return () => {};
    const { clock } = this.#caller;
    return clock.after(Math.max(0, this.#deadlineMs - clock.now()), () => {
      const message = `job ${this.#jobId} exceeded its time limit of ${this.#limitMs} ms`;
      const error = new TimeoutError(message, { outcome: "not_applied" });
      fail(error);
      this.lost.abort(error);
    });
  }
}
