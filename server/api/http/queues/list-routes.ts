/** The routes that show queues and their jobs, and change nothing. */
import type * as z from "zod";
import {
  foundJobsSchema,
  jobListSchema,
  queueListSchema,
} from "../../../../clients/contract/queue-contract.ts";
import {
  type ByteString,
  databaseOf,
  keyIn,
  keyToJsonFields,
  nameOf,
  textOfId,
  type ValueType,
  valueToJsonFields,
  ZERO_ID,
} from "../../../kv/index.ts";
import { keyScope, prefixScope } from "../../due/shown.ts";
import { visitQueues } from "../../queue-list.ts";
import { readOf, runRead } from "../keys/read.ts";
import { json, READING_KEYS } from "../openapi/call.ts";
import { described } from "../openapi/described.ts";
import {
  isAnswer,
  type PlainResponse,
  readHeaders,
  respond,
  type Used,
} from "../response/answer.ts";
import { answerInParts } from "../response/json-parts.ts";
import { Resource } from "../routing/resource.ts";
import type { Input, RouteCall } from "../routing/route.ts";
import { queueAt } from "./counts.ts";
import { jobAnswer } from "./find-job.ts";
import { cursorOf, FIRST_POSITION } from "./job-cursor.ts";
import { beginningOf, cutText, splitJob, valueIn } from "./jobs.ts";
import { deadKeyOf, jobListQuery, jobQuery, queueListQuery, queueName } from "./queue-queries.ts";

type JobList = Input<ByteString, z.output<typeof jobListQuery>>;

const SHOWN_VALUE_BYTES = 4 * 1_024;
/** A page ends with the name or the job that exceeds this size. */
const PAGE_BYTES = 1_024 * 1_024;
/** A page also ends after this many jobs, most of which have another state. */
const EXAMINED_MAX = 5_000;

export const queueListRoutes = new Resource("Queues");

queueListRoutes.add(
  {
    method: "GET",
    path: "/v1/queues",
    id: "listQueues",
    summary: "List the queues that the caller may read",
    right: "token",
    query: queueListQuery,
    answers: [
      json(
        described(queueListSchema, "Queues by name, with their counts."),
        "Repeat the call with the last name while there are more.",
      ),
    ],
    errors: ["BAD_KEY", ...READING_KEYS],
  },
  (c) => {
    const { gateway, query } = c.var;
    const read = readOf(query, () => [prefixScope(keyIn(query.db, query.prefix))]);
    return respond(runRead(gateway, read, (_, used) => queuesPage(c.var, used)));
  },
);

queueListRoutes.add(
  {
    method: "GET",
    path: "/v1/jobs/:name/list",
    id: "listJobs",
    summary: "Show the jobs of a state, without claiming them",
    right: (call) => [{ right: "read", key: keyOfList(call) }],
    param: queueName,
    query: jobListQuery,
    answers: [
      json(
        described(jobListSchema, "Jobs of one state."),
        "Repeat the call with the cursor while there are more. A job over 4 KiB has only a `preview`.",
      ),
    ],
    errors: ["BAD_KEY", "WRONG_TYPE", ...READING_KEYS],
  },
  (c) => {
    const { gateway, query } = c.var;
    const read = readOf(query, () => [keyScope(keyOfList(c.var))]);
    return respond(runRead(gateway, read, (_, used) => jobsPage(c.var, used)));
  },
);

queueListRoutes.add(
  {
    method: "GET",
    path: "/v1/jobs/:name/get",
    id: "getJob",
    summary: "Show one job with its whole value, without claiming it",
    right: (call) => keysOfJob(call).map((key) => ({ right: "read", key })),
    param: queueName,
    query: jobQuery,
    answers: [
      json(
        described(foundJobsSchema, "The job, also as a dead letter."),
        "The list is empty if the job is gone.",
      ),
    ],
    errors: ["BAD_KEY", "WRONG_TYPE", "NO_ROOM", ...READING_KEYS],
  },
  (c) => {
    const { gateway, query } = c.var;
    const read = readOf(query, () => keysOfJob(c.var).map(keyScope));
    return respond(runRead(gateway, read, (_, used) => jobAnswer(c.var, used)));
  },
);

function keysOfJob(call: Input<ByteString, z.output<typeof jobQuery>>): readonly ByteString[] {
  return [keyIn(call.query.db, call.param), deadKeyOf(call)];
}

async function queuesPage(
  call: RouteCall<Input<unknown, z.output<typeof queueListQuery>>>,
  used: Used,
): Promise<PlainResponse> {
  const { gateway, deps, query } = call;
  const { db, prefix, after, limit } = query;
  const headers = readHeaders(gateway.reader.revision, used);
  const isInside = (key: ByteString) => databaseOf(key) === db && nameOf(key).startsWith(prefix);
  const selection = {
    start: keyIn(db, after === undefined || after < prefix ? prefix : `${after}\0`),
    isBeyond: (key: ByteString) => !isInside(key),
    includes: (key: ByteString) =>
      isInside(key) && gateway.guard?.missing({ right: "read", key }) === undefined,
  };
  const items: string[] = [];
  let bytes = 0;
  let isMore = false;
  await visitQueues(gateway, deps.work, selection, ({ key, counts }) => {
    isMore = items.length === limit || bytes > PAGE_BYTES;
    bytes += key.length;
    if (!isMore) items.push(`{${keyToJsonFields(key)},${JSON.stringify(counts).slice(1)}`);
    return !isMore;
  });
  return answerInParts(call, [`{"queues":[${items.join()}],"more":${isMore}}`], 0, headers);
}

function keyOfList(call: JobList): ByteString {
  return call.query.state === "dead" ? deadKeyOf(call) : keyIn(call.query.db, call.param);
}

function jobsPage(call: RouteCall<JobList>, used: Used): PlainResponse {
  const { gateway } = call;
  const { state, after = ZERO_ID, cursor, limit } = call.query;
  const queue = queueAt(gateway, keyOfList(call));
  if (queue !== undefined && isAnswer(queue)) return queue;
  const from = cursor ?? { ...FIRST_POSITION, entries: { time: 0, id: after } };
  const listed = state === "dead" ? queue?.entries(from) : queue?.list(state, from);
  const position = { ...from };
  const items: string[] = [];
  let bytes = 0;
  let examined = 0;
  let isMore = false;
  for (const { index, time, id, leftMs, isSkipped } of listed ?? []) {
    const isFull = items.length === limit || bytes > PAGE_BYTES;
    isMore = examined === EXAMINED_MAX || (isFull && !isSkipped);
    if (isMore) break;
    examined += 1;
    position[index] = { time, id };
    // XDEL leaves the entries of Redis clients pending.
    const job = isSkipped ? undefined : queue?.job(id);
    if (job === undefined) continue;
    bytes += job.entry.length;
    const times = state === "delayed" ? { dueInMs: leftMs } : { expiresInMs: leftMs };
    items.push(jobJson(id, job.entry, { deliveries: job.deliveries, ...times }));
  }
  const end = JSON.stringify({ more: isMore, cursor: isMore ? cursorOf(position) : undefined });
  const headers = readHeaders(gateway.reader.revision, used);
  return answerInParts(call, [`{"jobs":[${items.join()}],${end.slice(1)}`], 0, headers);
}

function jobJson(id: ByteString, entry: ByteString, figures: object): string {
  const { job, members } = splitJob(entry);
  const found = valueIn(job, SHOWN_VALUE_BYTES);
  const beginning = found instanceof Map ? beginningOf(found, SHOWN_VALUE_BYTES) : found;
  const { value, type, wholeLength = value.length } = beginning;
  const shown =
    wholeLength > SHOWN_VALUE_BYTES
      ? previewJson({ value, type }, wholeLength)
      : valueToJsonFields({ value, type });
  const numbers = JSON.stringify(figures).slice(1, -1);
  return `{"id":"${textOfId(id)}",${shown},${numbers}${members}}`;
}

/** A client of release 2.0.0 refuses a page in which a job has no `value` at all. */
function previewJson(
  { value, type }: { readonly value: ByteString; readonly type: ValueType },
  wholeBytes: number,
): string {
  const beginning = cutText(value, SHOWN_VALUE_BYTES);
  const fields = valueToJsonFields({ value: beginning, type: type === "json" ? "text" : type });
  const { value: preview, type: previewType } = JSON.parse(`{${fields}}`);
  const job = { value: null, type: "json", preview, previewType, wholeBytes };
  return JSON.stringify(job).slice(1, -1);
}
