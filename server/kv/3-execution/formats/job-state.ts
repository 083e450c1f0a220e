/**
 * A queue is a stream with the group `workers`. Claimed and delayed jobs are pending entries, and
 * the name of the consumer gives a job's state. The delivery time of such a job is set to its
 * deadline, so the job becomes idle only then. Therefore XAUTOCLAIM respects deadlines, and a copy
 * of the stream keeps them.
 */
import type { ByteString } from "../../1-store/records/record.ts";

export const QUEUE_GROUP = "workers";

/** `delivered` has no deadline: a claim without a receipt, or any consumer of a Redis client. */
export const JOB_STATES = ["delivered", "claimed", "delayed"] as const;
export type JobState = (typeof JOB_STATES)[number];

export const QUEUE_CONSUMERS: Readonly<Record<JobState, ByteString>> = {
  delivered: "http",
  claimed: "http:claimed",
  delayed: "http:delayed",
};

export function jobStateOf(consumer: ByteString): JobState {
  return JOB_STATES.find((state) => QUEUE_CONSUMERS[state] === consumer) ?? "delivered";
}

/**
 * How far the stored time of a pending entry is behind its cluster time. A delayed job has a date.
 * All other times are stored as uptime, so that a pause takes no job from its worker.
 */
export function lagOf(state: JobState, pausedMs: number): number {
  return state === "delayed" ? 0 : pausedMs;
}
