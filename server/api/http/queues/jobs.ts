/**
 * A queue is a stream with the group `workers`, so that Redis clients can share it. A job is an
 * entry with the field `value`, and with `type` unless the value is text.
 */
import {
  type ByteString,
  type DeadLetter,
  type Element,
  idFrom,
  packFields,
  QUEUE_CONSUMERS,
  QUEUE_GROUP,
  type Receipt,
  textOfId,
  utf8Of,
  type ValueType,
  valueToJsonFields,
} from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import { parseJson } from "../../../platform/json.ts";
import { jsonBytes, pairsIn } from "../collections/collection-json.ts";
import { type Answer, jsonAnswer } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";

/** All claims without receipts are one consumer: the time alone decides who gets their jobs. */
export const WORKERS = { group: QUEUE_GROUP, consumer: QUEUE_CONSUMERS.delivered } as const;

export interface Claim {
  readonly key: ByteString;
  readonly limit: number;
  readonly visibilityMs: number;
  readonly hasReceipts: boolean;
  readonly deadLetter: DeadLetter<ByteString> | undefined;
  readonly forward: boolean;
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
export function receiptsAnswer(items: readonly (Element | undefined)[]): Answer | undefined {
  const count = items.filter((item) => item?.value === "held").length;
  const lost = items.flatMap((item) =>
    item?.value === "lost" ? [receiptText(item.name, item.score)] : [],
  );
  if (count > 0) return jsonAnswer(JSON.stringify({ count, lost }));
  if (lost.length === 0) return undefined;
  return errorResponse(
    "CLAIM_LOST",
    "The job is gone, was given back, or belongs to another claim. Nothing changed.",
  );
}

export function jobsAnswer(jobs: readonly string[]): Answer {
  return jsonAnswer(`{"jobs":[${jobs.join()}]}`);
}

export function entryOf(value: ByteString, type: ValueType): ByteString {
  return packFields(type === "text" ? ["value", value] : ["value", value, "type", type]);
}

export function jobToJson({ name, value }: Element, deliveries: number, receipt?: string): string {
  const last = receipt === undefined ? "" : `,"receipt":"${receipt}"`;
  return `{"id":"${textOfId(name)}",${valueFieldsOf(value)},"deliveries":${deliveries}${last}}`;
}

/** An entry with other fields, from a Redis client, is shown as an object of them. */
function valueFieldsOf(entry: ByteString): string {
  const pairs = pairsIn(entry);
  const { value, type = "text" } = Object.fromEntries(pairs);
  if (
    value !== undefined &&
    (type === "text" || type === "json" || type === "binary") &&
    entryOf(value, type) === entry
  ) {
    return valueToJsonFields({ value, type: type === "json" && !isJson(value) ? "text" : type });
  }
  const fields = Object.fromEntries(pairs.map(([name, text]) => [textOf(name), jsonBytes(text)]));
  return `"value":${JSON.stringify(fields)},"type":"json"`;
}

/** A Redis client can call anything JSON, and the value becomes a part of the answer. */
function isJson(value: ByteString): boolean {
  return parseJson(utf8Of(value) ?? "") !== undefined;
}
