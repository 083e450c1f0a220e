/**
 * A queue is a stream with the group `workers`, so that Redis clients can share it. A job is an
 * entry with the field `value`, and with `type` unless the value is text.
 */
import { JOB_ERROR_BYTES_MAX } from "../../../../clients/contract/queue-contract.ts";
import {
  type ByteString,
  type DeadLetter,
  type Element,
  type Failure,
  idFrom,
  JsonCheck,
  nameOf,
  type OperationResult,
  packFields,
  QUEUE_CONSUMERS,
  QUEUE_GROUP,
  type QueueView,
  type Receipt,
  type SessionStamp,
  type StreamChange,
  splitFailure,
  splitLane,
  textOfId,
  unpackFields,
  type ValueType,
  valueToJsonFields,
  valueToJsonPieces,
} from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { pairsIn } from "../collections/collection-json.ts";
import { jsonAnswer, type PlainResponse, plainHeaders } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { joined, jsonParts, type Part, Unencoded } from "../response/json-parts.ts";
import { LARGE_BYTES, type LargeAnswer } from "../response/large-answers.ts";

/** All jobs without a deadline have one consumer: the time alone decides who gets them. */
export const WORKERS = { group: QUEUE_GROUP, consumer: QUEUE_CONSUMERS.delivered } as const;

export interface Claim {
  readonly key: ByteString;
  readonly limit: number;
  readonly visibilityMs: number;
  readonly hasReceipts: boolean;
  readonly deadLetter: DeadLetter<ByteString> | undefined;
  readonly forward: boolean;
  /** Whether the request names several queues, so that each job must name its own. */
  readonly showsQueue: boolean;
  /** Set if the client may repeat the claim. */
  readonly session: ClaimSession | undefined;
}

export interface ClaimSession {
  readonly stamp: SessionStamp;
  /** All queues of the request. */
  readonly keys: readonly ByteString[];
}

export const RECEIPT = /^(\d{1,20}-\d{1,20})\.([1-9]\d{0,14})$/;

export function receiptText(id: ByteString, revision: number): string {
  return `${textOfId(id)}.${revision}`;
}

export function receiptFrom(text: string): Receipt | undefined {
  const [, job, revision] = RECEIPT.exec(text) ?? [];
  const id = idFrom(job);
  return id === undefined ? undefined : { id, revision: Number(revision) };
}

/** Returns undefined for the result of a call without receipts. */
export function receiptsAnswer(items: readonly (Element | undefined)[]): PlainResponse | undefined {
  const count = items.filter((item) => item?.value === "held").length;
  const lost = items.flatMap((item) =>
    item?.value === "lost" ? [receiptText(item.name, item.score)] : [],
  );
  if (count > 0) return jsonAnswer(JSON.stringify({ count, lost }));
  return lost.length === 0 ? undefined : claimLostResponse();
}

export function claimLostResponse(): PlainResponse {
  return errorResponse(
    "CLAIM_LOST",
    "The job is gone, was given back, or belongs to another claim. Nothing changed.",
  );
}

/** For the results of a transaction. Returns undefined if the operation was not one on a job. */
export function jobResultJson(result: OperationResult): string | undefined {
  const job = result.kind === "elements" ? result.items[0] : undefined;
  if (job?.value === "added") return `{"id":"${textOfId(job.name)}"}`;
  return job?.value === "held" ? '{"acknowledged":true}' : undefined;
}

export interface Job {
  readonly entry: Element;
  readonly deliveries: number;
  readonly receipt?: string | undefined;
  /** The key of the queue, if the answer shows it. */
  readonly queue?: ByteString | undefined;
  /** Further members of the job's JSON. */
  readonly more?: object | undefined;
}

/** `revision` is that of the claim. `rates` is the queue, if reruns can count towards its rates. */
export function jobOf(entry: Element, claim: Claim, revision: number, rates?: QueueView): Job {
  const receipt = claim.hasReceipts ? receiptText(entry.name, revision) : undefined;
  const queue = claim.showsQueue ? claim.key : undefined;
  const isRated = claim.hasReceipts && rates?.hasRate(splitLane(entry.value).lane);
  const more = isRated ? { hasRate: true } : undefined;
  return { entry, deliveries: entry.score, receipt, queue, more };
}

/** With reserved `room`, the answer is sent in pieces. */
export function jobsAnswer(
  jobs: readonly Job[],
  room?: LargeAnswer,
  headers = plainHeaders(),
): PlainResponse {
  if (room !== undefined) return room.send(headers, joined(answerParts(jobs)));
  const texts = jobs
    .map(partsOf)
    .map(
      ([before, value, after]) =>
        before + valueToJsonFields(value instanceof Map ? beginningOf(value) : value) + after,
    );
  return jsonAnswer(`{"jobs":[${texts.join("")}]}`, headers);
}

function* answerParts(jobs: readonly Job[]): IterableIterator<Part> {
  yield '{"jobs":[';
  for (const [at, job] of jobs.entries()) {
    const [before, shown, after] = partsOf(job, at);
    if (shown instanceof Map) {
      yield `${before}"value":`;
      yield* jsonParts(shown);
      yield `,"type":"json"${after}`;
    } else if (shown.value.length > LARGE_BYTES) yield* valueToJsonPieces(before, shown, after);
    else yield before + valueToJsonFields(shown) + after;
  }
  yield "]}\n";
}

export function entryOf(value: ByteString, type: ValueType): ByteString {
  return packFields(type === "text" ? ["value", value] : ["value", value, "type", type]);
}

/** Returns the value of a job, between the JSON before and after the value. */
function partsOf({ entry, deliveries, receipt, queue, more }: Job, at: number) {
  const first = queue === undefined ? "" : `"queue":${JSON.stringify(textOf(nameOf(queue)))},`;
  const before = `${at > 0 ? "," : ""}{${first}"id":"${textOfId(entry.name)}",`;
  const last = receipt === undefined ? "" : `,"receipt":"${receipt}"`;
  const { job, members } = splitJob(entry.value);
  const further = more === undefined ? "" : `,${JSON.stringify(more).slice(1, -1)}`;
  const after = `,"deliveries":${deliveries}${further}${members}${last}}`;
  return [before, valueIn(job), after] as const;
}

/** Returns the job's own fields, and its group and its failure as further members of its JSON. */
export function splitJob(entry: ByteString): { job: ByteString; members: string } {
  const { job: named, failure } = splitFailure(entry);
  const { lane, job } = splitLane(named);
  const group = lane === "" ? "" : `,"group":${JSON.stringify(textOf(lane))}`;
  return { job, members: group + failureJson(failure) };
}

function failureJson(failure: Failure | undefined): string {
  if (failure === undefined) return "";
  // A Redis client can write a longer error.
  const error = textOf(cutText(failure.error, JOB_ERROR_BYTES_MAX));
  const queue = failure.queue === undefined ? undefined : textOf(failure.queue);
  return `,"failure":${JSON.stringify({ ...failure, error, queue })}`;
}

/** Cuts UTF-8 before the character that would exceed `bytesMax`. */
export function cutText(text: ByteString, bytesMax: number): ByteString {
  if (text.length <= bytesMax) return text;
  return text.slice(0, bytesMax + 1).replace(/[\xC0-\xFF][\x80-\xBF]{0,3}$|.$/su, "");
}

interface JobValue {
  readonly value: ByteString;
  readonly type: ValueType;
  /** Set if `value` may be only the beginning. */
  readonly wholeLength?: number;
}

/** The fields of an entry, in the order in which JSON.stringify shows those of an object. */
type Fields = Map<string, Unencoded | Unencoded[]>;

/**
 * An entry with other fields, from a Redis client, is shown as an object of them, with a list for a
 * repeated name. JSON above `jsonBytesMax` counts as text, and is not checked.
 */
export function valueIn(entry: ByteString, jsonBytesMax = Infinity): JobValue | Fields {
  const texts = unpackFields(entry);
  const [first, value = "", second, type] = texts;
  if (first === "value" && texts.length === 2) return { value, type: "text" };
  if (first === "value" && second === "type" && texts.length === 4) {
    if (type === "binary") return { value, type };
    if (type === "json") {
      return { value, type: value.length <= jsonBytesMax && isJson(value) ? type : "text" };
    }
  }
  const fields = [...pairsIn(entry, String)].map(([bytes, text]) => {
    const name = textOf(bytes);
    const isIndex = INDEX.test(name) && Number(name) < INDEX_END;
    return { name, text, place: isIndex ? Number(name) : INDEX_END };
  });
  fields.sort((one, other) => one.place - other.place);
  const byName: Fields = new TextMap();
  for (const { name, text } of fields) {
    const earlier = byName.get(name);
    const next = new Unencoded(text);
    if (Array.isArray(earlier)) earlier.push(next);
    else byName.set(name, earlier === undefined ? next : [earlier, next]);
  }
  return byName;
}

/** An object has the names that are indexes of arrays first, in ascending order. */
const INDEX = /^(?:0|[1-9]\d{0,9})$/u;
const INDEX_END = 2 ** 32 - 1;

/** Returns more than `bytesMin` of the JSON of the fields, or all of it. */
export function beginningOf(fields: Fields, bytesMin = Infinity): JobValue {
  let value = "";
  let wholeLength = 0;
  for (const piece of joined(jsonParts(fields))) {
    if (wholeLength <= bytesMin) value += piece.toString("latin1");
    wholeLength += piece.length;
    progressed(stepsFor(piece.length));
  }
  return { value, type: "json", wholeLength };
}

const ANY_JSON = { jsonDepthMax: Infinity, jsonValuesMax: Infinity } as const;

/**
 * A Redis client can call anything JSON, and the value becomes a part of the answer. JSON.parse
 * could need twenty times its size.
 */
function isJson(value: ByteString): boolean {
  return new JsonCheck(Buffer.from(value, "latin1"), ANY_JSON).advance(value.length) === "valid";
}

/** Restarts the visibility timeout of jobs. With `onlyIds`, a claim counts as no delivery. */
export function renewalOf(ids: readonly ByteString[]): StreamChange<ByteString> {
  const plain = { idleMs: 0, deliveries: undefined, isForced: false, last: undefined };
  return { does: "claim", ...WORKERS, ids, minIdleMs: 0, onlyIds: true, ...plain };
}
