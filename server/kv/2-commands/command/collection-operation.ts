/**
 * The operations on collections: hashes, sets, sorted sets and lists. Types only; their rows are in
 * operations/collections.ts.
 *
 * An absent key is an empty collection of every kind. `of` says which kind is expected: a key with
 * anything else refuses the operation.
 */
import type { CollectionKind } from "../../1-store/records/record.ts";

/** The feature level from which on the log may contain these operations. */
export const COLLECTIONS_LEVEL = 5;

/** A part of a collection. What its kind does not have is empty or 0. */
export interface ElementOf<Text> {
  /** The field of a hash, or the member of a set. */
  readonly name: Text;
  /** The value of a field, or an item of a list. */
  readonly value: Text;
  /** The score in a sorted set. */
  readonly score: number;
}

/** Elements in the order of their ranks, beginning behind `offset` of them. */
interface Slice {
  readonly reverse: boolean;
  readonly offset: number;
  readonly limit: number;
}

/** Which elements an operation concerns. */
export type ElementPick<Text> =
  /** Absent ones are undefined in the answer. */
  | { readonly by: "name"; readonly names: readonly Text[] }
  /** The ranks from `first` to `last`, both inclusive; negative ones count from the end. */
  | {
      readonly by: "rank";
      readonly first: number;
      readonly last: number;
      readonly reverse: boolean;
    }
  /** A page in the order of names; undefined for the first. */
  | { readonly by: "after"; readonly name: Text | undefined; readonly limit: number }
  /** Any elements; equal seeds pick equal ones. `isDistinct`: none twice. */
  | {
      readonly by: "random";
      readonly seed: number;
      readonly count: number;
      readonly isDistinct: boolean;
    }
  | ({
      readonly by: "score";
      readonly min: number;
      readonly max: number;
      readonly isMinOpen: boolean;
      readonly isMaxOpen: boolean;
    } & Slice)
  /** By name, among equal scores; undefined for no bound. */
  | ({
      readonly by: "lex";
      readonly min: Text | undefined;
      readonly max: Text | undefined;
      readonly isMinOpen: boolean;
      readonly isMaxOpen: boolean;
    } & Slice);

/** What an answer contains of the elements. */
export type Shown = "all" | "names" | "count";

export interface OnCollection<Text> {
  readonly key: Text;
  readonly of: CollectionKind;
}

export interface ElementsOperation<Text> {
  readonly kind: "elements";
  readonly key: Text;
  /** `members`: a set, or a sorted set. */
  readonly of: CollectionKind | "members";
  readonly pick: ElementPick<Text>;
  readonly shows: Shown;
}

/** How many elements come before this one. */
export interface RankOperation<Text> extends OnCollection<Text> {
  readonly kind: "rank";
  readonly name: Text;
  readonly reverse: boolean;
}

/** What a key has, without its value or its elements. */
export interface DescribeOperation<Text> {
  readonly kind: "describe";
  readonly key: Text;
}

/** Whether an element is written, depending on the existing one. */
export interface Permission {
  readonly when: "always" | "absent" | "present";
  /** Only for scores: an existing one must become greater, or less. */
  readonly than: "any" | "greater" | "less";
}

export interface SetElementsOperation<Text> extends OnCollection<Text>, Permission {
  readonly kind: "set-elements";
  /** The elements replace whatever the key has. Without any, nothing remains. */
  readonly replaces?: boolean | undefined;
  readonly elements: readonly ElementOf<Text>[];
}

export type Amount<Text> =
  /** A 64-bit integer. */
  | { readonly kind: "integer"; readonly amount: bigint }
  /** Digits, with an optional exponent; added exactly. */
  | { readonly kind: "decimal"; readonly amount: Text }
  | { readonly kind: "score"; readonly amount: number };

/** Adds to the value of a field, or to a score; an absent one counts as 0. */
export interface AddToElementOperation<Text> extends OnCollection<Text>, Permission {
  readonly kind: "add-to-element";
  readonly name: Text;
  readonly by: Amount<Text>;
}

/** Removes the picked elements, and says which or how many. */
export interface TakeOperation<Text> extends OnCollection<Text> {
  readonly kind: "take";
  /** Refused if the limits of one command do not allow all of them at once. */
  readonly isWhole?: boolean | undefined;
  readonly pick: ElementPick<Text>;
  readonly shows: Shown;
}

export type CollectionOperation<Text> =
  | ElementsOperation<Text>
  | RankOperation<Text>
  | DescribeOperation<Text>
  | SetElementsOperation<Text>
  | AddToElementOperation<Text>
  | TakeOperation<Text>;
