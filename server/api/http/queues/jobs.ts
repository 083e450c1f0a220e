/**
 * A queue is a stream with the group `workers`, so that Redis clients can share it. A job is an
 * entry with the field `value`, and with `type` unless the value is text.
 */
import {
  type ByteString,
  type Element,
  packFields,
  textOfId,
  utf8Of,
  type ValueType,
  valueToJsonFields,
} from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import { parseJson } from "../../../platform/json.ts";
import { jsonBytes, pairsIn } from "../collections/collection-json.ts";

/** All clients of HTTP are one consumer: it is the time alone that decides who gets a job. */
export const WORKERS = { group: "workers", consumer: "http" } as const;

export function entryOf(value: ByteString, type: ValueType): ByteString {
  return packFields(type === "text" ? ["value", value] : ["value", value, "type", type]);
}

export function jobToJson({ name, value }: Element, deliveries: number): string {
  return `{"id":"${textOfId(name)}",${valueFieldsOf(value)},"deliveries":${deliveries}}`;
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
