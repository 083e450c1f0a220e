/**
 * JSON that is encoded while it is sent. Escapes can make stored bytes six times as long, so long
 * ones are never encoded at once. The parts together are what JSON.stringify would return.
 */
import type { JsonBytes } from "../../../../clients/contract.ts";
import { type ByteString, encodedPieces, isTextual, utf8Of } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import type { RouteCall } from "../routing/route.ts";
import { jsonAnswer, type PlainResponse } from "./answer.ts";
import { refuse } from "./error-response.ts";
import { LARGE_BYTES } from "./large-answers.ts";
import { RequestRefusal } from "./refusal.ts";

/** A buffer may end within a character. */
export type Part = string | Buffer;

export function jsonBytes(bytes: ByteString): JsonBytes {
  return utf8Of(bytes) ?? { base64: Buffer.from(bytes, "latin1").toString("base64") };
}

/** Stands for `jsonBytes` of these bytes. */
export class Unencoded {
  readonly bytes: ByteString;

  constructor(bytes: ByteString) {
    this.bytes = bytes;
  }
}

/** Besides plain JSON, `value` may contain `Unencoded`, a Map for an object, and any iterable. */
export function* jsonParts(value: unknown): IterableIterator<Part> {
  if (isPlain(value)) yield JSON.stringify(value);
  else if (typeof value === "string") yield* bytesParts(bytesOf(value));
  else if (value instanceof Unencoded) yield* bytesParts(value.bytes);
  else if (value instanceof Map || !isIterable(value)) {
    yield "{";
    yield* memberParts(value instanceof Map ? value : Object.entries(Object(value)), "");
    yield "}";
  } else {
    let separator = "";
    yield "[";
    for (const item of value) {
      yield separator;
      yield* jsonParts(item);
      separator = ",";
    }
    yield "]";
  }
}

/** The members of an object without its braces. `before` precedes the first, if there is one. */
export function* memberParts(
  members: Iterable<readonly [name: string, value: unknown]>,
  before: string,
): IterableIterator<Part> {
  let separator = before;
  for (const [name, value] of members) {
    if (value === undefined) continue;
    yield separator;
    yield* jsonParts(name);
    yield ":";
    yield* jsonParts(value);
    separator = ",";
  }
}

/** Whether JSON.stringify can encode the value, which has no long string. */
function isPlain(value: unknown): boolean {
  if (typeof value === "string") return value.length <= LARGE_BYTES;
  if (typeof value !== "object" || value === null) return true;
  if (Array.isArray(value)) return value.every(isPlain);
  return !(value instanceof Unencoded || isIterable(value)) && Object.values(value).every(isPlain);
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value);
}

function* bytesParts(bytes: ByteString): IterableIterator<Part> {
  if (bytes.length <= LARGE_BYTES) {
    yield JSON.stringify(jsonBytes(bytes));
    return;
  }
  const isText = isTextual(bytes);
  yield isText ? '"' : '{"base64":"';
  yield* encodedPieces(bytes, isText ? "text" : "binary");
  yield isText ? '"' : '"}';
}

/** Joins parts to pieces that are worth sending. Only the last one is shorter than LARGE_BYTES. */
export function* joined(parts: Iterable<Part>): IterableIterator<Buffer> {
  const buffers: Buffer[] = [];
  let text = "";
  let length = 0;
  const take = (): Buffer => {
    const last = Buffer.from(text);
    text = "";
    length = 0;
    return buffers.length === 0 ? last : Buffer.concat([...buffers.splice(0), last]);
  };
  for (const part of parts) {
    length += part.length;
    if (typeof part === "string") text += part;
    else {
      buffers.push(Buffer.from(text), part);
      text = "";
    }
    if (length >= LARGE_BYTES) yield take();
  }
  if (length > 0) yield take();
}

/**
 * Answers a read with JSON. A long answer asks the account of memory for `heldBytes`, which its
 * parts keep in memory until the client has read them.
 */
export function answerInParts(
  { deps, request }: Pick<RouteCall, "deps" | "request">,
  parts: Iterable<Part>,
  heldBytes: number,
  headers: Record<string, string>,
): PlainResponse {
  const pieces = joined(parts);
  const first: Buffer = pieces.next().value;
  if (first.length < LARGE_BYTES) return jsonAnswer(first.toString(), headers);
  const answer = deps.answers.begin(request, "value", first.length + heldBytes);
  if (answer instanceof RequestRefusal) return refuse(request, answer);
  return answer.send(headers, lineOf(first, pieces));
}

function* lineOf(first: Buffer, rest: Iterable<Buffer>): IterableIterator<Buffer> {
  yield first;
  yield* rest;
  yield Buffer.from("\n");
}
