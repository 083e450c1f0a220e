/**
 * How a call ends. Clients of etcd recognise an error by its code and its exact text, and decide by
 * them whether to call again, so each refusal of this store becomes the one of etcd that leads to
 * the right reaction.
 */

import { budgetText, type Refused, violationText } from "../../kv/index.ts";
import { textOf } from "../../kv/utf8.ts";
import {
  isOverload,
  OVERLOAD_ADVICE,
  type Overload,
  type ReadRefusal,
  WITHDRAWN,
  type WriteOutcome,
} from "../../replica/outcome.ts";
import { type Failure, LEASE_LIMIT_REACHED } from "../insight/index.ts";

/** The numbers of gRPC. */
export const CODES = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

export type Code = (typeof CODES)[keyof typeof CODES];

export class Status {
  readonly code: Code;
  readonly text: string;
  /** Whether nothing was done, and the same call can succeed later, or at another node. */
  readonly isPostponed: boolean;
  /** Sent beside a text that clients must recognise. */
  readonly advice: string | undefined;

  constructor(code: Code, text: string, isPostponed = false, advice?: string) {
    this.advice = advice;
    this.code = code;
    this.text = text;
    this.isPostponed = isPostponed;
  }

  /** Whether the caller sent no valid token. */
  get isAboutToken(): boolean {
    return this === INVALID_TOKEN || this === USER_EMPTY;
  }
}

export const OK = new Status(CODES.ok, "");
/** Nobody reads this. */
export const GIVEN_UP = new Status(CODES.cancelled, "context canceled");

function invalid(text: string): Status {
  return new Status(CODES.invalidArgument, text);
}

function unavailable(text: string): Status {
  return new Status(CODES.unavailable, text);
}

function postponed(text: string): Status {
  return new Status(CODES.unavailable, text, true);
}

function outOfRange(text: string): Status {
  return new Status(CODES.outOfRange, text);
}

export const EMPTY_KEY = invalid("etcdserver: key is not provided");
export const KEY_NOT_FOUND = invalid("etcdserver: key not found");
export const INVALID_SORTING = invalid("etcdserver: invalid sort option");
export const VALUE_PROVIDED = invalid("etcdserver: value is provided");
export const LEASE_PROVIDED = invalid("etcdserver: lease is provided");
export const TOO_MANY_OPERATIONS = invalid("etcdserver: too many operations in txn request");
export const DUPLICATE_KEY = invalid("etcdserver: duplicate key given in txn request");
export const REQUEST_TOO_LARGE = invalid("etcdserver: request is too large");
export const AUTH_FAILED = invalid(
  "etcdserver: authentication failed, invalid user ID or password",
);
export const USER_EMPTY = invalid("etcdserver: user name is empty");
export const COMPACTED = outOfRange("etcdserver: mvcc: required revision has been compacted");
export const FUTURE_REVISION = outOfRange(
  "etcdserver: mvcc: required revision is a future revision",
);
export const TTL_TOO_LARGE = outOfRange("etcdserver: too large lease TTL");
export const LEASE_NOT_FOUND = new Status(CODES.notFound, "etcdserver: requested lease not found");
export const LEASE_EXISTS = new Status(
  CODES.failedPrecondition,
  "etcdserver: lease already exists",
);
export const AUTH_NOT_ENABLED = new Status(
  CODES.failedPrecondition,
  "etcdserver: authentication is not enabled",
);
export const BAD_TRANSFEREE = new Status(
  CODES.failedPrecondition,
  "etcdserver: bad leader transferee",
);
export const PERMISSION_DENIED = new Status(
  CODES.permissionDenied,
  "etcdserver: permission denied",
);
export const INVALID_TOKEN = new Status(CODES.unauthenticated, "etcdserver: invalid auth token");
export const DEADLINE_EXCEEDED = new Status(CODES.deadlineExceeded, "context deadline exceeded");
export const TOO_MANY_REQUESTS = new Status(
  CODES.resourceExhausted,
  "etcdserver: too many requests",
);
const NO_SPACE = new Status(CODES.resourceExhausted, "etcdserver: mvcc: database space exceeded");
const DATA_LIMIT = new Status(
  NO_SPACE.code,
  NO_SPACE.text,
  false,
  "The store has reached the leader's --state-bytes-max. Deletes are still allowed.",
);
export const NO_LEADER = unavailable("etcdserver: no leader");
export const STOPPED = unavailable("etcdserver: server stopped");
/** After exactly this text, clients in Go repeat a write by themselves, at the next node. */
export const REPEAT = unavailable("there is no connection available");
/** A client connects again by itself, and gets its new rights. */
export const RIGHTS_CHANGED = unavailable("raft-kv: the rights of this token have changed");
export const TIMED_OUT = unavailable("etcdserver: request timed out");
const LEADER_FAILED = unavailable(
  "etcdserver: request timed out, possibly due to previous leader failure",
);
const CONNECTION_LOST = unavailable(
  "etcdserver: request timed out, possibly due to connection lost",
);
/** Another node may answer. */
export const NOT_CAPABLE = postponed("etcdserver: not capable");
const WITHOUT_LEADER = postponed(NO_LEADER.text);
const STOPPING = postponed(STOPPED.text);
const UNHEALTHY = unavailable("etcdserver: unhealthy cluster");

export const KEY_TOO_LONG = invalid("raft-kv: a key has at most 16,384 bytes");
export const TOO_MUCH_TO_ANSWER = new Status(
  CODES.resourceExhausted,
  "raft-kv: an answer has at most 128 MiB; set a limit, and read the rest from the next key on",
);
const TOO_MANY_KEYS = invalid("raft-kv: a delete or a transaction can cover at most 5,000 keys");
export const TOO_MANY_NESTED = invalid(
  "raft-kv: a transaction with its inner ones can have at most 20,000 operations and comparisons",
);
export const RANGES_TOO_WIDE = invalid(
  "raft-kv: the ranges of a transaction cover too many keys together; read them with Range",
);
const UPGRADING = new Status(
  CODES.failedPrecondition,
  "raft-kv: this call works once all nodes are upgraded; see raft-kv upgrade finish",
);
const SURVIVOR = new Status(
  CODES.failedPrecondition,
  "raft-kv: this node only shows the data on its disk; set serializable to read it",
);

const NAMES: readonly string[] = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
];

/** An error as etcd writes it into the reason of a message. */
export function reasonOf({ code, text }: Status): string {
  return `rpc error: code = ${NAMES[code]} desc = ${text}`;
}

const KINDS: Readonly<Partial<Record<Code, Failure>>> = {
  [CODES.unauthenticated]: "unauthenticated",
  [CODES.permissionDenied]: "forbidden",
  [CODES.resourceExhausted]: "limited",
  [CODES.deadlineExceeded]: "unavailable",
  [CODES.unavailable]: "unavailable",
};

/** Returns the kind of error, for the metrics and the audit log. */
export function failureOf(status: Status): Failure | undefined {
  if (status === OK || status === GIVEN_UP) return undefined;
  if (status === USER_EMPTY || status === AUTH_FAILED) return "unauthenticated";
  return status.text === NO_SPACE.text ? "full" : (KINDS[status.code] ?? "invalid");
}

/** `text` says what to use instead. */
export function unimplemented(text: string): Status {
  return new Status(CODES.unimplemented, `raft-kv: ${text}`);
}

const REFUSALS: Readonly<Record<Exclude<ReadRefusal, Overload>, Status>> = {
  "no-leader": WITHOUT_LEADER,
  "not-leader": WITHOUT_LEADER,
  "leader-silent": WITHOUT_LEADER,
  overloaded: TOO_MANY_REQUESTS,
  "disk-full": NO_SPACE,
  unsaved: NO_SPACE,
  stopping: STOPPING,
  starting: NOT_CAPABLE,
  repairing: NOT_CAPABLE,
  disputed: UNHEALTHY,
  fenced: UNHEALTHY,
  "too-large": REQUEST_TOO_LARGE,
  "over-quota": DATA_LIMIT,
  upgrading: UPGRADING,
  survivor: SURVIVOR,
  "no-token": INVALID_TOKEN,
  forbidden: PERMISSION_DENIED,
  timeout: TIMED_OUT,
  beyond: TIMED_OUT,
  behind: TIMED_OUT,
  expiring: TIMED_OUT,
  unremoved: NO_SPACE,
};

export const SATURATED = tooManyRequests(OVERLOAD_ADVICE.saturated);

export function statusOfRefusal(reason: ReadRefusal): Status {
  if (!isOverload(reason)) return REFUSALS[reason];
  // The headers of a status that repeats are encoded only once.
  if (reason === "saturated") return SATURATED;
  return tooManyRequests(OVERLOAD_ADVICE[reason]);
}

function tooManyRequests(advice: string): Status {
  return new Status(TOO_MANY_REQUESTS.code, TOO_MANY_REQUESTS.text, false, advice);
}

type Unapplied = Exclude<WriteOutcome, { kind: "applied" }>;

/** After an unknown outcome, no client repeats a write by itself. */
export function statusOfWrite(outcome: Unapplied): Status {
  if (outcome === WITHDRAWN) return DEADLINE_EXCEEDED;
  if (outcome.kind === "not-applied") return statusOfRefusal(outcome.reason);
  switch (outcome.reason) {
    case "timeout":
      return TIMED_OUT;
    case "leadership-lost":
      return LEADER_FAILED;
    case "link-lost":
      return CONNECTION_LOST;
  }
}

const INDEXED = invalid("raft-kv: an index covers this key");

const FAILURES: Readonly<Record<Refused["reason"], Status>> = {
  "not-a-number": KEY_NOT_FOUND,
  overflow: KEY_NOT_FOUND,
  "too-large": REQUEST_TOO_LARGE,
  "too-many-keys": TOO_MANY_KEYS,
  "over-budget": TOO_MANY_KEYS,
  "lock-lost": PERMISSION_DENIED,
  "claim-lost": KEY_NOT_FOUND,
  "no-such-lease": LEASE_NOT_FOUND,
  compacted: COMPACTED,
  "lease-full": invalid(
    "raft-kv: the lease has the maximum number of keys, which the setting command-elements limits",
  ),
  // Among the commands of etcd, only the grant of a lease has this refusal.
  "no-room": tooManyRequests(LEASE_LIMIT_REACHED),
  "no-such-key": KEY_NOT_FOUND,
  "no-token": INVALID_TOKEN,
  "over-quota": NO_SPACE,
  "future-revision": FUTURE_REVISION,
  "lease-exists": LEASE_EXISTS,
  "wrong-type": invalid("raft-kv: the key has a collection of Redis clients, and no value"),
  "has-collection": invalid(
    "raft-kv: the key has a collection, such as a queue or a hash, which a put does not replace; " +
      "delete it with raft-kv del --collections",
  ),
  "meets-collection": KEY_NOT_FOUND,
  "has-json": KEY_NOT_FOUND,
  "ends-order": KEY_NOT_FOUND,
  "orders-json": KEY_NOT_FOUND,
  "has-lanes": KEY_NOT_FOUND,
  "not-comparable": KEY_NOT_FOUND,
  numerals: KEY_NOT_FOUND,
  "other-window": KEY_NOT_FOUND,
  "not-a-window": KEY_NOT_FOUND,
  "range-cut": TOO_MANY_KEYS,
  "unique-violation": INDEXED,
  "not-indexable": INDEXED,
  "out-of-range": KEY_NOT_FOUND,
  "no-such-group": KEY_NOT_FOUND,
};

/** For a command that was refused when it was applied. */
export function statusOfFailure({ reason, excess, violation }: Refused): Status {
  if (violation !== undefined) return invalid(`raft-kv: ${textOf(violationText(violation))}`);
  return excess === undefined ? FAILURES[reason] : invalid(`raft-kv: ${budgetText(excess)}`);
}
