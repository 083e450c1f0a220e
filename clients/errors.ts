/**
 * All errors of the client, and the two that a job's handler throws. The `outcome` of a
 * `KvClientError` says what happened to the request:
 *
 * - "not_applied": it had no effect and never will;
 * - "unknown": it may have been applied, or may still be;
 * - "applied": it was applied.
 *
 * No request is called "not_applied" if it might have been applied. Distinguish errors by `code`,
 * never by message.
 */
import { A_DURATION, type Duration, durationMs, durationText } from "./contract/duration.ts";
import { type ErrorCode as KnownErrorCode, LIMITS, type Outcome } from "./contract.ts";

/** The codes of this version, and codes of older and newer nodes. */
export type ErrorCode = KnownErrorCode | (string & Record<never, never>);

export type ClientErrorCode =
  | ErrorCode
  | "UNEXPECTED_RESPONSE"
  | "CONNECTION_FAILED"
  | "TIMEOUT"
  | "ABORTED"
  | "CLIENT_CLOSED"
  | "INVALID_ARGUMENT";

export interface ErrorDetails {
  readonly outcome: Outcome;
  /** The HTTP status, if the error comes from a server. */
  readonly status?: number | undefined;
  /** The leader's address, `host:port`, if the server named it. */
  readonly leader?: string | undefined;
  readonly cause?: unknown;
}

export abstract class KvClientError extends Error {
  override readonly name: string = "KvClientError";
  abstract readonly code: ClientErrorCode;
  readonly outcome: Outcome;
  readonly status: number | undefined;
  readonly leader: string | undefined;

  constructor(message: string, details: ErrorDetails) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.outcome = details.outcome;
    this.status = details.status;
    this.leader = details.leader;
  }
}

interface RefusalDetails extends ErrorDetails {
  readonly index?: string | undefined;
  readonly collection?: string | undefined;
  readonly keys?: readonly (string | Uint8Array)[] | undefined;
}

/** A server refused the request, and would refuse it again. */
export class RefusedError extends KvClientError {
  override readonly name = "RefusedError";
  readonly code: ErrorCode;
  /**
   * The index that has caused the refusal. If the call's collection was given that index, this is
   * its name there, such as "byMail". Otherwise it is the cluster's, such as "users.byMail".
   */
  declare readonly index?: string;
  /** The name of the collection that was given `index`. */
  declare readonly collection?: string;
  /** Some of the keys at which the build of `index` has failed. */
  declare readonly keys?: readonly (string | Uint8Array)[];

  constructor(code: ErrorCode, message: string, details: RefusalDetails) {
    super(message, details);
    this.code = code;
    // Other errors are printed without these fields.
    if (details.index !== undefined) this.index = details.index;
    if (details.collection !== undefined) this.collection = details.collection;
    if (details.keys !== undefined) this.keys = details.keys;
  }
}

/** The requested revision, or that of a list, is no longer kept. */
export class CompactedError extends RefusedError {
  /** The oldest revision that can be read. */
  readonly oldestRevision: number | undefined;
  /** Continues the list where it was cut, at the current revision. */
  readonly cursor: string | undefined;

  constructor(
    message: string,
    details: ErrorDetails,
    left: { readonly oldestRevision?: number | undefined; readonly cursor?: string | undefined },
  ) {
    super("COMPACTED", message, details);
    this.oldestRevision = left.oldestRevision;
    this.cursor = left.cursor;
  }
}

/**
 * The answer does not follow this API: it comes from a proxy, another service or a newer server.
 */
export class UnexpectedResponseError extends KvClientError {
  override readonly name = "UnexpectedResponseError";
  readonly code = "UNEXPECTED_RESPONSE";
}

/** There was no connection, or it was lost before the answer. It is the `cause` of other errors. */
export class ConnectionError extends KvClientError {
  override readonly name = "ConnectionError";
  readonly code = "CONNECTION_FAILED";
}

/** The time limit was reached. `cause` is the error of the last attempt. */
export class TimeoutError extends KvClientError {
  override readonly name = "TimeoutError";
  readonly code = "TIMEOUT";
}

/** The caller's AbortSignal fired. `cause` is its reason. */
export class AbortedError extends KvClientError {
  override readonly name = "AbortedError";
  readonly code = "ABORTED";
}

/** An attempt may have been applied, and another one would not be safe or useful. */
export class OutcomeUnknownError extends KvClientError {
  override readonly name = "OutcomeUnknownError";
  readonly code = "OUTCOME_UNKNOWN";

  constructor(message: string, details: Omit<ErrorDetails, "outcome">) {
    super(message, { ...details, outcome: "unknown" });
  }
}

/** The client was closed before the request was sent. */
export class ClientClosedError extends KvClientError {
  override readonly name = "ClientClosedError";
  readonly code = "CLIENT_CLOSED";

  constructor() {
    super("the client is closed", { outcome: "not_applied" });
  }
}

/** The arguments are invalid, and nothing was sent. */
export class InvalidArgumentError extends KvClientError {
  override readonly name = "InvalidArgumentError";
  readonly code = "INVALID_ARGUMENT";

  constructor(message: string, cause?: unknown) {
    super(message, { outcome: "not_applied", cause });
  }
}

/**
 * Dates of a schedule get no job: they were late, and have merged into an earlier one, or the
 * schedule has given up a date after `giveUpAfter`. Then `cause` is that date's last error.
 */
export class MissedDateError extends KvClientError {
  override readonly name = "MissedDateError";
  readonly code = "MISSED_DATE";
  /** The first date without a job. */
  readonly date: Date;
  /** The later dates up to and including this time have no job either. */
  readonly until: Date;

  constructor(message: string, date: Date, cause: unknown, until = date) {
    super(message, { outcome: "not_applied", cause });
    this.date = date;
    this.until = until;
  }
}

/**
 * A handler throws this to get its job again after `delay`. The delivery does not count.
 *
 * @example
 * if (response.status === 429) throw new DelayedError("30s");
 * @example
 * throw new DelayedError({ delayMs: 1_000 * Math.random() });
 */
export class DelayedError extends Error {
  override readonly name = "DelayedError";
  readonly delayMs: number;

  constructor(delay: Duration | { readonly delayMs: number }) {
    const given: unknown = typeof delay === "string" ? durationMs(delay) : Object(delay).delayMs;
    if (typeof given !== "number" || !(given >= 0 && given <= LIMITS.ttlMsMax)) {
      const wanted = `${A_DURATION}, or { delayMs }, up to ${durationText(LIMITS.ttlMsMax)}`;
      const shown = typeof delay === "string" ? JSON.stringify(delay) : String(given ?? delay);
      throw new InvalidArgumentError(`DelayedError takes ${wanted}, not ${shown}`);
    }
    const delayMs = Math.round(given);
    super(`the handler has delayed its job by ${durationText(delayMs)}`);
    this.delayMs = delayMs;
  }
}

/**
 * A handler throws this to make its job a dead letter at once, with the message as its error.
 *
 * @example
 * if (response.status === 410) throw new UnrecoverableError("gone");
 */
export class UnrecoverableError extends Error {
  override readonly name = "UnrecoverableError";
}

/**
 * A program that uses both `import` and `require` has each class twice. So `instanceof` looks for a
 * symbol that the copies share. The names are spelled out, because minifiers rename classes.
 */
for (const [name, type] of Object.entries({
  AbortedError,
  ClientClosedError,
  CompactedError,
  ConnectionError,
  DelayedError,
  InvalidArgumentError,
  KvClientError,
  MissedDateError,
  OutcomeUnknownError,
  RefusedError,
  TimeoutError,
  UnexpectedResponseError,
  UnrecoverableError,
})) {
  const brand = Symbol.for(`raft-kv.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Other subclasses inherit this method, and must not match all errors of their parent.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return brand in Object(value);
    },
  });
}

/** Returns the code of a refusal, also of one that an earlier attempt has left in doubt. */
export function refusalIn(error: unknown): string | undefined {
  const refusal = error instanceof OutcomeUnknownError ? error.cause : error;
  return refusal instanceof RefusedError ? refusal.code : undefined;
}
