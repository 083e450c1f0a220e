/** The types of jobs and queues. */
import type { DelayOptions, GuardedOptions, QueueOptions, RenewOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";

export interface Job<Value> {
  readonly id: string;
  /** Bytes are returned as a Uint8Array. Other programs can also add a string. */
  readonly value: Value;
  /** 1 for the first delivery. A job that fails again and again has a high number. */
  readonly deliveries: number;
  /** The name of the job's queue, if the option `or` named more queues. */
  readonly queue?: string | undefined;
}

/** The methods reject with CLAIM_LOST once the job is gone or another worker has it. */
export interface ClaimedJob<Value> extends Job<Value> {
  readonly receipt: string;
  /** Deletes the job. */
  acknowledge(options?: GuardedOptions): Promise<void>;
  /** Starts the visibility timeout again. */
  renew(options?: RenewOptions): Promise<void>;
  /** Gives the job back, for now or for later. */
  release(options?: DelayOptions): Promise<void>;
}

export interface QueueTarget extends Omit<QueueOptions, "visibility"> {
  readonly caller: ClusterCaller;
  readonly name: string;
  readonly path: string;
  /** The queues of lower priority from which a claim also takes jobs. */
  readonly or?: readonly string[] | undefined;
}
