/** The contract of queues. */
import { valueTypeSchema } from "./collection-contract.ts";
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
  wordLike,
  yes,
} from "./schema.ts";

/** A worker times its renewals by the server's default. */
export const VISIBILITY_MS_DEFAULT = 30_000;

const failureFields = {
  /** The id that the job got when it was added. Each move to another queue gives it a new id. */
  firstId: text,
  /** How often the job had been delivered when it failed. */
  deliveries: whole,
  /** In milliseconds since 1970. */
  time: whole,
  /** Empty if no worker named an error. */
  error: text,
  /** The queue that last made the job a dead letter. */
  queue: optional(text),
} as const;
/** The last failure of a job. */
export interface JobFailure extends Infer<typeof failureFields> {}
const jobFailureSchema = object(failureFields);

export const jobsSchema = object({
  jobs: listOf(
    object({
      id: text,
      value: anything,
      type: valueTypeSchema,
      deliveries: whole,
      group: optional(text),
      receipt: optional(text),
      /** A further run under this receipt needs `POST /v1/jobs/{name}/rerun`. */
      hasRate: optional(yes),
      /** Only if the claim names several queues. */
      queue: optional(text),
      failure: optional(jobFailureSchema),
    }),
  ),
});

/** `lost` has the receipts that are no longer valid, and is absent for a call with ids. */
export const receiptsUsedSchema = object({ count: whole, lost: optional(listOf(text)) });

/** With a `waitMs` of 0, the run has been counted. */
export const rerunSchema = object({ waitMs: whole });

/** A repeat leaves out `firstIds`, which would find their jobs again after another death. */
export const jobsRedrivenSchema = object({ count: whole, firstIds: optional(listOf(text)) });

export const jobReadySchema = object({ ready: flag });

/** `POST /v1/waits` waits for many queues and locks in one request. */
export const WAITS_PER_REQUEST_MAX = 200;
export const WAITS_BODY_BYTES_MAX = 1024 * 1024;

export type Wanted =
  | { readonly queue: string; readonly visibilityMs?: number | undefined }
  | { readonly lock: string; readonly owner: string };

/** For each wait of the request, how many calls may succeed now; 0 if it must go on waiting. */
export const waitsEndedSchema = object({ ready: listOf(whole) });

/** `GET /v1/jobs/{name}/held` returns those of its receipts that are no longer valid. */
export const receiptsLostSchema = object({ lost: listOf(text) });

/** With `more`, cancelled jobs of a group remain to be deleted. The steps count each job once. */
export const jobsCancelledSchema = object({ count: whole, more: flag });

/** The highest `concurrency` and `rate`. */
export const JOB_LIMIT_MAX = 1_000_000;

const groupLimitFields = {
  concurrency: optional(whole),
  rate: optional(whole),
  perMs: optional(whole),
  ordered: optional(flag),
} as const;
export const limitFields = {
  ...groupLimitFields,
  eachGroup: optional(object(groupLimitFields)),
} as const;
/** The limits of a queue or a group, in a form that `setLimits` takes. */
export interface StoredLimits extends Infer<typeof limitFields> {}
export const storedLimitsSchema = object(limitFields);

const stateFields = {
  /** New jobs, and those whose delay or visibility timeout has ended. */
  waiting: whole,
  delayed: whole,
  claimed: whole,
  /** Set if jobs are waiting, and none may start. "groups": each group has its own reason. */
  limitedBy: optional(wordLike("pause", "concurrency", "rate", "order", "groups")),
  paused: optional(yes),
  /** The time until a pause ends; absent if the pause lasts until `resume`. */
  resumesInMs: optional(whole),
} as const;

const groupFields = {
  /** Empty for the jobs without a group. */
  group: text,
  ...stateFields,
  /** The group's own limits, each of which overrides that of `eachGroup`. */
  limits: optional(object(groupLimitFields)),
} as const;
export interface ListedGroup extends Infer<typeof groupFields> {}
export const groupListSchema = object({
  groups: listOf(object(groupFields)),
  more: flag,
  cursor: optional(text),
});

const countFields = {
  ...stateFields,
  /** The jobs in the dead-letter queue. */
  dead: whole,
  /** How long the oldest waiting job has been waiting; 0 without one. */
  oldestMs: whole,
} as const;
export interface QueueCounts extends Infer<typeof countFields> {}
export const queueCountsSchema = object(countFields);

export const NOT_SECONDS = "looks like seconds since 1970; multiply it by 1000";

/**
 * As seconds, these are the years 2001 to 5138, and as milliseconds they end in 1973. A smaller
 * number is in the past either way.
 */
export function isInSeconds(dateMs: number): boolean {
  return dateMs >= 1e9 && dateMs < 1e11;
}

export const NOT_A_DATE = "looks like a date; subtract the present time";

/** As dates, these are the years 2020 to 2065. A hundred years, which park a job, are more. */
export function isLikeDate(delayMs: number): boolean {
  return delayMs >= 1.6e12 && delayMs < 3e12;
}

/** A longer error of a job is cut. */
export const JOB_ERROR_BYTES_MAX = 1_024;

/** The calls at `/v1/jobs/{name}/…`. */
export const JOB_ACTIONS: readonly string[] =
  "cancel get groups held limits list pause promote ready redrive release rerun resume".split(" ");

export const JOB_STATES = ["waiting", "delayed", "claimed", "dead"] as const;
export type JobState = (typeof JOB_STATES)[number];

const queueListFields = {
  queues: listOf(object({ key: text, keyEncoding: optional(oneOf("base64")), ...countFields })),
  more: flag,
} as const;
export interface QueueListPage extends Infer<typeof queueListFields> {}
export const queueListSchema = object(queueListFields);

/** `GET /v1/jobs/{name}/get` returns one job, or none. */
export const foundJobsSchema = object({
  jobs: listOf(
    object({
      id: text,
      state: oneOf(...JOB_STATES),
      value: anything,
      type: valueTypeSchema,
      deliveries: whole,
      group: optional(text),
      dueInMs: optional(whole),
      expiresInMs: optional(whole),
      failure: optional(jobFailureSchema),
    }),
  ),
});

const jobListFields = {
  jobs: listOf(
    object({
      id: text,
      value: anything,
      type: oneOf("json", "text", "binary"),
      /** The size of a value that is too large for a list. Then `value` is null. */
      wholeBytes: optional(whole),
      /** The beginning of such a value. */
      preview: optional(text),
      previewType: optional(oneOf("text", "binary")),
      deliveries: whole,
      group: optional(text),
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
