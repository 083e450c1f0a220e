/**
 * A queue is a stream with the group `workers`. Claimed and delayed jobs are pending entries, and
 * the name of the consumer gives a job's state. The delivery time of such a job is set to its
 * deadline, so the job becomes idle only then. Therefore XAUTOCLAIM respects deadlines, and a copy
 * of the stream keeps them.
 */
import type { ByteString } from "../../1-store/records/record.ts";
import type { GroupState } from "./stream-records.ts";

export const QUEUE_GROUP = "workers";

/**
 * `delivered` has no deadline: any consumer of a Redis client, or a claim without a receipt below
 * feature level 13.
 */
export const JOB_STATES = ["delivered", "claimed", "delayed"] as const;
export type JobState = (typeof JOB_STATES)[number];

export const QUEUE_CONSUMERS: Readonly<Record<JobState, ByteString>> = {
  delivered: "http",
  claimed: "http:claimed",
  delayed: "http:delayed",
};

/**
 * In a queue with lanes, this consumer has the delayed jobs that were started, but whose only
 * delivery was taken back. So an ordered lane knows its started job, also after an import.
 */
export const POSTPONED_CONSUMER = "http:postponed";

export function jobStateOf(consumer: ByteString): JobState {
  if (consumer === POSTPONED_CONSUMER) return "delayed";
  return JOB_STATES.find((state) => QUEUE_CONSUMERS[state] === consumer) ?? "delivered";
}

/**
 * How far the stored time of a pending entry is behind its cluster time. A delayed job has a date.
 * All other times are stored as uptime, so that a pause takes no job from its worker.
 */
export function lagOf(state: JobState, pausedMs: number, { clock }: GroupState): number {
  return state === "delayed" ? 0 - (clock?.leadMs ?? 0) : pausedMs;
}

/** Far above any revision, and with any visibility still within the six bytes of a receipt. */
const NO_RECEIPT = 2 ** 47;

/** A claim without receipts stores this in their place, so that a renewal knows its visibility. */
export function receiptOfVisibility(visibilityMs: number): number {
  return NO_RECEIPT + Math.min(visibilityMs, NO_RECEIPT - 1);
}

/** Returns undefined for a real receipt. */
export function visibilityOfReceipt(receipt: number): number | undefined {
  return receipt >= NO_RECEIPT ? receipt - NO_RECEIPT : undefined;
}
