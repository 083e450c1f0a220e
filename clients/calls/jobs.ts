/** Jobs, and the claim that all ways to get them share. */
import { jobsSchema } from "../contract.ts";
import { decode } from "../encoding/decode.ts";
import { type QueryParameters, withQuery } from "../encoding/key.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { fromBase64 } from "../entry.ts";
import type {
  ClaimOptions,
  DelayOptions,
  GuardedOptions,
  QueueOptions,
  RenewOptions,
} from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";

export interface Job<Value> {
  readonly id: string;
  /** Bytes are returned as a Uint8Array. Other programs can also add a string. */
  readonly value: Value;
  /** 1 for the first delivery. A job that fails again and again has a high number. */
  readonly deliveries: number;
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
}

export function deadLetterParameters({ maxDeliveries, deadLetter }: QueueTarget): QueryParameters {
  return [
    ["maxDeliveries", decimal(maxDeliveries)],
    ["deadLetter", deadLetter],
  ];
}

export async function claimJobs<Value>(
  queue: QueueTarget,
  options: ClaimOptions,
  more: QueryParameters,
): Promise<readonly (Job<Value> & { readonly receipt?: string | undefined })[]> {
  const waitMs = inMs(options.waitMs, options.wait) ?? 0;
  const path = withQuery(`${queue.path}/claim`, [
    ["waitMs", decimal(waitMs)],
    ["visibilityMs", decimal(queue.visibilityMs)],
    ...deadLetterParameters(queue),
    ...more,
  ]);
  const body = await queue.caller.call({ method: "POST", path, waitMs }, options);
  return decode(jobsSchema, body, "unknown").jobs.map(({ type, ...job }) => ({
    ...job,
    value: (type === "binary" ? fromBase64(String(job.value)) : job.value) as Value,
  }));
}
