/** The options of a worker. They have their own file, so that their check imports no worker. */
import type { Duration } from "../contract/duration.ts";
import type { ReceiveOptions } from "../options.ts";
import type { Job } from "./jobs.ts";

export interface WorkOptions<Value = unknown> extends Pick<ReceiveOptions, "or"> {
  /** After this time, the handler's signal fires and the job has failed; no limit by default. */
  readonly timeLimitMs?: number | undefined;
  readonly timeLimit?: Duration | undefined;
  /** How many handlers run at once; 1 by default. */
  readonly concurrency?: number | undefined;
  /** The delay after a failure. By default a second, which doubles up to an hour. */
  readonly backoffMs?: ((deliveries: number) => number) | undefined;
  /**
   * Gets the errors of handlers and of calls. The worker goes on. An `OutcomeUnknownError` without
   * a job says that a claim may have hidden jobs, which come again after their visibility timeout.
   * By default, the workers of a client print up to ten errors a minute.
   */
  readonly onError?: ((error: unknown, job?: Job<Value>) => void) | undefined;
  /** Called at most once for a job, among all workers. */
  readonly onAcknowledged?: ((job: Job<Value>) => void) | undefined;
}
