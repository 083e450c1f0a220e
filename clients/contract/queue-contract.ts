/** The contract of queues, for the parts of the client that are loaded on demand. */
import { flag, type Infer, listOf, object, optional, text, whole } from "./schema.ts";

/** A worker times its renewals by the server's default. */
export const VISIBILITY_MS_DEFAULT = 30_000;

/** `lost` has the receipts that are no longer valid, and is absent for a call with ids. */
export const receiptsUsedSchema = object({ count: whole, lost: optional(listOf(text)) });

export const jobReadySchema = object({ ready: flag });

const countFields = {
  /** New jobs, and those whose delay or visibility timeout has ended. */
  waiting: whole,
  delayed: whole,
  claimed: whole,
  /** The jobs in the dead-letter queue. */
  dead: whole,
  /** How long the oldest waiting job has been waiting; 0 without one. */
  oldestMs: whole,
} as const;
export interface QueueCounts extends Infer<typeof countFields> {}
export const queueCountsSchema = object(countFields);
