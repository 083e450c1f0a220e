/**
 * A row says how one kind of operation is checked, counted and executed. All fields are required,
 * so a forgotten field cannot make an operation free or permitted. The codes, levels and formats of
 * operations are in 2-commands/command/operation-encodings.ts.
 *
 * Except for the rights, a row is part of the meaning of the log, and is frozen by a release.
 */

import type { Features } from "../../../platform/features.ts";
import type { Operation, OperationOf } from "../../2-commands/command/operation.ts";
import type { OperationResult, Refused } from "../../2-commands/results/result.ts";
import type { CollectionOperations } from "../collections/collection-operations.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import type { ListOperations } from "../collections/list-operations.ts";
import type { ChangingHead, Head } from "../formats/head.ts";
import type { BlockSize } from "../level-5/block-size.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Moment } from "../limits/moment.ts";
import type { Left } from "../limits/transaction-allowance.ts";
import type { StreamOperations } from "../streams/stream-operations.ts";
import type { Grown, Usage } from "../system/usage.ts";
import type { ValueOperations } from "../values/value-operations.ts";
import type { Access } from "./rights.ts";

type AnyKind = Operation["kind"];
export type Reason = Refused["reason"];

export interface Row<Kind extends AnyKind, One = OperationOf<Kind>> {
  readonly rights: <Text>(operation: OperationOf<Kind, Text>) => readonly Access<Text>[];
  /** Why the operation is refused. Called before any change; `head` is the key's collection. */
  readonly refusal: (
    keys: KeyStores,
    operation: One,
    head: Head | undefined,
    limits: CommandLimits,
  ) => Reason | undefined;
  /** Within a small bound, the operation needs no dry run (bound.ts). */
  readonly bound: (operation: One) => Bound;
  readonly valueCost: ValueCost<One>;
  readonly elementCost: ElementCost<One>;
  /** What the operation would add to the state or free, for quotas. Must never be too low. */
  readonly growth: (keys: KeyStores, operation: One) => readonly Grown[];
  /** Only called without a refusal. An operation without a change uses no revision. */
  readonly execute: (execution: Execution, operation: One) => OperationResult;
}

export type Rows<Kinds extends AnyKind> = { readonly [Kind in Kinds]: Row<Kind> };

export interface Bound {
  readonly work: number;
  /** The number of stored values that are shown or copied. */
  readonly values: number;
  /** Whether a limit on a value or a stream may refuse the operation. */
  readonly mayMeetLimit: boolean;
}

/** An operation's maximum cost in values. Transactions and blocks have different formulas. */
export interface ValueCost<One> {
  /** Subtracts the cost from `left`. Returns why the whole transaction must be refused, if so. */
  readonly inTransaction: (check: TransactionCheck, operation: One) => Reason | undefined;
  /** Adds the bytes that the operation may answer and write, and records the new value lengths. */
  readonly inBlock: (size: BlockSize, operation: One) => void;
}

export interface TransactionCheck {
  readonly records: KeyStores["records"];
  readonly features: Features;
  readonly leases: Leases;
  readonly left: Left;
}

/**
 * An operation's maximum cost in elements. The cost is computed before the first operation of a
 * transaction or block, so it misses elements that earlier operations of that command add.
 */
export interface ElementCost<One> {
  /** The number of elements that the operation writes or removes. */
  readonly changed: Count<One>;
  /** The number of items that the operation compares or measures, or work that takes as long. */
  readonly compared: Count<One>;
  /** The size of the existing elements that the operation writes again. */
  readonly copiedBytes: Count<One>;
  /** The size of the elements that the operation removes and returns. */
  readonly takenBytes: Count<One>;
}

type Count<One> = (collections: Collections, operation: One, limits: CommandLimits) => number;

export interface Execution {
  readonly keys: KeyStores & { readonly usage: Usage; readonly features: Features };
  readonly values: ValueOperations;
  readonly elements: CollectionOperations;
  readonly lists: ListOperations;
  readonly streams: StreamOperations;
  readonly allowance: Allowance;
  readonly revision: number;
  readonly moment: Moment;
  /** The collection under the operation's key, if any. */
  readonly head: ChangingHead | undefined;
}

/** Subtracts `bytes` from what a transaction may still write. */
export function wouldWrite(bytes: number, left: Left): Reason | undefined {
  left.writtenBytes -= bytes;
  return left.writtenBytes < 0 ? "too-large" : undefined;
}

export const zero = (): number => 0;
export const none = (): undefined => undefined;
export const noGrowth = (): readonly Grown[] => [];

export const NO_VALUES: ValueCost<unknown> = { inTransaction: none, inBlock: none };

export const NO_ELEMENTS: ElementCost<unknown> = {
  changed: zero,
  compared: zero,
  copiedBytes: zero,
  takenBytes: zero,
};
