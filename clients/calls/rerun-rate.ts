/** Lets the further runs of a job's handler obey the rates of its queue and its group. */
import { rerunSchema } from "../contract/queue-contract.ts";
import { decode } from "../encoding/decode.ts";
import { AbortedError, refusalIn } from "../errors.ts";
import type { CallOptions } from "../options.ts";
import { onAbort } from "../transport/aborts.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { JobRun } from "./job-run.ts";
import { jobsPath } from "./queue-paths.ts";

/** A waiting job notices after this time that its rate was raised or removed. */
const PAUSE_MS_MAX = 10_000;

interface RatedJob {
  readonly caller: ClusterCaller;
  /** The name of the job's queue. */
  readonly name: string;
  readonly receipt: string;
  readonly run: JobRun;
  /** Fires when the worker stops, which must not wait for a rate. */
  readonly stopping: AbortSignal;
}

/** Why a job gets no further run under its claim. */
type Ended = "lost" | "stopped";

export class RerunRate {
  readonly #job: RatedJob;

  constructor(job: RatedJob) {
    this.#job = job;
  }

  /** Counts a run and returns 0, or returns the time until the rates allow one. */
  ask(): Promise<number | Ended> {
    const { caller, name, receipt } = this.#job;
    const path = jobsPath({ name }, "rerun", [["receipt", receipt]]);
    // A repeated request may count the run twice, which exceeds no rate.
    const call = { name: "job.rerun", method: "POST", path, isAck: true } as const;
    return this.#unlessEnded(async (options) => {
      const body = await caller.callWhileClosing(call, options);
      return decode(rerunSchema, body, "unknown").waitMs;
    });
  }

  pause(waitMs: number): Promise<Ended | undefined> {
    return this.#unlessEnded(async (options) => {
      await this.#job.caller.pause(Math.min(waitMs, PAUSE_MS_MAX), options);
      return undefined;
    });
  }

  /** `wait` has no timeout, since the loss of the claim ends it in an outage. */
  async #unlessEnded<Result>(
    wait: (options: CallOptions) => Promise<Result>,
  ): Promise<Result | Ended> {
    const { run, stopping } = this.#job;
    const lost = run.lost.signal;
    const ended = (): Ended => (stopping.aborted ? "stopped" : "lost");
    if (lost.aborted || stopping.aborted) return ended();
    const ending = new AbortController();
    const ignore = [lost, stopping].map((signal) => onAbort(signal, () => ending.abort()));
    try {
      const options = { signal: ending.signal, timeoutMs: Number.POSITIVE_INFINITY };
      return await run.outsideLimit(() => wait(options));
    } catch (error) {
      if (error instanceof AbortedError && ending.signal.aborted) return ended();
      if (refusalIn(error) === "CLAIM_LOST") return "lost";
      throw error;
    } finally {
      for (const each of ignore) each();
    }
  }
}
