/** The parameters of the calls of a queue. */
import { isUtf8 } from "node:buffer";
import * as z from "zod";
import {
  isLikeDate,
  JOB_ERROR_BYTES_MAX,
  JOB_STATES,
  NOT_A_DATE,
  VISIBILITY_MS_DEFAULT,
} from "../../../../clients/contract/queue-contract.ts";
import { JOB_GROUP_BYTES_MAX, LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type DeadLetter,
  idFrom,
  keyIn,
  nameOf,
  type Receipt,
} from "../../../kv/index.ts";
import { DEAD_ENDING } from "../../queue-list.ts";
import { DATE_MS_MAX, dateMs, dateText } from "../request/dates.ts";
import {
  atMostOne,
  duration,
  flag,
  forwardQuery,
  inMilliseconds,
  integer,
  keyInPath,
  keyInQuery,
  keyPart,
  limitOf,
  QUERY,
  readQuery,
} from "../request/parameters.ts";
import { badKey, badRequest, type RequestRefusal } from "../response/refusal.ts";
import type { Input } from "../routing/route.ts";
import { refusing } from "../routing/schemas.ts";
import { positionIn } from "./job-cursor.ts";
import { cutText, RECEIPT, receiptFrom } from "./jobs.ts";

const DELIVERIES_MAX = 1_000_000;
/** A claim reads each queue in turn. */
export const OTHER_QUEUES_MAX = 15;
const QUEUES_MAX = 1_000;
const GROUPS_MAX = 1_000;

const VISIBILITY = {
  visibility: duration("visibility", 1, LIMITS.ttlMsMax).describe(
    "How long jobs are hidden from other workers (default `30s`). A claim also takes jobs that a Redis client has held for this long.",
  ),
  visibilityMs: inMilliseconds(1, LIMITS.ttlMsMax),
};
const delayMs = inMilliseconds(0, LIMITS.ttlMsMax).refine((ms = 0) => !isLikeDate(ms), NOT_A_DATE);
const DELAY = {
  delay: duration("delay", 0, LIMITS.ttlMsMax).describe("Deliver only after this time: `5m`."),
  delayMs,
};
const deadLetter = keyInQuery.optional().describe("The dead-letter queue (default `{name}:dead`).");
const maxDeliveries = integer(1, DELIVERIES_MAX)
  .optional()
  .describe("Move a job to the dead-letter queue after this many deliveries.");

const IDS = `must be given for 1 to ${LIMITS.jobsMax} jobs, each like ?id=1700000000000-0`;
const JOB_ID = /^\d{1,19}-\d{1,19}$/;
/** As in Redis, `-0` may be left out. */
const idBound = z
  .string()
  .meta({ pattern: JOB_ID.source })
  .transform((id) => idFrom(id))
  .pipe(z.string(IDS));
/** An id without its second part would name the first job of that millisecond. */
const jobId = z
  .string()
  .meta({ pattern: JOB_ID.source })
  .transform((id) => (id.includes("-") ? idFrom(id) : undefined))
  .pipe(z.string(IDS));

const RECEIPTS = `must be given for 1 to ${LIMITS.jobsMax} jobs, each as its claim returned it`;
const receipt = z
  .string()
  .meta({ pattern: RECEIPT.source })
  .transform(receiptFrom)
  .pipe(z.custom<Receipt>((parsed) => parsed !== undefined, RECEIPTS));
const receipts = z.array(receipt, RECEIPTS).max(LIMITS.jobsMax);
const A_RECEIPT = "The receipt of a claimed job.";

function needs<Name extends string>(name: Name, other: Name) {
  return z.refine<Partial<Record<Name, unknown>>>(
    (given) => given[name] === undefined || given[other] !== undefined,
    `Give ${name} only with ${other}.`,
  );
}

export const queueName = keyInPath.describe(
  "The name of the queue, which is the key of its stream.",
);

export const A_GROUP = `must be a text of 1 to ${JOB_GROUP_BYTES_MAX} bytes in UTF-8`;

export function isGroupName(name: ByteString): boolean {
  return name !== "" && name.length <= JOB_GROUP_BYTES_MAX && isUtf8(Buffer.from(name, "latin1"));
}

const group = z
  .string()
  .refine(isGroupName, A_GROUP)
  .meta({ minLength: 1, maxLength: JOB_GROUP_BYTES_MAX })
  .optional();
const onlyGroup = group.describe("This group of jobs instead of the whole queue.");

const queueQuery = forwardQuery.extend({ db: QUERY.db });

const delayQuery = queueQuery.extend(DELAY).check(atMostOne("delay", "delayMs"));

export const addQuery = delayQuery
  .safeExtend({
    group: group.describe("The group of the job. Claims take the groups in turn."),
    at: dateText
      .transform(dateMs)
      .optional()
      .describe("Deliver only from this date on: `2030-01-31T09:00:00Z`."),
    atMs: integer(0, DATE_MS_MAX).optional().describe("The same in milliseconds since 1970."),
  })
  .check(atMostOne("delay", "delayMs", "at", "atMs"));

export const waitQuery = queueQuery
  .extend({
    wait: duration("wait", 0, LIMITS.claimWaitMsMax).describe("How long to wait for a job: `30s`."),
    waitMs: inMilliseconds(0, LIMITS.claimWaitMsMax),
    ...VISIBILITY,
    or: z
      .array(keyInQuery)
      .max(OTHER_QUEUES_MAX, `can name at most ${OTHER_QUEUES_MAX} queues`)
      .optional()
      .describe("A queue to use if the earlier ones have no job. Repeat it for more queues."),
  })
  .check(atMostOne("wait", "waitMs"), atMostOne("visibility", "visibilityMs"));

export const claimQuery = waitQuery.safeExtend({
  limit: limitOf("jobs", 1, LIMITS.jobsMax),
  receipts: flag.describe("Give each job a receipt, which is valid only for this delivery."),
  maxDeliveries,
  deadLetter,
  repeat: flag.describe(
    "After a lost response: take no jobs, but return those of the claim with the same `Session`.",
  ),
});

export function refusalOfSession(
  { repeat, or, receipts }: z.output<typeof claimQuery>,
  hasSession: boolean,
): RequestRefusal | undefined {
  if (!hasSession)
    return repeat ? badRequest("The parameter repeat needs a Session header.") : undefined;
  // Only a receipt tells to which of the queues a remembered id belongs.
  const isAmbiguous = or !== undefined && !receipts;
  return isAmbiguous
    ? badRequest("With a Session header, the parameter ?or= needs receipts=true.")
    : undefined;
}

export const ackQuery = queueQuery
  .extend({
    id: z.array(jobId, IDS).max(LIMITS.jobsMax).optional().describe("The id of a job."),
    receipt: receipts.optional().describe(A_RECEIPT),
  })
  .refine(
    (given) => (given.id === undefined) !== (given.receipt === undefined),
    "Give either id or receipt, as a claim returned them.",
  );

export const renewQuery = ackQuery
  .safeExtend(VISIBILITY)
  .check(
    atMostOne("visibility", "visibilityMs"),
    needs("visibility", "receipt"),
    needs("visibilityMs", "receipt"),
  );

const error = z
  .string()
  .transform((text) => cutText(text, JOB_ERROR_BYTES_MAX))
  .optional()
  .describe(`Why the jobs failed. They keep its first ${JOB_ERROR_BYTES_MAX} bytes.`);

export const releaseQuery = delayQuery
  .safeExtend({
    receipt: receipts.describe(A_RECEIPT),
    maxDeliveries,
    deadLetter,
    error,
    uncounted: flag.describe("The jobs have not failed: do not count this delivery."),
  })
  .refine(
    (given) => !given.uncounted || (given.error ?? given.maxDeliveries) === undefined,
    "An uncounted release is no failure, so give it without error and maxDeliveries.",
  );

export const redriveQuery = queueQuery.extend({
  deadLetter,
  limit: limitOf("jobs", LIMITS.jobsMax, LIMITS.jobsMax),
  id: z.array(jobId, IDS).max(LIMITS.jobsMax).optional().describe("Only this dead letter."),
});
export const promoteQuery = queueQuery.extend({
  id: z.array(jobId, IDS).max(LIMITS.jobsMax).describe("The id of a delayed job."),
});
export const countsQuery = readQuery.extend({ db: QUERY.db, deadLetter });
export const jobQuery = countsQuery.extend({
  id: jobId.describe("The id that the job got when it was added, or its present one."),
});
export const rerunQuery = queueQuery.extend({ receipt: receipt.describe(A_RECEIPT) });

export const groupQuery = queueQuery.extend({ group: onlyGroup });
export const pauseQuery = groupQuery
  .extend({
    for: duration("for", 0, LIMITS.ttlMsMax).describe("How long: `30s`. By default until resumed."),
    forMs: delayMs,
  })
  .check(atMostOne("for", "forMs"));
export const cancelQuery = queueQuery
  .extend({
    id: z.array(jobId, IDS).max(LIMITS.jobsMax).optional().describe("The id of a job."),
    group: group.describe("All jobs that this group has now."),
    continue: flag.describe("Only delete more of the group's jobs that are already cancelled."),
  })
  .refine(
    (given) => (given.id === undefined) !== (given.group === undefined),
    "Give either id or group.",
  )
  .refine((given) => !given.continue || given.id === undefined, "Give continue only with group.");

const queueReadQuery = readQuery.extend({ db: QUERY.db });
export const limitsQuery = queueReadQuery.extend({ group: onlyGroup });
export const heldQuery = queueReadQuery.extend({ receipt: receipts.describe(A_RECEIPT) });
export const groupListQuery = queueReadQuery
  .extend({
    after: keyPart.optional().describe("Only groups after this name."),
    cursor: z
      .string()
      .regex(/^x([0-9a-f]{2})*$/, "is not a valid cursor")
      .transform((text) => Buffer.from(text.slice(1), "hex").toString("latin1"))
      .optional()
      .describe("Continue after the page that returned this cursor."),
    limit: limitOf("groups", 100, GROUPS_MAX),
  })
  .check(atMostOne("after", "cursor"));

export const jobListQuery = countsQuery
  .extend({
    state: z.enum(JOB_STATES, `must be one of ${JOB_STATES.join(", ")}`).describe("Which jobs."),
    limit: limitOf("jobs", LIMITS.jobsMax, LIMITS.jobsMax),
    after: idBound.optional().describe("Only dead letters after this id."),
    cursor: z
      .string()
      .transform(refusing((text) => positionIn(text) ?? badRequest("This is not a valid cursor.")))
      .optional()
      .describe("Continue after the page that returned this cursor."),
  })
  .check(atMostOne("after", "cursor"))
  .refine(
    ({ state, after }) => after === undefined || state === "dead",
    "The parameter after needs state=dead.",
  );

export const queueListQuery = readQuery.extend({
  db: QUERY.db,
  prefix: keyPart.default("").describe("Only queues whose names begin with this."),
  after: keyInQuery.optional().describe("Only queues after this name."),
  limit: limitOf("queues", 100, QUEUES_MAX),
});

type ClaimQuery = z.output<typeof claimQuery>;
type WithDeadLetter = Pick<
  Input<ByteString, Pick<ClaimQuery, "db" | "deadLetter" | "maxDeliveries">>,
  "param" | "query"
>;

/** Returns the call as it applies to each of its queues, in order of priority. */
export function forEachQueue<Query extends Pick<ClaimQuery, "or">>({
  param,
  query,
}: Pick<Input<ByteString, Query>, "param" | "query">): { param: ByteString; query: Query }[] {
  return [...new Set([param, ...(query.or ?? [])])].map((name) => ({ param: name, query }));
}

export function visibilityOf(query: Pick<ClaimQuery, keyof typeof VISIBILITY>): number {
  return query.visibilityMs ?? query.visibility ?? VISIBILITY_MS_DEFAULT;
}

export function delayOf(query: z.output<typeof delayQuery>): number {
  return query.delayMs ?? query.delay ?? 0;
}

export function deadKeyOf({ param, query }: WithDeadLetter): ByteString {
  return keyIn(query.db, query.deadLetter ?? param + DEAD_ENDING);
}

export function refusalOfDeadKey(call: WithDeadLetter): RequestRefusal | undefined {
  const name = nameOf(deadKeyOf(call));
  if (name === call.param) return badRequest("A queue cannot be its own dead-letter queue.");
  return name.length > LIMITS.keyBytesMax
    ? badKey("the name is too long for the ending :dead; give deadLetter")
    : undefined;
}

export function deadLetterOf(
  call: WithDeadLetter,
): DeadLetter<ByteString> | RequestRefusal | undefined {
  const { maxDeliveries, deadLetter: name } = call.query;
  // A worker learns of a wrong name at its start, and not with its first dead letter.
  if (maxDeliveries === undefined) return name === undefined ? undefined : refusalOfDeadKey(call);
  return refusalOfDeadKey(call) ?? { to: deadKeyOf(call), maxDeliveries };
}
