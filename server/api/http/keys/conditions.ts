/**
 * The headers that decide whether a write takes effect: If-Match, If-None-Match and Session. An
 * invalid condition is refused and never ignored, since the write would be unconditional.
 */
import {
  keyFromUrl,
  type LockGuard,
  type PlainCondition,
  rangeOf,
  type SessionStamp,
} from "../../../kv/index.ts";
import { parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";

export const UNCONDITIONAL: PlainCondition = { kind: "none" };
const EXISTS: PlainCondition = { kind: "exists" };
const ABSENT: PlainCondition = { kind: "absent" };

const BYTES = "-bytes";

type Headers = Pick<RequestView, "header">;

/** Whether a request has a condition that HTTP knows for writes. */
export function hasCondition(request: Headers): boolean {
  return ["if-match", "if-none-match", "if-unmodified-since"].some(
    (name) => request.header(name) !== undefined,
  );
}

export function parseWriteCondition(request: Headers): PlainCondition | RequestRefusal {
  if (request.header("if-unmodified-since") !== undefined) {
    return badRequest(
      "A second has many writes: send If-Match in the place of If-Unmodified-Since.",
    );
  }
  const match = request.header("if-match");
  const noneMatch = request.header("if-none-match");
  if (match === undefined && noneMatch === undefined) return UNCONDITIONAL;
  if (match !== undefined && noneMatch !== undefined) {
    return badRequest("Send If-Match or If-None-Match, not both.");
  }
  if (match === undefined) {
    return noneMatch === "*" ? ABSENT : badRequest("A write accepts only If-None-Match: *.");
  }
  if (match === "*") return EXISTS;
  // Either answer tells the revision.
  const revision = parseEntityTag(match.replace(`${BYTES}"`, '"'));
  return revision === undefined
    ? badRequest('If-Match takes * or one revision in double quotes, as in If-Match: "7".')
    : { kind: "revision", revision };
}

/**
 * The ETag of a record. One address answers with the record as JSON or with its bytes only,
 * depending on Accept. The two have different tags, because a client with one does not have the
 * other.
 */
export function entityTag({ revision }: { readonly revision: number }, isBytes = false): string {
  return isBytes ? `"${revision}${BYTES}"` : `"${revision}"`;
}

/** Whether the client already has the answer with this tag, according to If-None-Match. */
export function isNotModified(noneMatch: string | undefined, tag: string): boolean {
  if (noneMatch === undefined) return false;
  return noneMatch.split(",").some((each) => ["*", tag, `W/${tag}`].includes(each.trim()));
}

/**
 * Returns the newest revision up to `revision` that the client has, according to If-None-Match.
 * Entity tags are compared weakly (RFC 9110, 13.1.2); unknown tags match nothing.
 */
export function newestKnown(noneMatch: string | undefined, revision: number): number | undefined {
  if (noneMatch === undefined) return undefined;
  if (noneMatch.trim() === "*") return revision;
  let newest: number | undefined;
  for (const tag of noneMatch.split(",")) {
    const trimmed = tag.trim();
    const known = parseEntityTag(trimmed.startsWith("W/") ? trimmed.slice(2) : trimmed);
    if (known !== undefined && known <= revision && known >= (newest ?? 0)) newest = known;
  }
  return newest;
}

function parseEntityTag(tag: string): number | undefined {
  if (tag.length < 3 || !tag.startsWith('"') || !tag.endsWith('"')) return undefined;
  return parseDigits(tag.slice(1, -1));
}

/**
 * Parses `If-Lock: name;token`: the write is only applied while the lock is held under that token.
 */
export function parseLock(request: Headers): LockGuard | RequestRefusal | undefined {
  const header = request.header("if-lock");
  if (header === undefined) return undefined;
  const [encoded = "", token = "", ...rest] = header.split(";").map((part) => part.trim());
  const name = keyFromUrl(encoded);
  const number = parseDigits(token);
  if (typeof name === "string" && number !== undefined && rest.length === 0) {
    return { name: rangeOf(name), token: number };
  }
  return badRequest(
    "If-Lock must be name;token, with the name percent-encoded as in the path of the lock.",
  );
}

const SESSION_ID = /^[\w.-]{1,128}$/;

export function isSessionId(text: string): boolean {
  return SESSION_ID.test(text);
}

/** `Session: id;sequence;lowest-unanswered`. */
export function parseSession(request: Headers): SessionStamp | RequestRefusal | undefined {
  const header = request.header("session");
  if (header === undefined) return undefined;
  const parts = header.split(";");
  const [id, sequenceText, lowestText] = parts.map((part) => part.trim());
  const sequence = parseDigits(sequenceText ?? "");
  const lowestUnanswered = parseDigits(lowestText ?? "");
  if (
    parts.length !== 3 ||
    id === undefined ||
    !isSessionId(id) ||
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
