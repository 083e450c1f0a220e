/** The contract of queues, for the parts of the client that are loaded on demand. */
import { jobFailureSchema } from "./collection-contract.ts";
import {
  anything,
  flag,
  type Infer,
  listOf,
  object,
  oneOf,
  optional,
  text,
  whole,
} from "./schema.ts";

/** A worker times its renewals by the server's default. */
export const VISIBILITY_MS_DEFAULT = 30_000;

/** `lost` has the receipts that are no longer valid, and is absent for a call with ids. */
export const receiptsUsedSchema = object({ count: whole, lost: optional(listOf(text)) });

export const jobReadySchema = object({ ready: flag });

/** `POST /v1/waits` waits for many queues and locks in one request. */
export const WAITS_PER_REQUEST_MAX = 200;
export const WAITS_BODY_BYTES_MAX = 1024 * 1024;

export type Wanted =
  | { readonly queue: string; readonly visibilityMs?: number | undefined }
  | { readonly lock: string; readonly owner: string };

/** For each wait of the request, how many calls may succeed now; 0 if it must go on waiting. */
export const waitsEndedSchema = object({ ready: listOf(whole) });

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

/** A longer error of a job is cut. */
export const JOB_ERROR_BYTES_MAX = 1_024;

export const JOB_STATES = ["waiting", "delayed", "claimed", "dead"] as const;
export type JobState = (typeof JOB_STATES)[number];

const queueListFields = {
  queues: listOf(object({ key: text, keyEncoding: optional(oneOf("base64")), ...countFields })),
  more: flag,
} as const;
export interface QueueListPage extends Infer<typeof queueListFields> {}
export const queueListSchema = object(queueListFields);

const jobListFields = {
  jobs: listOf(
    object({
      id: text,
      value: anything,
      type: oneOf("json", "text", "binary"),
      /** The size of a value of which `value` is only the beginning. */
      wholeBytes: optional(whole),
      deliveries: whole,
      /** The time until a delayed job is due. */
      dueInMs: optional(whole),
      /** The time until a claim ends, if the claim has a deadline. */
      expiresInMs: optional(whole),
      failure: optional(jobFailureSchema),
    }),
  ),
  more: flag,
  /** Continues the list, if there are more jobs. */
  cursor: optional(text),
} as const;
export interface JobListPage extends Infer<typeof jobListFields> {}
export const jobListSchema = object(jobListFields);
