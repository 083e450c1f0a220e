/**
 * An answer as a plain object, which becomes a Response in a Hono handler and bytes in the
 * accelerator. `c.json` is not used: it would omit the line end, and send the names of headers in
 * lower case.
 *
 * `revision` is that of the store for this answer (REVISION_HEADER).
 */
import { REVISION_HEADER } from "../../../../clients/contract.ts";
import type { KvRecord, ValueType } from "../../../kv/index.ts";
import type { Awaitable } from "../routing/awaitable.ts";

export interface PlainResponse {
  readonly status: number;
  /** A new object for each answer: more headers are added before it is sent. */
  readonly headers: Record<string, string>;
  /** A stream is read when its client has received the previous piece. */
  readonly body: string | Uint8Array | ReadableStream<Uint8Array> | null;
}

export type Answering = Awaitable<PlainResponse>;

/** Tells the answer to a failure from the result of a step. */
export function isAnswer(result: object): result is PlainResponse {
  return "status" in result;
}

export async function respond(answering: Answering): Promise<Response> {
  return toResponse(await answering);
}

export function respondJson(value: object, headers = plainHeaders(), status = 200): Response {
  return toResponse(jsonAnswer(JSON.stringify(value), headers, status));
}

export function toResponse({ status, headers, body }: PlainResponse): Response {
  return new Response(body, { status, headers });
}

/**
 * How a read was confirmed: by a quorum, by a lease, because the past does not change, or not at
 * all. A value from the disk of a survivor may never have been committed.
 */
export type Used = "read-index" | "lease" | "past" | "stale" | "survivor";

/** A JSON answer with a line end, for people who read it in a terminal. */
export function jsonAnswer(
  json: string,
  headers: Record<string, string> = plainHeaders(),
  status = 200,
): PlainResponse {
  return { status, headers, body: `${json}\n` };
}

/** Ends JSON that comes in pieces with a line break. */
export function* jsonLine(pieces: Iterable<Buffer>): IterableIterator<Buffer> {
  yield* pieces;
  yield Buffer.from("\n");
}

/** The headers of an answer without a revision, such as the status of this node or a session. */
export function plainHeaders(): Record<string, string> {
  return { "Content-Type": "application/json", "Cache-Control": "no-store", Vary: "Accept" };
}

export function writeHeaders(revision: number): Record<string, string> {
  return {
    "Content-Type": "application/json",
    "Cache-Control": "no-store",
    Vary: "Accept",
    [REVISION_HEADER]: String(revision),
  };
}

export function readHeaders(revision: number, used: Used): Record<string, string> {
  return {
    "Content-Type": "application/json",
    "Cache-Control": "no-store",
    Vary: "Accept",
    "X-Raft-Kv-Consistency": used,
    [REVISION_HEADER]: String(revision),
  };
}

/**
 * The headers of a list. Its tag is weak, because the same items can also be shown at a later
 * revision.
 */
export function listHeaders(revision: number, used: Used): Record<string, string> {
  return {
    "Content-Type": "application/json",
    "Cache-Control": "no-store",
    Vary: "Accept",
    ETag: `W/"${revision}"`,
    "X-Raft-Kv-Consistency": used,
    [REVISION_HEADER]: String(revision),
  };
}

export function recordHeaders(tag: string, revision: number, used: Used): Record<string, string> {
  return {
    "Content-Type": "application/json",
    "Cache-Control": "no-store",
    Vary: "Accept",
    ETag: tag,
    "X-Raft-Kv-Consistency": used,
    [REVISION_HEADER]: String(revision),
  };
}

const RAW_TYPES: Readonly<Record<ValueType, string>> = {
  json: "application/json",
  text: "text/plain; charset=utf-8",
  binary: "application/octet-stream",
};

/**
 * The headers of a raw value. Browsers must not guess its type: a stored page must not run as a
 * script of this origin.
 */
export function rawHeaders(
  record: KvRecord,
  tag: string,
  asOctets: boolean,
  revision: number,
  used: Used,
): Record<string, string> {
  return {
    "Content-Type": asOctets ? RAW_TYPES.binary : RAW_TYPES[record.type],
    "Content-Length": String(record.value.length),
    "Cache-Control": "no-store",
    Vary: "Accept",
    "X-Content-Type-Options": "nosniff",
    ETag: tag,
    "X-Raft-Kv-Consistency": used,
    [REVISION_HEADER]: String(revision),
  };
}

/** `headers` are those of the omitted answer. */
export function notModifiedAnswer(headers: Record<string, string>): PlainResponse {
  const { "Content-Type": _type, ...rest } = headers;
  return { status: 304, headers: rest, body: null };
}
