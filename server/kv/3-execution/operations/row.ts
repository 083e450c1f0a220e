/**
 * A row says how one kind of operation is checked, counted and executed. All parts are required, so
 * nothing is free or allowed because somebody forgot it.
 *
 * Except for the rights, a row is the meaning of the log. No part of it changes after a release.
 */

import type { Operation, OperationOf } from "../../2-commands/command/operation.ts";
import type { OperationResult, Refused } from "../../2-commands/results/result.ts";
import type { CollectionOperations } from "../collections/collection-operations.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import type { ChangingHead, Head } from "../collections/head.ts";
import type { ListOperations } from "../collections/list-operations.ts";
import type { Leases } from "../coordination/limits.ts";
import type { BlockSize } from "../level-5/block-size.ts";
import type { StreamOperations } from "../streams/stream-operations.ts";
import type { Grown, Usage } from "../system/usage.ts";
import type { Allowance } from "../transaction/allowance.ts";
import type { CommandLimits } from "../transaction/limits.ts";
import type { Moment } from "../transaction/moment.ts";
import type { Left } from "../transaction/transaction-allowance.ts";
import type { ValueOperations } from "../transaction/value-operations.ts";
import type { Access } from "./rights.ts";

type AnyKind = Operation["kind"];
export type Reason = Refused["reason"];

export interface Row<Kind extends AnyKind, One = OperationOf<Kind>> {
  readonly rights: <Text>(operation: OperationOf<Kind, Text>) => readonly Access<Text>[];
  /** Why it cannot be executed. Asked before anything changes; `head` is what its key has. */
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
  /** What it would add to the state or free, for quotas. It must never be too low. */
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

/** What an operation does with values at most. Transactions and blocks have different formulas. */
export interface ValueCost<One> {
  /** Takes its share from `left`. Returns why the transaction must be refused as a whole. */
  readonly inTransaction: (check: TransactionCheck, operation: One) => Reason | undefined;
  /** Adds what it may answer and write, and notes the lengths that it leaves to later steps. */
  readonly inBlock: (size: BlockSize, operation: One) => void;
}

export interface TransactionCheck {
  readonly records: KeyStores["records"];
  readonly leases: Leases;
  readonly left: Left;
}

/**
 * What an operation does with elements at most. It is computed before the first operation of a
 * transaction or block, so earlier operations of the same command may add elements.
 */
export interface ElementCost<One> {
  /** The number of elements that it writes or removes. */
  readonly changed: Count<One>;
  /** The number of items that it compares with a value or measures, or what takes as long. */
  readonly compared: Count<One>;
  /** The size of the existing elements that it writes again. */
  readonly copiedBytes: Count<One>;
  /** The size of the elements that it removes and shows. */
  readonly takenBytes: Count<One>;
}

type Count<One> = (collections: Collections, operation: One, limits: CommandLimits) => number;

export interface Execution {
  readonly keys: KeyStores & { readonly usage: Usage };
  readonly values: ValueOperations;
  readonly elements: CollectionOperations;
  readonly lists: ListOperations;
  readonly streams: StreamOperations;
  readonly allowance: Allowance;
  readonly revision: number;
  readonly moment: Moment;
  /** The collection that the key of the operation has. */
  readonly head: ChangingHead | undefined;
}

/** Takes bytes from what a transaction may still write. */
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
