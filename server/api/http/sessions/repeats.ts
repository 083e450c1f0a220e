/**
 * What makes a repeated write safe: a session for clients that number their writes, and an
 * Idempotency-Key for all others.
 */
import type { ByteString, RequestKey, SessionStamp } from "../../../kv/index.ts";
import { parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";

/** The settings of a node for the keys of its clients. */
export interface RepeatOptions {
  /** How long answers are remembered by key. */
  readonly answersKeptMs: () => number;
  /** Returns the source of a request as a number (client-source.ts). */
  readonly sourceOf: (request: RequestView) => number;
}

export function requestKeyOf(
  name: ByteString,
  request: RequestView,
  { answersKeptMs, sourceOf }: RepeatOptions,
): RequestKey {
  return { name, source: sourceOf(request), keepMs: answersKeptMs() };
}

export const SESSION_ID = /^[\w.-]{1,128}$/;
/** Visible ASCII characters, except those that a quoted string would escape. */
export const REQUEST_NAME = /^[!#-[\]-~]{1,255}$/;

/** RFC drafts define a quoted string; most clients send it without quotes. */
export function parseIdempotencyKey(header: string): ByteString | RequestRefusal {
  return parseRequestName(/^"(.*)"$/u.exec(header)?.[1] ?? header);
}

export function parseRequestName(text: string): ByteString | RequestRefusal {
  if (REQUEST_NAME.test(text)) return text;
  return badRequest(
    "An Idempotency-Key must have 1 to 255 visible ASCII characters, without quotes and backslashes.",
  );
}

/** `Session: id;sequence;lowest-unanswered`. */
export function parseSession(header: string): SessionStamp | RequestRefusal {
  const parts = header.split(";");
  const [id, sequenceText, lowestText] = parts.map((part) => part.trim());
  const sequence = parseDigits(sequenceText ?? "");
  const lowestUnanswered = parseDigits(lowestText ?? "");
  if (
    parts.length !== 3 ||
    id === undefined ||
    !SESSION_ID.test(id) ||
    sequence === undefined ||
    lowestUnanswered === undefined ||
    lowestUnanswered < 1 ||
    sequence < lowestUnanswered
  ) {
    return badRequest(
      "Session must be id;sequence;lowest-unanswered, with 1 <= lowest-unanswered <= sequence.",
    );
  }
  return { id, sequence, lowestUnanswered };
}
