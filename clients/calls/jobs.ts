/** The types of jobs and queues. */
import type { JobFailure, JobState } from "../contract.ts";
import type { GuardedOptions, QueueOptions, ReleaseOptions, RenewOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";

export interface Job<Value> {
  readonly id: string;
  /** Bytes are returned as a Uint8Array. Other programs can also add a string. */
  readonly value: Value;
  /** 1 for the first delivery. A job that fails again and again has a high number. */
  readonly deliveries: number;
  /** The group to which the job was added, if any. */
  readonly group?: string | undefined;
  /** The name of the job's queue, if the option `or` named more queues. */
  readonly queue?: string | undefined;
  /** Present for a dead letter, and for a job that was released with an error. */
  readonly failure?: JobFailure | undefined;
}

export interface ListedJob<Value> extends Job<Value | string | Uint8Array> {
  readonly type: "json" | "text" | "binary";
  /** Set if the value has more than 4 KiB. Then reading `value` throws. */
  readonly wholeBytes?: number | undefined;
  /** The beginning of such a value, as text or bytes. */
  readonly preview?: string | Uint8Array | undefined;
  /** The time until a delayed job is due. */
  readonly dueInMs?: number | undefined;
  /** The time until the claim of a claimed job ends. A Redis client's claim has no deadline. */
  readonly expiresInMs?: number | undefined;
}

/** `id` is the present one, which a move changes. `failure.firstId` is the one from `add`. */
export interface FoundJob<Value>
  extends Job<Value>,
    Pick<ListedJob<Value>, "type" | "dueInMs" | "expiresInMs"> {
  readonly state: JobState;
}

/** The methods reject with CLAIM_LOST once the job is gone or another worker has it. */
export interface ClaimedJob<Value> extends Job<Value> {
  readonly receipt: string;
  /** Deletes the job. */
  acknowledge(options?: GuardedOptions): Promise<void>;
  /** Starts the visibility timeout again. */
  renew(options?: RenewOptions): Promise<void>;
  /** Gives the job back, for now or for later. */
  release(options?: ReleaseOptions): Promise<void>;
}

export interface AddedOnce {
  /** False if an earlier call has used the key, and its lifetime has not ended. */
  readonly added: boolean;
  /** The id of the new job, unless the call was repeated too late for its response. */
  readonly id: string | undefined;
}

export interface QueueTarget extends Omit<QueueOptions, "visibility"> {
  readonly caller: ClusterCaller;
  readonly name: string;
  readonly path: string;
  /** The queues of lower priority from which a claim also takes jobs. */
  readonly or?: readonly string[] | undefined;
}
