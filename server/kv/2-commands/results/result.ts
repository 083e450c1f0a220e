/** The results of commands, the same on every replica. */
import type { Int64 } from "../../../../storage/index.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type { KeyedRecord } from "../../1-store/records/record-store.ts";
import type { ElementOf } from "../command/collection-operation.ts";
import type { Keys } from "../command/nested-transaction.ts";
import type { IndexViolation } from "./index-violation.ts";
import type { NestedDone } from "./nested-result.ts";

/**
 * A record in an answer; undefined if the key did not exist. Sessions remember no records, so the
 * answer to a retry may have "omitted" instead.
 */
export type AnsweredRecord = KvRecord | "omitted" | undefined;

/** The result of one operation. */
export type OperationResult =
  | {
      readonly kind: "put";
      readonly revision: number;
      readonly createRevision: number;
      readonly version: number;
      /** The previous record, if the command asked for it. */
      readonly previous?: AnsweredRecord;
    }
  | {
      readonly kind: "deleted";
      /** The number of deleted keys. */
      readonly deleted: number;
      readonly revision: number;
      readonly previous?: AnsweredRecord;
      /** For a range: whether it still has keys. */
      readonly isMore?: boolean;
    }
  | ConditionFailed
  /** The record after a read or a change. */
  | { readonly kind: "record"; readonly record: AnsweredRecord }
  /** A number about a value, such as the previous bit. */
  | { readonly kind: "number"; readonly value: number }
  | {
      readonly kind: "range";
      readonly items: readonly KeyedRecord[];
      readonly isMore: boolean;
    }
  | ElementsResult
  | ChangedResult
  | RateResult
  /** A key without its value or its elements. */
  | { readonly kind: "described"; readonly record: KvRecord | undefined }
  | Refused;

/** What was read of a collection, or removed from it. */
export interface ElementsResult {
  readonly kind: "elements";
  /** The number of elements that the collection has now. */
  readonly length: number;
  /** The number of elements that the operation counted or affected. `items` may have fewer. */
  readonly count: number;
  /** Undefined for a name without an element. */
  readonly items: readonly (Element | undefined)[];
  /** Whether the limits of one command cut the result short. */
  readonly isMore: boolean;
}

/** What was written to a collection. */
export interface ChangedResult {
  readonly kind: "changed";
  readonly length: number;
  readonly created: number;
  /** The number of existing elements that are different now. */
  readonly changed: number;
}

/** The verdict of a rate limit. It has only numbers, so a session remembers all of it. */
export interface RateResult {
  readonly kind: "rate";
  readonly allowed: boolean;
  /** How many further calls of cost 1 the window allows. */
  readonly remaining: number;
  /** The time from the call to the end of its window, at least 1. */
  readonly resetMs: number;
  /** That of the counter after the call; 0 if there is none. It tells whose numbers these are. */
  readonly counterRevision: number;
}

export type KvResult =
  | OperationResult
  | TransactionDone
  | NestedDone
  | RunDone
  /** A session was opened. The id contains the cluster time of its creation. */
  | { readonly kind: "session-opened"; readonly id: string; readonly ttlMs: number }
  | { readonly kind: "session-closed" }
  /** A lease was created or renewed. */
  | { readonly kind: "lease"; readonly lease: Int64; readonly ttlMs: number }
  | LockResult
  | RequestFate
  | Unexecuted
  | Deferred
  /** The command is malformed; nothing changed. */
  | { readonly kind: "malformed" };

/** Nothing changed, and the leader proposes the command again. No client gets this result. */
export interface Deferred {
  readonly kind: "deferred";
  /** Whether the command needs a long entry, or only an entry with more room. */
  readonly isLong: boolean;
}

export interface TransactionDone {
  readonly kind: "transaction";
  /** Whether all conditions held. */
  readonly succeeded: boolean;
  /** The revision of the store after the transaction. */
  readonly revision: number;
  /** In the order of the operations; omitted if they are no longer remembered. */
  readonly results: readonly OperationResult[] | "omitted";
  /**
   * The conditions that did not hold, in their order. Absent if all held, if they are no longer
   * remembered, in the steps of a run, and for a command below feature level 14.
   */
  readonly failed?: readonly FailedCompare[];
}

export interface FailedCompare {
  /** The position among the conditions, from 0. */
  readonly at: number;
  /** What the condition has read. Only a caller that may read this is told the rest again. */
  readonly keys: Keys<ByteString>;
  /** That of the key before the transaction; 0 for an absent key, and for a range. */
  readonly createRevision: number;
}

export type StepResult = OperationResult | TransactionDone;

export interface BlockDone {
  readonly kind: "block";
  /** Whether all conditions held; there are no results otherwise. */
  readonly succeeded: boolean;
  readonly results: readonly StepResult[];
}

export interface RunDone {
  readonly kind: "run";
  /**
   * Fewer results than steps if execution stopped before a step that would have exceeded a limit.
   */
  readonly results: readonly (StepResult | BlockDone)[];
}

export type Element = ElementOf<ByteString>;

/**
 * An operation that cannot be executed. Nothing changed, and a transaction is refused as a whole.
 *
 * - `not-a-number`, `overflow`: the value is not a 64-bit integer, or the result would not be one.
 * - `too-large`: a value, or the whole command, would write too much.
 * - `too-many-keys`: the ranges have more keys than one command may read.
 * - `lock-lost`: the lock in `If-Lock` is not held under that token.
 * - `no-such-lease`: the lease is unknown, expired or revoked.
 * - `lease-exists`: another lease has this id.
 * - `compacted`: a condition refers to a revision that is no longer kept.
 * - `lease-full`: the lease has the maximum number of keys.
 * - `no-room`: the maximum number of leases, locks or waiting clients is reached.
 * - `no-such-key`: there is nothing to copy, or to keep.
 * - `over-quota`: a quota would be exceeded.
 * - `future-revision`: a read or a condition names a revision that does not exist yet.
 * - `wrong-type`: the key has a collection of another kind, or a value where one is needed, or the
 *   other way around.
 * - `has-collection`: a put would replace a collection.
 * - `has-json`: an append would turn JSON into text.
 * - `has-lanes`: the command would bypass the lanes, the limits or the pause of a queue.
 * - `ends-order`: new limits would end the order of jobs without naming it.
 * - `not-comparable`: a condition compares a number with a key that has none.
 * - `orders-json`: a condition orders a JSON object or list against a text that is neither.
 * - `numerals`: a condition orders two numerals as bytes, and numbers would give another answer.
 * - `range-cut`: the transaction writes, and its answer has no room for a range without a limit.
 * - `other-window`: the key of a rate limit has a running window of another length.
 * - `not-a-window`: the key of a rate limit has something other than a counter with an expiry.
 * - `out-of-range`: the list has no item with this rank.
 * - `no-such-group`: the stream has no group with this name.
 * - `claim-lost`: the job of a receipt is gone, was released, or belongs to another claim.
 * - `unique-violation`, `not-indexable`: an index refuses the write.
 * - `no-token`: the author has no token any more, or needs one now.
 */
export interface Refused {
  readonly kind: "refused";
  readonly reason:
    | "not-a-number"
    | "overflow"
    | "too-large"
    | "too-many-keys"
    | "lock-lost"
    | "claim-lost"
    | "no-such-lease"
    | "compacted"
    | "lease-full"
    | "no-room"
    | "no-such-key"
    | "no-token"
    | "over-quota"
    | "over-budget"
    | "future-revision"
    | "lease-exists"
    | "no-such-group"
    | "out-of-range"
    | "has-collection"
    | "meets-collection"
    | "has-json"
    | "has-lanes"
    | "ends-order"
    | "not-comparable"
    | "orders-json"
    | "numerals"
    | "range-cut"
    | "other-window"
    | "not-a-window"
    | "unique-violation"
    | "not-indexable"
    | "wrong-type";
  /** The position of the operation or condition, from 0. */
  readonly at: number;
  /** For `over-budget`: the limit that the command exceeds. */
  readonly excess?: Excess | undefined;
  /** For the refusal of an index, unless only the numbers of the result are remembered. */
  readonly violation?: IndexViolation;
}

/** The limit that a command exceeds (3-execution/limits/budget.ts). */
export interface Excess {
  /** Only a leader refuses for `memory`, before the log has the command. */
  readonly limit: "elements" | "bytes" | "examined" | "reply" | "memory";
  readonly most: number;
  /** Unknown for a command that was stopped when it passed the limit. */
  readonly amount?: number | undefined;
}

/** The result of a request for a lock. */
export interface LockResult {
  readonly kind: "lock";
  /** `taken`: another owner holds the lock, and the caller does not wait. */
  readonly state: "held" | "waiting" | "taken";
  /** The token of the holder, or the place of a waiting client. */
  readonly token: number;
  /** The revision of the last renewal. */
  readonly revision: number;
  /** In cluster time. */
  readonly expiresAt: number;
}

/** A condition did not hold; nothing changed. */
export interface ConditionFailed {
  readonly kind: "condition-failed";
  readonly revision: number;
  /** The revision of the record that failed the condition; 0 if the key did not exist. */
  readonly currentRevision: number;
  /**
   * The record that failed the condition. Omitted from the answer to a retry if the key has a newer
   * record.
   */
  readonly current: AnsweredRecord;
}

/** The answer to an executed command. */
export type KeyedAnswer = Exclude<KvResult, RequestFate>;

/** What is remembered of a write with an Idempotency-Key. */
export type RequestFate =
  | {
      readonly kind: "keyed";
      /** The answer to the write. */
      readonly answer: KeyedAnswer;
      /** The keys to show with the results of the answer (shown-keys.ts). */
      readonly keys: readonly ByteString[];
      /** How much longer the answer is remembered, in cluster time. */
      readonly leftMs: number;
    }
  /** The write was not executed, and will not be while this is remembered. */
  | { readonly kind: "request-settled"; readonly leftMs: number };

/** Reasons why a command was not executed. */
export type Unexecuted =
  /** The command's session is unknown or expired (410). */
  | { readonly kind: "session-expired" }
  /**
   * The sequence number was used for another command, or its answer was forgotten, or the number is
   * too far ahead of the lowest unanswered one (409).
   */
  | { readonly kind: "session-conflict" }
  /** There is no room for another session, or for another answer in this session (429). */
  | { readonly kind: "sessions-full" }
  /** The idempotency key was used for another write (409). */
  | { readonly kind: "request-conflict" }
  /** The source has no room for another idempotency key (429). */
  | { readonly kind: "requests-full" };
