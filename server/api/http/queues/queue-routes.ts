/**
 * Queues: add a job, claim it, and acknowledge it. Only adding needs a session or an
 * Idempotency-Key: the jobs of a lost claim come again after the visibility timeout, and an
 * acknowledgement can be repeated.
 */
import * as z from "zod";
import { jobAddedSchema, jobsSchema, LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  encodeOperation,
  encodeTransaction,
  idFrom,
  keyIn,
  type Operation,
  type StreamChange,
} from "../../../kv/index.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { guardsOf, unconditionalHeaders } from "../keys/conditions.ts";
import { runWrite, submit } from "../keys/write.ts";
import { GUARDED, json, WRITING } from "../openapi/call.ts";
import { counted } from "../openapi/collection-answers.ts";
import { described } from "../openapi/described.ts";
import { type BodyFormat, type SentValue, VALUE } from "../request/body.ts";
import {
  atMostOne,
  duration,
  forwardQuery,
  inMilliseconds,
  keyInPath,
  limitOf,
  QUERY,
} from "../request/parameters.ts";
import { type Answer, respond, respondJson, toResponse } from "../response/answer.ts";
import { errorResponse, writeFailedResponse } from "../response/error-response.ts";
import { badRequest } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import type { Call, Input } from "../routing/route.ts";
import { type Claim, claimOf, ensureGroup, jobsAnswer, NO_QUEUE, tryClaim } from "./claim.ts";
import { entryOf, WORKERS } from "./jobs.ts";

const VISIBILITY_MS_DEFAULT = 30_000;
/** A misspelled /claim would otherwise add an empty job to a new queue. */
const NO_JOB = badRequest(
  "A job needs a body. The other calls of a queue end with /claim, /ack and /renew.",
);

const JOB: BodyFormat<SentValue> = {
  ...VALUE,
  parse: (bytes, deps, request) =>
    bytes.length === 0 ? NO_JOB : VALUE.parse(bytes, deps, request),
};

const queueName = keyInPath.describe("The name of the queue, which is the key of its stream.");
const queueQuery = forwardQuery.extend({ db: QUERY.db });

const claimQuery = queueQuery
  .extend({
    wait: duration("wait", 0, LIMITS.claimWaitMsMax).describe("How long to wait for a job: `30s`."),
    waitMs: inMilliseconds(0, LIMITS.claimWaitMsMax),
    visibility: duration("visibility", 1, LIMITS.ttlMsMax).describe(
      "Also take jobs that were claimed this long ago and not acknowledged (default `30s`).",
    ),
    visibilityMs: inMilliseconds(1, LIMITS.ttlMsMax),
    limit: limitOf("jobs", 1, LIMITS.jobsMax),
  })
  .check(atMostOne("wait", "waitMs"), atMostOne("visibility", "visibilityMs"));

const IDS = `must be given for 1 to ${LIMITS.jobsMax} jobs, each like ?id=1700000000000-0`;
const jobId = z
  .string()
  .meta({ pattern: /^\d{1,19}-\d{1,19}$/.source })
  .transform((id) => idFrom(id))
  .pipe(z.string(IDS));

const OF_JOBS = {
  method: "POST",
  right: "command",
  param: queueName,
  query: queueQuery.extend({
    id: z.array(jobId, IDS).max(LIMITS.jobsMax).describe("The id of a job."),
  }),
  answers: [json(counted, "The number of these jobs that the queue had.")],
  errors: ["BAD_KEY", "BAD_JSON", "NOT_FOUND", "WRONG_TYPE", ...WRITING],
} as const;

export const queueRoutes = new Resource("Queues");

queueRoutes.add(
  {
    method: "POST",
    path: "/v1/queues/:name",
    id: "addJob",
    summary: "Add a job",
    right: "command",
    param: queueName,
    query: queueQuery,
    header: unconditionalHeaders("a new job cannot have a condition"),
    body: JOB,
    answers: [json(described(jobAddedSchema, "The new job."), "The job is durable on a majority.")],
    errors: ["BAD_KEY", "BAD_JSON", "WRONG_TYPE", "WRITE_TOO_LARGE", ...GUARDED],
  },
  async (c) => {
    const { gateway, param, query, body } = c.var;
    const key = keyIn(query.db, param);
    const command = encodeOperation(additionOf(key, body), guardsOf(c.var));
    const answer = await runWrite(c.var, command, { key, changes: "queue" });
    if (answer.status === 200) ensureGroup(gateway, key, query.forward);
    return toResponse(answer);
  },
);

queueRoutes.add(
  {
    method: "POST",
    path: "/v1/queues/:name/claim",
    id: "claimJobs",
    summary: "Claim jobs",
    right: ({ param, query }) =>
      (["read", "write"] as const).map((right) => ({ right, key: keyIn(query.db, param) })),
    param: queueName,
    query: claimQuery,
    answers: [
      json(described(jobsSchema, "The claimed jobs."), "The jobs; none if the time has ended."),
    ],
    errors: ["BAD_KEY", "BAD_JSON", "WRONG_TYPE", "NO_ROOM", "READ_TIMEOUT", ...WRITING],
  },
  (c) => {
    const { db, limit, forward, wait, waitMs = wait ?? 0 } = c.var.query;
    const { visibility, visibilityMs = visibility ?? VISIBILITY_MS_DEFAULT } = c.var.query;
    const claim = { key: keyIn(db, c.var.param), limit, visibilityMs, forward };
    return respond(claimOrWait(c.var, claim, waitMs));
  },
);

// An acknowledged job is deleted, so that a queue does not grow.
queueRoutes.add(
  {
    ...OF_JOBS,
    path: "/v1/queues/:name/ack",
    id: "acknowledgeJobs",
    summary: "Acknowledge jobs, which deletes them",
  },
  (c) =>
    changeJobs(c.var, [
      { does: "acknowledge", group: WORKERS.group, ids: c.var.query.id },
      { does: "delete", ids: c.var.query.id },
    ]),
);

queueRoutes.add(
  {
    ...OF_JOBS,
    path: "/v1/queues/:name/renew",
    id: "renewJobs",
    summary: "Start the visibility timeout of jobs again",
  },
  (c) => changeJobs(c.var, [claimOf(c.var.query.id, 0, true)]),
);

function additionOf(key: ByteString, job: SentValue): Operation<ByteString> {
  const value = entryOf(job.value.toString("latin1"), job.type);
  const id = { kind: "now" } as const;
  const change = { does: "add", id, value, onlyExisting: false, trim: undefined } as const;
  return { kind: "change-stream", key, change };
}

async function claimOrWait(
  { deps, gateway, request }: Call,
  claim: Claim,
  waitMs: number,
): Promise<Answer> {
  let gone: "client" | "server" | undefined;
  let leave = (): void => {};
  if (waitMs > 0) {
    request.whenGone?.((who) => {
      gone = who;
      leave();
    });
  }
  const none = (): Answer =>
    gone === "server"
      ? errorResponse("STOPPING", "This node is stopping. Wait at another node.")
      : jobsAnswer([]);
  const first = await tryClaim(gateway, claim, "linearizable", true);
  if (first !== undefined || waitMs === 0 || gone !== undefined) return first ?? none();
  return new Promise((resolve) => {
    const attempt = async (isDue: boolean): Promise<boolean> => {
      const answer = await tryClaim(gateway, claim, "stale", isDue);
      if (answer !== undefined) resolve(answer);
      return answer !== undefined;
    };
    leave = deps.queueWaits.add(claim.key, waitMs, attempt, () => resolve(none()));
  });
}

/** The answer has the count of the last change. */
async function changeJobs(
  { gateway, param, query }: Call<Input<ByteString, z.output<typeof queueQuery>>>,
  changes: readonly StreamChange<ByteString>[],
): Promise<Response> {
  const key = keyIn(query.db, param);
  const whenMet = changes.map((change) => ({ kind: "change-stream", key, change }) as const);
  const command = encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
  const outcome = await submit(gateway, command, query.forward);
  if (outcome.kind !== "applied") return toResponse(writeFailedResponse(outcome));
  const { result } = outcome;
  if (result.kind === "refused" && !NO_QUEUE.has(result.reason)) {
    return toResponse(collectionRefusedResponse(result));
  }
  const last =
    result.kind === "transaction" && result.results !== "omitted"
      ? result.results.at(-1)
      : undefined;
  return respondJson({ count: last?.kind === "elements" ? last.count : 0 });
}
