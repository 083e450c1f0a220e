/**
 * A row says how one kind of operation is checked, counted and executed. All fields are required,
 * so a forgotten field cannot make an operation free or permitted. The codes, levels and formats of
 * operations are in 2-commands/command/operation-encodings.ts.
 *
 * Except for the rights, a row is part of the meaning of the log, and is frozen by a release.
 */

import type { Features } from "../../../platform/features.ts";
import type { DueScope } from "../../2-commands/command/due-scope.ts";
import type { Operation, OperationOf } from "../../2-commands/command/operation.ts";
import type { OperationResult, Refused } from "../../2-commands/results/result.ts";
import type { CollectionOperations } from "../collections/collection-operations.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import type { ListOperations } from "../collections/list-operations.ts";
import type { ChangingHead, Head } from "../formats/head.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Moment } from "../limits/moment.ts";
import type { Left } from "../limits/transaction-allowance.ts";
import type { StreamOperations } from "../streams/stream-operations.ts";
import type { Grown, Usage } from "../system/usage.ts";
import type { ValueOperations } from "../values/value-operations.ts";
import { type Access, readsKey, writesAndReadsKey } from "./rights.ts";

type AnyKind = Operation["kind"];
export type Reason = Refused["reason"];

export interface Row<Kind extends AnyKind, One = OperationOf<Kind>> {
  readonly rights: <Text>(operation: OperationOf<Kind, Text>) => readonly Access<Text>[];
  /** The single keys that the operation may write, the source before the target. */
  readonly writtenKeys: <Text>(operation: OperationOf<Kind, Text>) => readonly Text[];
  /** Every key and field whose presence affects the operation. Due ones are removed before it. */
  readonly touched: <Text>(operation: OperationOf<Kind, Text>) => readonly DueScope<Text>[];
  /** How many elements the operation lists for a change; 1 if it has no such list. */
  readonly named: <Text>(operation: OperationOf<Kind, Text>) => number;
  /** Why the operation is refused. Called before any change; `head` is the key's collection. */
  readonly refusal: (
    keys: KeyStores,
    operation: One,
    head: Head | undefined,
    limits: CommandLimits,
  ) => Reason | undefined;
  /** Within a small bound, the operation needs no dry run (bound.ts). */
  readonly bound: (operation: One) => Bound;
  /**
   * The size of a value or element that the operation builds from stored data or from zeros. Above
   * 4 MiB it needs a long entry: even a dry run that the meter stops would first build the value.
   */
  readonly createdBytes: (keys: KeyStores, operation: One) => number;
  readonly cost: Cost<One>;
  /** What the operation would add to the state or free, for quotas. Must never be too low. */
  readonly growth: (keys: KeyStores, operation: One) => readonly Grown[];
  /**
   * Only called without a refusal. Subtracts what it uses from the allowance. An operation without
   * a change uses no revision.
   */
  readonly execute: Execute<One>;
}

export type Execute<One> = (execution: Execution, operation: One) => OperationResult;
export type Change<Operations, One> = (
  operations: Operations,
  operation: One,
  head: ChangingHead,
  revision: number,
  moment: Moment,
) => OperationResult;

/** The result of a change whose block has used up its allowance. */
export const OVERDRAWN = { kind: "refused", reason: "too-many-keys", at: 0 } as const;

export type Rows<Kinds extends AnyKind> = { readonly [Kind in Kinds]: Row<Kind> };

export interface Bound {
  readonly work: number;
  /** The number of stored values that are shown or copied. */
  readonly values: number;
  /** Whether a limit on a value or a stream may refuse the operation. */
  readonly mayMeetLimit: boolean;
}

export interface TransactionCheck extends KeyStores {
  readonly features: Features;
  readonly leases: Leases;
  readonly left: Left;
}

/**
 * An operation's maximum cost, by which a transaction is refused before its first change. The cost
 * misses elements that earlier operations of that transaction add.
 */
export interface Cost<One> {
  /** The number of elements that the operation writes or removes. */
  readonly changed: Count<One>;
  /** The number of items that the operation compares or measures, or work that takes as long. */
  readonly compared: Count<One>;
  /** The size of the existing elements that the operation writes again, also elsewhere. */
  readonly copiedBytes: Count<One>;
  /** The size of the elements that the operation removes and returns. */
  readonly takenBytes: Count<One>;
  /** Subtracts written values and scanned keys from `left`. Returns why they are too many. */
  readonly ofValues: (check: TransactionCheck, operation: One) => Reason | undefined;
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
export const one = (): number => 1;
export const none = (): undefined => undefined;
export const noGrowth = (): readonly Grown[] => [];
export const noKey = (): readonly never[] => [];
export const ownKey = <Text>({ key }: { readonly key: Text }): readonly Text[] => [key];
export const bothKeys = <Text>(keys: Readonly<Record<"key" | "to", Text>>): readonly Text[] => [
  keys.key,
  keys.to,
];

/** The fields of an operation that only reads its key. */
export const READING = {
  rights: readsKey,
  writtenKeys: noKey,
  named: one,
  createdBytes: zero,
  growth: noGrowth,
} as const;

/** The first fields of an operation that changes its key, and shows something of its content. */
export const EDITING = { rights: writesAndReadsKey, writtenKeys: ownKey } as const;

export const NO_COST: Cost<unknown> = {
  changed: zero,
  compared: zero,
  copiedBytes: zero,
  takenBytes: zero,
  ofValues: none,
};
