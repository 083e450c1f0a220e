/**
 * What makes a repeated write safe: a session for clients that number their writes, and an
 * Idempotency-Key for all others.
 */
import type { ByteString, RequestKey, SessionStamp } from "../../../kv/index.ts";
import { parseSession } from "../keys/conditions.ts";
import type { RequestView } from "../request/request-view.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

/** The settings of a node for the keys of its clients. */
export interface RepeatOptions {
  /** How long answers are remembered by key. */
  readonly answersKeptMs: () => number;
  /** Returns the source of a request as a number (client-source.ts). */
  readonly sourceOf: (request: RequestView) => number;
}

/** The fields for a command. */
export interface Repeats {
  readonly session: SessionStamp | undefined;
  readonly requestKey: RequestKey | undefined;
}

export const NO_REPEATS: Repeats = { session: undefined, requestKey: undefined };

export function parseRepeats(
  request: RequestView,
  options: RepeatOptions,
): Repeats | RequestRefusal {
  const session = parseSession(request);
  if (session instanceof RequestRefusal) return session;
  const header = request.header("idempotency-key");
  if (header === undefined) return session === undefined ? NO_REPEATS : { ...NO_REPEATS, session };
  if (session !== undefined) return badRequest("Send Session or Idempotency-Key, not both.");
  // RFC drafts define a quoted string; most clients send it without quotes.
  const name = parseRequestName(/^"(.*)"$/u.exec(header)?.[1] ?? header);
  return name instanceof RequestRefusal
    ? name
    : { session, requestKey: requestKeyOf(name, request, options) };
}

export function requestKeyOf(
  name: ByteString,
  request: RequestView,
  { answersKeptMs, sourceOf }: RepeatOptions,
): RequestKey {
  return { name, source: sourceOf(request), keepMs: answersKeptMs() };
}

/** Visible ASCII characters, except those that a quoted string would escape. */
export function parseRequestName(text: string): ByteString | RequestRefusal {
  if (/^[!#-[\]-~]{1,255}$/u.test(text)) return text;
  return badRequest(
    "An Idempotency-Key must have 1 to 255 visible ASCII characters, without quotes and backslashes.",
  );
}
