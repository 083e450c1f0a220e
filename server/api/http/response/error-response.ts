/**
 * Converts every failure to an answer with code, status, outcome and advice. All errors pass
 * through this file, so that an unknown outcome is never called a failure and no stack trace leaves
 * the process.
 */
import {
  ERRORS,
  type ErrorCode,
  HAS_COLLECTION,
  REVISION_HEADER,
} from "../../../../clients/contract.ts";
import { unreachable } from "../../../../raft/index.ts";
import { budgetText, type Refused, violationText } from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import type { StartDoubt } from "../../../replica/index.ts";
import {
  isOverload,
  OVERLOAD_ADVICE,
  type Overload,
  type ReadOutcome,
  type ReadRefusal,
  type WriteOutcome,
} from "../../../replica/outcome.ts";
import type { GateRefusal } from "../../access/state-gate.ts";
import type { RequestView } from "../request/request-view.ts";
import { jsonAnswer, type PlainResponse, plainHeaders, toResponse, type Used } from "./answer.ts";
import { closesConnection, type RequestRefusal } from "./refusal.ts";

type ReadRefused = Extract<ReadOutcome, { kind: "refused" }>;
type WriteFailed = Exclude<WriteOutcome, { kind: "applied" }>;

export interface ErrorExtras {
  /** The leader's address for clients, if this node knows it. */
  readonly leader?: string | undefined;
  /** The index that has refused a write. */
  readonly index?: string | undefined;
  /** The key that has no value has a collection. */
  readonly collection?: true | undefined;
  readonly allow?: string | undefined;
  /** How the read was confirmed. */
  readonly used?: Used | undefined;
  /** The revision of the store for this answer. */
  readonly revision?: number | undefined;
  /** In whole seconds. */
  readonly retryAfter?: number | undefined;
  /** The connection cannot be used again, because the position of the next request is unknown. */
  readonly close?: boolean | undefined;
}

/** A default, since the time of an election or of a free place is unknown. */
const RETRY_AFTER_SECONDS = 1;

/** Returns a new object, because the adapter may change it. */
export function errorHeaders(code: ErrorCode, extras: ErrorExtras): Record<string, string> {
  const headers = plainHeaders();
  const { status } = ERRORS[code];
  if (status === 429 || status === 503) headers["Retry-After"] = String(RETRY_AFTER_SECONDS);
  if (extras.allow !== undefined) headers["Allow"] = extras.allow;
  if (extras.used !== undefined) headers["X-Raft-Kv-Consistency"] = extras.used;
  if (extras.revision !== undefined) headers[REVISION_HEADER] = String(extras.revision);
  if (extras.retryAfter !== undefined) headers["Retry-After"] = String(extras.retryAfter);
  if (extras.close === true) headers["Connection"] = "close";
  return headers;
}

export function errorJson(code: ErrorCode, message: string, extras: ErrorExtras): string {
  const { outcome, retryable } = ERRORS[code];
  const { leader, index, collection } = extras;
  const error = JSON.stringify({ code, message, outcome, retryable, leader, index, collection });
  return `{"error":${error}}`;
}

/** For a write whose answer cannot show the current record. */
export function conditionFailedResponse(revision: number): PlainResponse {
  const error = errorJson("CONDITION_FAILED", "The condition does not hold; nothing changed.", {});
  const json = `${error.slice(0, -1)},"omitted":"current","current":null,"revision":${revision}}`;
  return jsonAnswer(json, errorHeaders("CONDITION_FAILED", { revision }), 412);
}

const NO_EXTRAS: ErrorExtras = {};

export function errorResponse(code: ErrorCode, message: string, extras = NO_EXTRAS): PlainResponse {
  const json = errorJson(code, message, extras);
  const headers = errorHeaders(code, extras);
  // RFC 9110 (11.6.1) requires this header.
  if (code === "UNAUTHENTICATED") headers["WWW-Authenticate"] = "Bearer";
  return jsonAnswer(json, headers, ERRORS[code].status);
}

/** For a read in a batch. A write is answered there, however large its results are. */
export function tooLargeForBatch(): PlainResponse {
  return errorResponse("SEND_ALONE", "The answer is too large for a batch. Send this call alone.");
}

export function respondError(code: ErrorCode, message: string, extras = NO_EXTRAS): Response {
  return toResponse(errorResponse(code, message, extras));
}

export function refuse(
  request: Pick<RequestView, "awaitsContinue">,
  refusal: RequestRefusal,
): PlainResponse {
  const close = closesConnection(refusal, request.awaitsContinue);
  return errorResponse(refusal.code, refusal.message, { close });
}

export const NEEDS_TOKEN =
  "This cluster needs a valid token: the header Authorization: Bearer rkv_…, for raft-kv the variable " +
  "RAFT_KV_TOKEN or --token-file, in the TypeScript client the option token. " +
  "raft-kv token create makes one.";

const NOT_REPLICABLE = "The members of this cluster cannot replicate a value of this size.";

export const UNSAVED =
  "The disk engine of this node cannot save its checkpoints; its log says why. " +
  "Writes resume after the next checkpoint.";

function overloadMessage(cause: Overload): string {
  if (cause === "link-full") return "The connection to the leader is full. Try again more slowly.";
  return `Too many requests are waiting: ${OVERLOAD_ADVICE[cause]}.`;
}

const EXPIRING =
  "This read includes expired keys that are not removed yet: they are many, or the cluster takes " +
  "no writes. Try again, or read with ?consistency=stale.";
const UNREMOVED =
  "This read includes an expired key, which cannot be removed until the disk has room again. " +
  "Other keys can be read.";
const NOT_REACHED =
  "That revision was not reached before the timeout. Repeat the request to wait longer.";

/** Explains why a node cannot serve a request now, and what the client can do. */
function explain(reason: ReadRefusal): readonly [ErrorCode, string] {
  if (isOverload(reason)) return ["OVERLOADED", overloadMessage(reason)];
  switch (reason) {
    case "no-leader":
    case "leader-silent":
      return [
        "NO_LEADER",
        "There is no leader; an election may be in progress. Try again shortly. " +
          "If this lasts, run raft-kv doctor: a majority of the members may be down.",
      ];
    case "not-leader":
      return ["NOT_LEADER", "This node is not the leader. Send the request to the leader."];
    case "overloaded":
      return ["OVERLOADED", "Too many requests are waiting. Try again more slowly."];
    case "disk-full":
      return ["DISK_FULL", "The disk is full; writes resume once there is space again."];
    case "unsaved":
      return ["DISK_FULL", UNSAVED];
    case "stopping":
      return ["STOPPING", "This node is stopping. Send the request to another node."];
    case "starting":
      return ["STARTING", "This node is starting. Try another node."];
    case "repairing":
      return ["STARTING", "This node is repairing its log. Try another node."];
    case "disputed":
      return [
        "STATE_DISPUTED",
        "The states of the nodes differ and none has a majority, so writes are stopped. An operator must decide.",
      ];
    case "fenced":
      return ["FENCED", "The state of this node differs from the majority's. Try another node."];
    case "too-large":
      return ["BODY_TOO_LARGE", NOT_REPLICABLE];
    case "over-quota":
      return [
        "QUOTA_EXCEEDED",
        "The store has reached the leader's --state-bytes-max. Deletes are still allowed.",
      ];
    case "upgrading":
      return [
        "UPGRADING",
        "Not all members run a version that supports this call, or a key of this length. Try again later, after raft-kv upgrade finish; raft-kv doctor shows what is missing.",
      ];
    case "survivor":
      return [
        "NO_LEADER",
        "This node only shows the data on its own disk (--survivor). Read with ?consistency=stale.",
      ];
    case "no-token":
      return ["UNAUTHENTICATED", NEEDS_TOKEN];
    case "forbidden":
      return ["FORBIDDEN", "The token does not allow this."];
    case "timeout":
      return ["READ_TIMEOUT", "No majority confirmed the read in time, or this node lags."];
    case "expiring":
      return ["READ_TIMEOUT", EXPIRING];
    case "unremoved":
      return ["DISK_FULL", UNREMOVED];
    case "beyond":
      return [
        "UNKNOWN_REVISION",
        "That revision is higher than any committed revision. It may come from another cluster.",
      ];
    case "behind":
      return ["UNKNOWN_REVISION", NOT_REACHED];
    default:
      return unreachable(reason);
  }
}

/** Answers a request that a node without its state has not examined. `close`: see `ErrorExtras`. */
export function noStateResponse(
  reason: GateRefusal,
  doubt: StartDoubt | undefined,
  close: boolean,
): PlainResponse {
  const [code, message] = explain(reason);
  const why = reason === "starting" && doubt !== undefined ? ` ${doubtMessage(doubt)}` : "";
  return errorResponse(code, message + why, { close });
}

/** Says why a node with an empty disk does not vote, and what an operator can do. */
export function doubtMessage({ text, advice }: StartDoubt): string {
  return `${text[0]?.toUpperCase()}${text.slice(1)}. ${advice}`;
}

/** Answers a read that was refused, and had no effect. */
export function readRefusedResponse(outcome: ReadRefused): PlainResponse {
  return refusedResponse(outcome.reason, outcome.leader);
}

/**
 * Answers a read of a revision that is no longer kept. `cursor` continues a listing at the current
 * revision.
 */
export function compactedResponse(oldestRevision: number, cursor?: string): PlainResponse {
  const json = compactedJson(oldestRevision, cursor);
  return jsonAnswer(json, errorHeaders("COMPACTED", NO_EXTRAS), ERRORS.COMPACTED.status);
}

/** The revision is still kept, but a large value that the answer needs is not. */
export function droppedResponse(oldestRevision: number, cursor?: string): PlainResponse {
  const json = droppedJson(oldestRevision, cursor);
  return jsonAnswer(json, errorHeaders("COMPACTED", NO_EXTRAS), ERRORS.COMPACTED.status);
}

export function droppedJson(oldestRevision: number, cursor?: string): string {
  const message = `The history of values above 64 KiB begins at revision ${oldestRevision}.`;
  return compactedJson(oldestRevision, cursor, message);
}

export function compactedJson(
  oldestRevision: number,
  cursor?: string,
  message = `History begins at revision ${oldestRevision}.`,
): string {
  const error = errorJson("COMPACTED", message, NO_EXTRAS).slice(0, -1);
  const goOn = cursor === undefined ? "" : `,"cursor":"${cursor}"`;
  return `${error},"oldestRevision":${oldestRevision}${goOn}}`;
}

/** `missing` is the text of a guard. */
export function forbidden(missing: string): PlainResponse {
  return errorResponse("FORBIDDEN", missing);
}

/** Answers a write that was not applied, or whose outcome is unknown. */
export function writeFailedResponse(outcome: WriteFailed): PlainResponse {
  switch (outcome.kind) {
    case "not-applied":
      return outcome.missing === undefined
        ? refusedResponse(outcome.reason, outcome.leader)
        : forbidden(outcome.missing);
    case "unknown":
      return errorResponse("OUTCOME_UNKNOWN", UNKNOWN_MESSAGES[outcome.reason]);
    default:
      return unreachable(outcome);
  }
}

function refusedResponse(reason: ReadRefusal, leader: ReadRefused["leader"]): PlainResponse {
  // Without a known leader, there is no address to send the client to.
  const isLeaderless = reason === "not-leader" && leader === undefined;
  const [code, message] = explain(isLeaderless ? "no-leader" : reason);
  const retryAfter = reason === "behind" ? RETRY_AFTER_SECONDS : undefined;
  return errorResponse(code, message, { leader: leaderAddress(leader), retryAfter });
}

const ASK_AGAIN =
  "The write may have been applied, or may still be: read the key, or repeat the write in its session.";

const UNKNOWN_MESSAGES = {
  timeout: `The write was not confirmed in time. ${ASK_AGAIN}`,
  "leadership-lost": `The leader changed before the write was confirmed. ${ASK_AGAIN}`,
  "link-lost": `The connection to the leader was lost before the write was confirmed. ${ASK_AGAIN}`,
} as const satisfies Record<Extract<WriteOutcome, { kind: "unknown" }>["reason"], string>;

function leaderAddress(leader: { readonly clientAddress: string } | undefined): string | undefined {
  return leader === undefined || leader.clientAddress === "" ? undefined : leader.clientAddress;
}

const REFUSALS: Readonly<Record<Refused["reason"], readonly [ErrorCode, string]>> = {
  "not-a-number": ["NOT_A_NUMBER", "The value is not a 64-bit integer in decimal digits."],
  overflow: ["NUMBER_OVERFLOW", "The sum does not fit in 64 bits."],
  "too-large": [
    "WRITE_TOO_LARGE",
    "A value would exceed its limit, or the transaction would write too much.",
  ],
  "too-many-keys": [
    "TOO_MANY_KEYS",
    "The ranges contain more keys than one call may read or delete. Give a limit, and repeat the call while there are more.",
  ],
  "over-budget": ["WRITE_TOO_LARGE", "The call exceeds the budget of one command."],
  "lock-lost": ["LOCK_LOST", "The lock in If-Lock is not held under this token."],
  "claim-lost": ["CLAIM_LOST", "The job is gone, was given back, or belongs to another claim."],
  "no-such-lease": ["NO_SUCH_LEASE", "The lease is unknown, has expired or was revoked."],
  "lease-exists": ["NO_ROOM", "Another lease has this id."],
  "lease-full": [
    "LEASE_FULL",
    "The lease has the maximum number of keys. Use several leases, or raise the limit: raft-kv settings command-elements=N.",
  ],
  "no-room": [
    "NO_ROOM",
    "The maximum number of leases, locks or waiting clients is reached: 100,000 leases, 100,000 holders and waiters of all locks, or 10,000 waiters of one.",
  ],
  "no-such-key": ["NOT_FOUND", "There is no such key."],
  compacted: ["COMPACTED", "That revision is no longer kept."],
  "future-revision": ["UNKNOWN_REVISION", "That revision does not exist yet."],
  "over-quota": [
    "QUOTA_EXCEEDED",
    "A quota is reached (GET /v1/quotas). Delete something, which is always allowed, or raise the quota.",
  ],
  "no-token": ["UNAUTHENTICATED", "The token was revoked, or the cluster needs a token now."],
  "wrong-type": [
    "BAD_REQUEST",
    `${HAS_COLLECTION}, such as a hash or a list, which is changed by POST /v1/collections/{key}.`,
  ],
  "has-collection": [
    "WRONG_TYPE",
    "The key has a queue or another collection, which a put does not replace. Delete the key first, or use another one.",
  ],
  "meets-collection": [
    "WRONG_TYPE",
    "Nothing was deleted, because the key or the range has a queue or another collection. Add collections: true (in a URL, collections=true) to delete such keys, or collections: false to keep those of a range.",
  ],
  "has-json": [
    "WRONG_TYPE",
    "The key holds JSON, which an append would turn into text. Write the whole value, as updateJson does.",
  ],
  "has-lanes": [
    "WRONG_TYPE",
    "The queue has groups, limits or a pause, which this call would bypass. Use the calls for queues instead.",
  ],
  "ends-order": [
    "BAD_REQUEST",
    'These limits would end the order of jobs. To keep it, add "eachGroup":{"ordered":true} for a queue, or "ordered":true for a group. To end it, add the same with false.',
  ],
  numerals: [
    "NOT_A_NUMBER",
    'A condition orders digits as text, by which "9" is above "100". Give a number, or a string of the same length.',
  ],
  "orders-json": [
    "NOT_A_NUMBER",
    "A condition orders a JSON object or list as a whole. To test a field, read the key, and make its revision the condition.",
  ],
  "not-comparable": [
    "NOT_A_NUMBER",
    "A condition compares a number with a key that has no decimal number. To compare bytes, give a string.",
  ],
  "range-cut": [
    "TOO_MANY_KEYS",
    "The response has no room for all of a range: 2,000 keys, and 4 MiB of values. Give the range a limit.",
  ],
  "other-window": [
    "OTHER_WINDOW",
    "The key counts calls in a window of another length. Give each window a key of its own.",
  ],
  "not-a-window": [
    "WRONG_TYPE",
    "The key of a rate limit has a collection, a value that is not an integer, or no ttl within the window. Use another key.",
  ],
  "unique-violation": ["UNIQUE_VIOLATION", "A unique index has these values for another item."],
  "not-indexable": ["NOT_INDEXABLE", "An index covers the key, and cannot take this write."],
  "out-of-range": ["NOT_FOUND", "The list has no item with this rank."],
  "no-such-group": ["NOT_FOUND", "The stream has no group with this name."],
};

/** Answers a command that could not be executed, and changed nothing. */
export function commandRefusedResponse({ reason, at, excess, violation }: Refused): PlainResponse {
  const [code, message] = REFUSALS[reason];
  if (violation !== undefined) {
    const subject = at === 0 ? "The write" : `Operation ${at + 1}`;
    const text = `${subject} is refused: ${textOf(violationText(violation))}. Nothing changed.`;
    return errorResponse(code, text, { index: textOf(violation.index) });
  }
  if (excess !== undefined) return errorResponse(code, `Refused, because ${budgetText(excess)}.`);
  return errorResponse(code, `${message} Nothing changed.`);
}

const UNEXECUTED = {
  "session-expired": [
    "SESSION_EXPIRED",
    "The session is unknown or expired; the write was not executed. Open a new session.",
  ],
  "session-conflict": [
    "SESSION_CONFLICT",
    "This sequence number was used for another write, or its response is no longer kept. Nothing changed.",
  ],
  "sessions-full": [
    "SESSIONS_FULL",
    "There is no room for another session from this address, or for another response in this session. " +
      "Close each client when it is done, or raise the limit: raft-kv settings sessions=N.",
  ],
  "request-conflict": [
    "REQUEST_CONFLICT",
    "This Idempotency-Key was used for another write. Nothing changed.",
  ],
  "request-settled": [
    "REQUEST_SETTLED",
    "The write with this Idempotency-Key was settled as not applied.",
  ],
  "requests-full": [
    "REQUESTS_FULL",
    "There is no room for another Idempotency-Key from this address. The write was not executed.",
  ],
} as const satisfies Record<string, readonly [ErrorCode, string]>;

/** Answers a command that was not executed because of its session or key. */
export function unexecutedResponse(kind: keyof typeof UNEXECUTED): PlainResponse {
  const [code, message] = UNEXECUTED[kind];
  return errorResponse(code, message);
}

/**
 * An internal error. The log has the details; the client only learns that the outcome is unknown.
 */
export function internalErrorResponse(): PlainResponse {
  return errorResponse("INTERNAL", "This node failed to answer. Its log has details.");
}
