/**
 * POST /v1/txn. A transaction that writes is one command of the log; one that only reads is
 * evaluated on the state, confirmed like any other read.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { encodeTransaction, type LockGuard, type Transaction } from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import type { ReadRequest } from "../../../replica/outcome.ts";
import { keysOfTransaction, missingForTransaction } from "../../access/needs.ts";
import { hasCondition, parseLock } from "../keys/conditions.ts";
import type { KvDeps } from "../keys/kv-routes.ts";
import { DEFAULT_READ, parseRead, READ_PARAMETERS, runRead } from "../keys/read.ts";
import { runWrite } from "../keys/write.ts";
import { checkJson, withBody } from "../request/body.ts";
import { databaseParameter, NO_QUERY, parseQuery } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, readHeaders } from "../response/answer.ts";
import { commandRefusedResponse, forbidden, refuse } from "../response/error-response.ts";
import { badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { NO_REPEATS, parseRepeats, type RepeatOptions, type Repeats } from "../sessions/repeats.ts";
import { shownKeys, transactionAnswer } from "./answer.ts";
import { parseTransaction } from "./parse.ts";

const PARAMETERS: ReadonlySet<string> = new Set(["db", ...READ_PARAMETERS]);

export function transact(deps: KvDeps, request: RequestView): Answering {
  const call = parseCall(request, deps.repeats);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withBody(request, LIMITS.transactionBytesMax, (body, respond) => {
    checkJson(deps.work, request, body, respond, (json) => {
      const parsing = parseTransaction(json, deps.valueBytesMax(), call.database);
      runInSlices(deps.work, parsing, (parsed) => {
        if (parsed instanceof RequestRefusal) return respond(refuse(request, parsed));
        noteKeys(request, parsed);
        if (isRead(parsed) && call.lock === undefined)
          respond(read(deps, request, call.read, parsed));
        else write(deps, request, call, parsed, respond);
      });
    });
  });
}

function noteKeys({ record }: RequestView, transaction: Transaction): void {
  if (record === undefined) return;
  record.isWrite = !isRead(transaction);
  record.named = keysOfTransaction(transaction, record.isWrite ? "write" : "read", record.keysMax);
}

interface Call {
  readonly database: number;
  readonly read: ReadRequest;
  readonly repeats: Repeats;
  readonly lock: LockGuard | undefined;
}

function parseCall(request: RequestView, options: RepeatOptions): Call | RequestRefusal {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, PARAMETERS), NO_QUERY);
  if (hasCondition(request)) {
    parts.refuse(badRequest("Put the conditions of a transaction into its field compare."));
  }
  return parts.finish({
    database: parts.take(databaseParameter(query), 0),
    read: parts.take(parseRead(query), DEFAULT_READ),
    repeats: parts.take(parseRepeats(request, options), NO_REPEATS),
    lock: parts.take(parseLock(request), undefined),
  });
}

function isRead({ whenMet, otherwise }: Transaction): boolean {
  return [whenMet, otherwise].every((operations) =>
    operations.every(({ kind }) => kind === "get" || kind === "range"),
  );
}

function read(
  { gateway, answers }: KvDeps,
  request: RequestView,
  asked: ReadRequest,
  transaction: Transaction,
): Answering {
  const { guard } = gateway;
  const missing = guard && missingForTransaction(guard, transaction);
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, asked, (reader, used) => {
    const result = reader.evaluate(transaction);
    if (result.kind === "refused") return commandRefusedResponse(result);
    const headers = readHeaders(reader.revision, used);
    return transactionAnswer(result, shownKeys(transaction), headers, {
      request,
      answers,
      clocks: gateway.clocks,
    });
  });
}

function write(
  { gateway, answers }: KvDeps,
  request: RequestView,
  { read: { consistency, minRevision, forward, explain }, repeats, lock }: Call,
  transaction: Transaction,
  resolve: (response: Answer) => void,
): void {
  if (consistency !== DEFAULT_READ.consistency || minRevision !== DEFAULT_READ.minRevision) {
    const message = "consistency and minRevision are for transactions that only read.";
    resolve(refuse(request, badRequest(message)));
    return;
  }
  const command = encodeTransaction(transaction, { ...repeats, lock });
  // Only the keys are kept until the answer, not the whole body.
  const writer = { request, answers, key: "", shownKeys: shownKeys(transaction), explain };
  runWrite(gateway, command, forward, writer, resolve);
}

/** Runs the first slice at once, which is sufficient for most transactions. */
function runInSlices<Result>(
  work: SlicedWork,
  slices: Generator<undefined, Result>,
  done: (result: Result) => void,
): void {
  const step = (): boolean => {
    const slice = slices.next();
    if (slice.done === true) done(slice.value);
    return slice.done === true;
  };
  if (!step()) work.add(step);
}
