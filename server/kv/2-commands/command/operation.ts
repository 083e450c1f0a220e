/**
 * The operations of the store, from which writes, transactions and all protocols are built. Types
 * only: their codes and formats are in operation-encodings.ts, and each has a row in
 * 3-execution/operations/.
 *
 * `Text` is the type of keys and values: strings or bytes when encoding, positions in a log entry
 * when executing.
 */
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { CaseOf } from "../../1-store/bytes/format.ts";
import type { ByteString, ValueType } from "../../1-store/records/record.ts";
import type { CollectionOperation } from "./collection-operation.ts";
import type { FieldOperation } from "./field-operation.ts";
import type { JobOperation } from "./job-operation.ts";
import type { ListOperation } from "./list-operation.ts";
import type { QueueOperation } from "./queue-operation.ts";
import type { StreamOperation } from "./stream-operation.ts";

/** A condition on the current record; if it does not hold, nothing changes. */
export type Condition =
  | { readonly kind: "none" }
  /** If-Match: "N". */
  | { readonly kind: "revision"; readonly revision: number }
  /** If-Match: *. */
  | { readonly kind: "exists" }
  /** If-None-Match: *. */
  | { readonly kind: "absent" }
  | { readonly kind: "value"; readonly value: ByteString };

/**
 * When a record expires. It depends on cluster time, which only advances while there is a leader.
 */
export type Expiry =
  | { readonly kind: "none" }
  /** Keeps the expiry of the current record, if there is one. */
  | { readonly kind: "keep" }
  /**
   * `deadline` is the cluster time that the sender intends, from feature level 6 on. It is only
   * used if it is near the end of the ttl, because the sender's cluster time may be stale.
   */
  | { readonly kind: "ttl"; readonly ttlMs: number; readonly deadline?: number | undefined }
  /** Expires with the lease, which must exist. */
  | { readonly kind: "lease"; readonly lease: number };

export interface PutOperation<Text> {
  readonly kind: "put";
  readonly key: Text;
  readonly value: Text;
  readonly type: ValueType;
  readonly condition: Condition;
  readonly expiry: Expiry;
  readonly wantPrevious: boolean;
  /** Also replaces a collection. Every put does that in a run, and below feature level 13. */
  readonly withCollections?: boolean | undefined;
  /** `expiry` applies only to a new key. From feature level 13 on. */
  readonly keepsExpiry?: boolean | undefined;
}

export interface DeleteOperation<Text> {
  readonly kind: "delete";
  readonly key: Text;
  readonly condition: Condition;
  readonly wantPrevious: boolean;
  /** Also deletes a collection. Every deletion does that in a run, and below feature level 14. */
  readonly withCollections?: true | undefined;
}

/** The limit of a range that must be read or deleted whole, or be refused. */
export const NO_LIMIT = 0xffff_ffff;

/** Keys in order, from `start` up to and excluding `end`; without an end up to the last key. */
export interface Range<Text> {
  readonly start: Text;
  readonly end: Text | undefined;
}

export interface DeleteRangeOperation<Text> extends Range<Text> {
  readonly kind: "delete-range";
  /** Deletes at most this many keys, and says whether there are more. */
  readonly limit: number;
  /**
   * Whether collections, which range reads do not show, are deleted, too (from feature level 5 on).
   * If it is undefined, level 14 refuses a range that has any.
   */
  readonly withCollections?: boolean | undefined;
}

/**
 * Only the length of a value, or its bytes from `first` to `last`, both included. A negative
 * position counts from the end, and one before the first byte means the first byte.
 */
export type ValuePart = "length" | { readonly first: number; readonly last: number };

export interface GetOperation<Text> {
  readonly kind: "get";
  readonly key: Text;
  /** From feature level 8 on. The result for `length` is a number, and 0 for an absent key. */
  readonly part?: ValuePart | undefined;
}

export interface RangeOperation<Text> extends Range<Text> {
  readonly kind: "range";
  readonly limit: number;
}

/** Adds to a 64-bit integer in decimal digits; an absent key counts as 0. */
export interface AddOperation<Text> {
  readonly kind: "add";
  readonly key: Text;
  readonly by: bigint;
}

export interface AppendOperation<Text> {
  readonly kind: "append";
  readonly key: Text;
  readonly value: Text;
  /** The result is the new length instead of the record. From feature level 8 on. */
  readonly onlyLength?: boolean | undefined;
}

/** Adds a decimal fraction exactly. `by` consists of digits, with an optional exponent. */
export interface AddDecimalOperation<Text> {
  readonly kind: "add-decimal";
  readonly key: Text;
  readonly by: Text;
}

/** Overwrites from `offset` on. Missing bytes before it become zeros. */
export interface SetRangeOperation<Text> {
  readonly kind: "set-range";
  readonly key: Text;
  readonly offset: number;
  readonly value: Text;
  /** As for `append`. */
  readonly onlyLength?: boolean | undefined;
}

/**
 * Sets a bit of a value. Bit 0 is the highest bit of the first byte. Missing bytes become zeros.
 */
export interface SetBitOperation<Text> {
  readonly kind: "set-bit";
  readonly key: Text;
  readonly offset: number;
  readonly bit: 0 | 1;
}

/** The position of each is its code in the log. */
export const BIT_COMBINATIONS = ["and", "or", "xor", "not"] as const;
export type BitCombination = (typeof BIT_COMBINATIONS)[number];

/**
 * Replaces `key` with a combination of values, or deletes it if they are all empty or absent. The
 * result is the new length. From feature level 13 on.
 */
export interface CombineBitsOperation<Text> {
  readonly kind: "combine-bits";
  readonly key: Text;
  readonly how: BitCombination;
  readonly sources: readonly Text[];
}

/** Changes only the expiry of a record. A ttl of 0 deletes the record. */
export interface SetExpiryOperation<Text> {
  readonly kind: "set-expiry";
  readonly key: Text;
  readonly expiry: Expiry;
  /**
   * `unset` applies only to records without an expiry, and `set` only to records with one. In
   * comparisons, no expiry counts as the latest.
   */
  readonly when: "always" | "unset" | "set" | "later" | "earlier" | "set-earlier";
}

/** Copies value and expiry of `key` to another key, but not its lease; `rename` moves all three. */
export interface CopyOperation<Text> {
  readonly kind: "copy" | "rename";
  readonly key: Text;
  readonly to: Text;
  /** Whether an existing record may be replaced. */
  readonly isReplacing: boolean;
}

/**
 * Counts a call in a fixed window, unless the count would exceed the limit. From feature level 14
 * on; 3-execution/values/rate-window.ts describes the two keys.
 */
export interface RateLimitOperation<Text> {
  readonly kind: "rate-limit";
  readonly key: Text;
  readonly labelKey: Text;
  readonly limit: number;
  readonly cost: number;
  /** At least 1. */
  readonly windowMs: number;
}

export type ValueOperation<Text> =
  | PutOperation<Text>
  | DeleteOperation<Text>
  | DeleteRangeOperation<Text>
  | GetOperation<Text>
  | RangeOperation<Text>
  | AddOperation<Text>
  | AppendOperation<Text>
  | AddDecimalOperation<Text>
  | SetRangeOperation<Text>
  | SetBitOperation<Text>
  | CombineBitsOperation<Text>
  | RateLimitOperation<Text>
  | SetExpiryOperation<Text>
  | CopyOperation<Text>;

export type Operation<Text = ByteRange> =
  | ValueOperation<Text>
  | CollectionOperation<Text>
  | FieldOperation<Text>
  | JobOperation<Text>
  | ListOperation<Text>
  | QueueOperation<Text>
  | StreamOperation<Text>;

export type CompareOperator = "=" | "!=" | "<" | ">" | "<=" | ">=";

/** One condition of a transaction. For an absent key, all numbers are 0. */
export type Compare<Text = ByteRange> =
  | {
      readonly kind: "revision" | "create-revision" | "version";
      readonly key: Text;
      readonly operator: CompareOperator;
      readonly operand: number;
    }
  /**
   * `value` compares byte by byte, and for an absent key only `!=` is true. `number`, from feature
   * level 13 on, compares decimal numbers, and is false for an absent key.
   */
  | {
      readonly kind: "value" | "number";
      readonly key: Text;
      readonly operator: CompareOperator;
      readonly operand: Text;
    }
  | { readonly kind: "exists"; readonly key: Text; readonly operand: boolean }
  /** Nothing in the range was written or deleted after `revision`. */
  | ({ readonly kind: "unchanged-since"; readonly revision: number } & Range<Text>);

/** Executes `whenMet` if all conditions hold, and `otherwise` if not, as one revision. */
export interface Transaction<Text = ByteRange> {
  readonly compares: readonly Compare<Text>[];
  readonly whenMet: readonly Operation<Text>[];
  readonly otherwise: readonly Operation<Text>[];
}

/** One Redis command in the log. Outside a block, each step is a transaction of its own. */
export type Step<Text = ByteRange> =
  | { readonly kind: "operation"; readonly operation: Operation<Text> }
  | { readonly kind: "transaction"; readonly transaction: Transaction<Text> };

/** Several steps as one revision. A step that fails returns an error; the others are executed. */
export interface Block<Text = ByteRange> {
  readonly kind: "block";
  /** No step is executed unless all of these conditions hold. */
  readonly compares: readonly Compare<Text>[];
  readonly steps: readonly Step<Text>[];
}

/** The Redis commands that arrived together over one connection, in order. */
export type Run<Text = ByteRange> = readonly (Step<Text> | Block<Text>)[];

/** `If-Lock`: nothing is executed unless this lock is held under this token. */
export interface LockGuard<Text = ByteRange> {
  readonly name: Text;
  readonly token: number;
}

export type OperationOf<Kind, Text = ByteRange> = CaseOf<Operation<Text>, "kind", Kind>;

/** A ttl of 0 removes the key or the field at once. */
export function isOver(expiry: Expiry): boolean {
  return expiry.kind === "ttl" && expiry.ttlMs === 0;
}
