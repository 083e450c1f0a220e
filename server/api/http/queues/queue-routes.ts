/**
 * Queues: add a job, claim it, and acknowledge it. Only adding needs a session or an
 * Idempotency-Key: the jobs of a lost claim come again after the visibility timeout, and an
 * acknowledgement can be repeated.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  classifyValue,
  encodeOperation,
  encodeTransaction,
  idFrom,
  keyFromUrl,
  type StreamChange,
} from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { nothing } from "../coordination/bodies.ts";
import { parseForward, withFields } from "../coordination/call.ts";
import { hasCondition, parseLock } from "../keys/conditions.ts";
import { inDatabase, type KvDeps } from "../keys/kv-routes.ts";
import { runWrite } from "../keys/write.ts";
import { checkJson, withBody } from "../request/body.ts";
import {
  booleanParameter,
  integerParameter,
  NO_QUERY,
  parseQuery,
  type Query,
  timeParameter,
} from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { ACK, CLAIM, QUEUE_PATH, RENEW, restOfPath, subjectOf } from "../request/target.ts";
import { type Answer, type Answering, jsonAnswer } from "../response/answer.ts";
import {
  errorResponse,
  forbidden,
  refuse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { badKey, badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { NO_REPEATS, parseRepeats } from "../sessions/repeats.ts";
import { type Claim, claimOf, ensureGroup, jobsAnswer, NO_QUEUE, tryClaim } from "./claim.ts";
import { entryOf, WORKERS } from "./jobs.ts";
import type { QueueWaits } from "./queue-waits.ts";

const CLAIM_PARAMETERS = ["db", "wait", "waitMs", "visibility", "visibilityMs", "limit"];
const ID_PARAMETERS: ReadonlySet<string> = new Set(["id", "db", "forward"]);
const WAIT_BOUNDS = { absent: 0, min: 0, max: LIMITS.claimWaitMsMax } as const;
const VISIBILITY_BOUNDS = { absent: 30_000, min: 1, max: LIMITS.ttlMsMax } as const;
const LIMIT_BOUNDS = { absent: 1, min: 1, max: LIMITS.jobsMax } as const;
const NO_CALL = { forward: true, query: NO_QUERY } as const;
/** A misspelled /claim would otherwise add an empty job to a new queue. */
const NO_JOB = badRequest(
  "A job needs a body. The other calls of a queue end with /claim, /ack and /renew.",
);

export function addJob(deps: KvDeps, request: RequestView): Answering {
  const parts = new Parts();
  if (hasCondition(request)) parts.refuse(badRequest("A new job cannot have a condition."));
  const { forward, query } = parts.take(parseForward(request, ["db"]), NO_CALL);
  const call = parts.finish({
    key: parts.take(parseName(restOfPath(request.target, QUEUE_PATH), query), ""),
    repeats: parts.take(parseRepeats(request, deps.repeats), NO_REPEATS),
    lock: parts.take(parseLock(request), undefined),
  });
  if (call instanceof RequestRefusal) return refuse(request, call);
  const { key, repeats, lock } = call;
  return withBody(request, deps.valueBytesMax(), (body, respond) => {
    if (body.length === 0) return respond(refuse(request, NO_JOB));
    const type = classifyValue(request.header("content-type"), body);
    const submit = (job: Buffer): void => {
      const value = entryOf(job.toString("latin1"), type);
      const change = {
        does: "add",
        id: { kind: "now" },
        value,
        onlyExisting: false,
        trim: undefined,
      } as const;
      const command = encodeOperation({ kind: "change-stream", key, change }, { ...repeats, lock });
      const writer = { request, answers: deps.answers, key, changes: "queue" } as const;
      runWrite(deps.gateway, command, forward, writer, (answer) => {
        if (answer.status === 200) ensureGroup(deps.gateway, key, forward);
        respond(answer);
      });
    };
    if (type === "json") checkJson(deps.work, request, body, respond, submit);
    else submit(body);
  });
}

export function claimJobs({ gateway }: KvDeps, waits: QueueWaits, request: RequestView): Answering {
  const parts = new Parts();
  const { forward, query } = parts.take(parseForward(request, CLAIM_PARAMETERS), NO_CALL);
  const waitMs = parts.take(timeParameter(query, "wait", WAIT_BOUNDS), 0);
  const claim = parts.finish<Claim>({
    key: parts.take(parseName(subjectOf(request.target, QUEUE_PATH, CLAIM), query), ""),
    limit: parts.take(integerParameter(query, "limit", LIMIT_BOUNDS), 1),
    visibilityMs: parts.take(timeParameter(query, "visibility", VISIBILITY_BOUNDS), 1),
    forward,
  });
  if (claim instanceof RequestRefusal) return refuse(request, claim);
  const { key } = claim;
  const missing =
    gateway.guard?.missing({ right: "read", key }) ??
    gateway.guard?.missing({ right: "write", key });
  if (missing !== undefined) return forbidden(missing);
  return withFields(request, nothing, (_fields, respond) => {
    respond(claimOrWait(gateway, waits, request, claim, waitMs));
  });
}

async function claimOrWait(
  gateway: Gateway,
  waits: QueueWaits,
  request: RequestView,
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
    leave = waits.add(claim.key, waitMs, attempt, () => resolve(none()));
  });
}

/** An acknowledged job is deleted, so that a queue does not grow. */
export function acknowledgeJobs(deps: KvDeps, request: RequestView): Answering {
  return changeJobs(deps, request, ACK, (ids) => [
    { does: "acknowledge", group: WORKERS.group, ids },
    { does: "delete", ids },
  ]);
}

/** Starts the visibility timeout of jobs again. */
export function renewJobs(deps: KvDeps, request: RequestView): Answering {
  return changeJobs(deps, request, RENEW, (ids) => [claimOf(ids, 0, true)]);
}

/** The answer has the count of the last change. */
function changeJobs(
  { gateway }: KvDeps,
  request: RequestView,
  call: string,
  changesOf: (ids: readonly ByteString[]) => readonly StreamChange<ByteString>[],
): Answering {
  const parts = new Parts();
  const given: ByteString[] = [];
  const query = parts.take(
    parseQuery(request.target, ID_PARAMETERS, new Map([["id", given]])),
    NO_QUERY,
  );
  const forward = parts.take(booleanParameter(query, "forward", true), true);
  const ids = given.flatMap((text) => idFrom(text) ?? []);
  if (ids.length === 0 || ids.length < given.length || ids.length > LIMITS.jobsMax) {
    parts.refuse(
      badRequest(`Give the ids of 1 to ${LIMITS.jobsMax} jobs, each like ?id=1700000000000-0.`),
    );
  }
  const key = parts.finish(
    parts.take(parseName(subjectOf(request.target, QUEUE_PATH, call), query), ""),
  );
  if (key instanceof RequestRefusal) return refuse(request, key);
  const whenMet = changesOf(ids).map((change) => ({ kind: "change-stream", key, change }) as const);
  return withFields(request, nothing, (_fields, respond) => {
    gateway.submit(
      encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}),
      forward,
      (outcome) => {
        if (outcome.kind !== "applied") return respond(writeFailedResponse(outcome));
        const { result } = outcome;
        if (result.kind === "refused" && !NO_QUEUE.has(result.reason)) {
          return respond(collectionRefusedResponse(result));
        }
        const last =
          result.kind === "transaction" && result.results !== "omitted"
            ? result.results.at(-1)
            : undefined;
        respond(jsonAnswer(`{"count":${last?.kind === "elements" ? last.count : 0}}`));
      },
    );
  });
}

function parseName(text: string, query: Query): ByteString | RequestRefusal {
  const name = keyFromUrl(text);
  return typeof name === "string" ? inDatabase(name, query) : badKey(name.message);
}
