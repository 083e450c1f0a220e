/**
 * Executes a write: passes the encoded command to the gateway, and converts its result to an
 * answer.
 */
import { ANSWER_KEPT_HEADER, ERRORS } from "../../../../clients/contract.ts";
import { unreachable } from "../../../../raft/index.ts";
import {
  type AnsweredRecord,
  type ByteString,
  type Clocks,
  type KvRecord,
  type KvResult,
  keyToJsonFields,
  recordToJson,
  recordToJsonPieces,
} from "../../../kv/index.ts";
import type { Milestones, WriteOutcome } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { type Changes, changeAnswer, dryRunAnswer } from "../collections/change-answer.ts";
import type { SentValue } from "../request/body.ts";
import type { RequestView } from "../request/request-view.ts";
import {
  type Answering,
  jsonAnswer,
  type PlainResponse,
  plainHeaders,
  writeHeaders,
} from "../response/answer.ts";
import {
  commandRefusedResponse,
  errorHeaders,
  errorJson,
  internalErrorResponse,
  unexecutedResponse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { isLarge, LargeAnswer, type LargeAnswers } from "../response/large-answers.ts";
import { withTiming, writeTiming } from "../response/server-timing.ts";
import type { RouteCall } from "../routing/route.ts";
import { requestFingerprintOf, submitRepeatable } from "../sessions/retries.ts";
import { type ShownKeys, transactionAnswer } from "../transactions/answer.ts";

/** The client of the write. */
interface Writer {
  readonly request: RequestView;
  readonly answers: LargeAnswers;
  /** Empty for a command without a single key. */
  readonly key: ByteString;
  /** For a transaction. */
  readonly shownKeys?: ShownKeys | undefined;
  readonly changes?: Changes | undefined;
  /** Set if the records of a transaction are to show their remaining time. */
  readonly clocks?: Clocks | undefined;
}

const NO_KEYS: ShownKeys = { whenMet: [], otherwise: [] };

/** A call that a follower may pass on to the leader. */
export type ForwardedCall = RouteCall<{
  readonly query: { readonly forward: boolean; readonly explain?: boolean };
}>;

/** The fingerprint of a request covers its body, so a write has the body as bytes, or none. */
export type WriteCall = ForwardedCall & {
  readonly header: { readonly Session?: unknown; readonly "Idempotency-Key"?: unknown };
  readonly body: Buffer | SentValue | undefined;
};

export type Completion = (
  result: KvResult,
  answer: (completed: KvResult) => PlainResponse,
) => Answering;

interface WriteOptions extends Omit<Writer, "request" | "answers"> {
  /** See `RepeatableWrite`. */
  readonly earlierCommand?: () => Uint8Array;
  /** Completes a result of feature level 13 before it is answered (../level-13.ts). */
  readonly complete?: Completion | undefined;
}

export function submit(
  gateway: Gateway,
  command: Uint8Array,
  forward: boolean,
): Promise<WriteOutcome> {
  return new Promise((resolve) => gateway.submit({ command, forward }, resolve));
}

/** Creates the answer in the gateway's callback, so that a write needs only one promise. */
export function runWrite(
  { gateway, deps, request, query, header, body }: WriteCall,
  command: Uint8Array,
  { key, shownKeys, changes, clocks, earlierCommand, complete }: WriteOptions = { key: "" },
): Promise<PlainResponse> {
  const writer = { request, answers: deps.answers, key, shownKeys, changes, clocks };
  const milestones: Milestones | undefined = query.explain === true ? { takenMs: 0 } : undefined;
  const { forward } = query;
  const isRepeatable = header.Session !== undefined || header["Idempotency-Key"] !== undefined;
  const requestFingerprint = isRepeatable ? requestFingerprintOf(request, bytesOf(body)) : 0;
  return new Promise((resolve) => {
    const answerTo = (outcome: WriteOutcome): Answering => {
      if (outcome.kind !== "applied") {
        const tried = changes === "collection" ? dryRunAnswer(outcome, command) : undefined;
        return tried ?? writeFailedResponse(outcome);
      }
      if (complete === undefined) return resultAnswer(outcome.result, writer);
      return complete(outcome.result, (result) => resultAnswer(result, writer));
    };
    const done = (outcome: WriteOutcome): void => {
      const answer = answerTo(outcome);
      resolve(milestones === undefined ? answer : withTiming(answer, writeTiming(milestones)));
    };
    if (isRepeatable) {
      const write = { command, requestFingerprint, earlierCommand, forward, milestones };
      submitRepeatable(gateway, write, done);
    } else {
      gateway.submit({ command, forward, milestones }, done);
    }
  });
}

function bytesOf(body: WriteCall["body"]): Buffer | undefined {
  return Buffer.isBuffer(body) ? body : body?.value;
}

export function resultAnswer(result: KvResult, writer: Writer): PlainResponse {
  return changeAnswer(result, writer.changes) ?? valueAnswer(result, writer);
}

function valueAnswer(result: KvResult, writer: Writer): PlainResponse {
  switch (result.kind) {
    case "put": {
      const { revision, createRevision, version } = result;
      const numbers = `"createRevision":${createRevision},"version":${version}`;
      const before = `{${keyToJsonFields(writer.key)},"revision":${revision},${numbers}`;
      return previousAnswer(before, result, writer);
    }
    case "deleted": {
      const { deleted, revision, isMore } = result;
      const more = isMore === undefined ? "" : `,"more":${isMore}`;
      return previousAnswer(`{"deleted":${deleted},"revision":${revision}${more}`, result, writer);
    }
    case "condition-failed": {
      const message = "The condition does not hold; nothing changed.";
      return recordAnswer(writer, {
        status: ERRORS.CONDITION_FAILED.status,
        headers: errorHeaders("CONDITION_FAILED", { revision: result.revision }),
        before: errorJson("CONDITION_FAILED", message, {}).slice(0, -1),
        name: "current",
        record: result.current,
        after: `,"revision":${result.revision}}`,
      });
    }
    case "session-opened": {
      const session = JSON.stringify({ id: result.id, ttlMs: result.ttlMs });
      return jsonAnswer(session, plainHeaders(), 201);
    }
    case "session-closed":
      return jsonAnswer('{"closed":true}');
    case "session-expired":
    case "session-conflict":
    case "sessions-full":
    case "request-conflict":
    case "request-settled":
    case "requests-full":
      return unexecutedResponse(result.kind);
    case "keyed": {
      const response = resultAnswer(result.answer, writer);
      response.headers[ANSWER_KEPT_HEADER] = String(result.leftMs);
      return response;
    }
    case "refused":
      return commandRefusedResponse(result);
    case "rate": {
      const { allowed, remaining, resetMs } = result;
      return jsonAnswer(`{"allowed":${allowed},"remaining":${remaining},"resetMs":${resetMs}}`);
    }
    case "transaction":
      return transactionAnswer(
        result,
        writer.shownKeys ?? NO_KEYS,
        writeHeaders(result.revision),
        writer,
      );
    // Over HTTP, only results of transactions are like these, or contain them.
    case "record":
    case "range":
    case "number":
    case "elements":
    case "changed":
    case "described":
    case "lease":
    case "lock":
    case "nested":
    case "run":
    case "deferred":
    case "malformed":
      return internalErrorResponse();
    default:
      return unreachable(result);
  }
}

function previousAnswer(
  before: string,
  result: Extract<KvResult, { kind: "put" | "deleted" }>,
  writer: Writer,
): PlainResponse {
  const headers = writeHeaders(result.revision);
  if (!("previous" in result)) return jsonAnswer(`${before}}`, headers);
  return recordAnswer(writer, {
    status: 200,
    headers,
    before,
    name: "previous",
    record: result.previous,
    after: "}",
  });
}

/** An object with a record as one of its members. */
interface ShownRecord {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly before: string;
  readonly name: "previous" | "current";
  readonly record: AnsweredRecord;
  readonly after: string;
}

/**
 * A record may be missing from an answer, which then says so: a repetition came too late for it, or
 * too many large values are being sent.
 */
function recordAnswer({ request, answers, key }: Writer, shown: ShownRecord): PlainResponse {
  const { status, headers, before, name, record, after } = shown;
  const needsRoom = typeof record === "object" && isLarge(request, record.value.length);
  const large = needsRoom ? answers.begin(request, "value", record.value.length) : undefined;
  if (needsRoom && large instanceof LargeAnswer) {
    const pieces = recordToJsonPieces(key, record);
    return large.send(headers, between(`${before},"${name}":`, pieces, `${after}\n`), status);
  }
  const json = needsRoom || record === "omitted" ? OMITTED[name] : recordJson(name, record, key);
  return jsonAnswer(`${before},${json}${after}`, headers, status);
}

/** Clients of the first release need the field `current` in a refusal. */
const OMITTED = {
  previous: '"omitted":"previous"',
  current: '"omitted":"current","current":null',
} as const;

function recordJson(name: string, record: KvRecord | undefined, key: ByteString): string {
  return `"${name}":${record === undefined ? "null" : recordToJson(key, record)}`;
}

function* between(
  before: string,
  pieces: Iterable<Buffer>,
  after: string,
): IterableIterator<Buffer> {
  yield Buffer.from(before);
  yield* pieces;
  yield Buffer.from(after);
}
