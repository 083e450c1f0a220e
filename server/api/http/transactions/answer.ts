/**
 * The answer to a transaction: the results of its operations, in their order. The results have no
 * keys, so these come from the request.
 */
import { unreachable } from "../../../../raft/index.ts";
import {
  type AnsweredRecord,
  type ByteString,
  type Clocks,
  type OperationResult,
  recordToJson,
  recordToJsonPieces,
  shownKey,
  type Transaction,
  type TransactionDone,
} from "../../../kv/index.ts";
import { jobResultJson } from "../queues/jobs.ts";
import type { RequestView } from "../request/request-view.ts";
import { jsonAnswer, jsonLine, type PlainResponse } from "../response/answer.ts";
import { tooLargeForBatch } from "../response/error-response.ts";
import { joined } from "../response/json-parts.ts";
import { isLarge, LARGE_BYTES, LargeAnswer, type LargeAnswers } from "../response/large-answers.ts";

/** The keys of the operations that return a record, in both branches. */
export interface ShownKeys {
  readonly whenMet: readonly ByteString[];
  readonly otherwise: readonly ByteString[];
}

export function shownKeys({ whenMet, otherwise }: Transaction): ShownKeys {
  return { whenMet: whenMet.map(shownKey), otherwise: otherwise.map(shownKey) };
}

export interface Asker {
  readonly request: RequestView;
  readonly answers: LargeAnswers;
  /** For current records, to compute their remaining time. */
  readonly clocks?: Clocks | undefined;
  /** The transaction has changed nothing, so it can be sent again. */
  readonly isRead?: true;
}

/** An executed transaction is always answered, if necessary without its results. */
export function transactionAnswer(
  done: TransactionDone,
  keys: ShownKeys,
  headers: Record<string, string>,
  { request, answers, clocks, isRead }: Asker,
): PlainResponse {
  const before = `{"succeeded":${done.succeeded},"revision":${done.revision}${failedJson(done)}`;
  if (done.results === "omitted") return jsonAnswer(`${before},"omitted":"results"}`, headers);
  const shown = done.succeeded ? keys.whenMet : keys.otherwise;
  const bytes = shown.reduce((sum, { length }) => sum + length, bytesOf(done.results));
  if (!isLarge(request, bytes)) {
    const pieces = [...resultsInPieces(`${before},"results":[`, done.results, shown, clocks)];
    return jsonAnswer(pieces.join(""), headers);
  }
  if (isRead === true && request.batch !== undefined) return tooLargeForBatch();
  const answer = answers.begin(request, "value", bytes);
  if (!(answer instanceof LargeAnswer)) {
    return jsonAnswer(`${before},"omitted":"results"}`, headers);
  }
  const pieces = resultsInPieces(`${before},"results":[`, done.results, shown, clocks);
  return answer.send(headers, jsonLine(joined(pieces)));
}

/** Returns an additional field with a comma in front, or nothing. */
function failedJson({ failed }: TransactionDone): string {
  if (failed === undefined) return "";
  const named = failed.map(({ at, keys, createRevision }) =>
    "key" in keys ? `{"index":${at},"createRevision":${createRevision}}` : `{"index":${at}}`,
  );
  return `,"failed":[${named}]`;
}

/** Returns the size of the values and keys in the results. */
function bytesOf(results: readonly OperationResult[]): number {
  let bytes = 0;
  for (const result of results) {
    if (result.kind === "record" && typeof result.record === "object") {
      bytes += result.record.value.length;
    } else if (result.kind === "range") {
      for (const { key, record } of result.items) bytes += key.length + record.value.length;
    }
  }
  return bytes;
}

/** Collects text until it is worth sending. Large values are separate pieces. */
function* resultsInPieces(
  before: string,
  results: readonly OperationResult[],
  keys: readonly ByteString[],
  clocks: Clocks | undefined,
): IterableIterator<string | Buffer> {
  let text = before;
  for (const [at, result] of results.entries()) {
    if (at > 0) text += ",";
    if (result.kind !== "record" && result.kind !== "range") {
      text += resultToJson(result);
      continue;
    }
    const records = recordsOf(result, keys[at] ?? "");
    if (result.kind === "range") text += '{"items":[';
    for (const [index, { key, record }] of records.entries()) {
      if (index > 0) text += ",";
      const isOwnPiece = typeof record === "object" && record.value.length > LARGE_BYTES;
      if (!isOwnPiece) text += shownRecord(key, record, clocks);
      if (text.length < LARGE_BYTES && !isOwnPiece) continue;
      yield text;
      text = "";
      if (isOwnPiece) yield* recordToJsonPieces(key, record, clocks);
    }
    if (result.kind === "range") text += result.isMore ? '],"more":true}' : "]}";
  }
  yield `${text}]}`;
}

interface Shown {
  readonly key: ByteString;
  readonly record: AnsweredRecord;
}

function recordsOf(
  result: Extract<OperationResult, { kind: "record" | "range" }>,
  key: ByteString,
): readonly Shown[] {
  return result.kind === "range" ? result.items : [{ key, record: result.record }];
}

function shownRecord(key: ByteString, record: AnsweredRecord, clocks: Clocks | undefined): string {
  if (record === undefined) return "null";
  return record === "omitted" ? '{"omitted":"record"}' : recordToJson(key, record, clocks);
}

function resultToJson(result: Exclude<OperationResult, { kind: "record" | "range" }>): string {
  switch (result.kind) {
    case "put": {
      const { revision, createRevision, version } = result;
      return `{"revision":${revision},"createRevision":${createRevision},"version":${version}}`;
    }
    case "deleted":
      return `{"deleted":${result.deleted}}`;
    case "elements":
      return jobResultJson(result) ?? "null";
    case "condition-failed":
    case "refused":
    case "number":
    case "rate":
    case "changed":
    case "described":
      // The operations have no conditions of their own, a transaction that cannot be executed is
      // refused as a whole, and none of them returns a number or describes a collection.
      return "null";
    default:
      return unreachable(result);
  }
}
