/**
 * The operations on collections: hashes, sets, sorted sets and lists. Types only: their codes and
 * formats are in operation-encodings.ts, and their rows in 3-execution/operations/collections.ts.
 *
 * An absent key is an empty collection of every kind. `of` says which kind is expected: the
 * operation is refused if the key holds anything else.
 */
import type { CollectionKind } from "../../1-store/records/record.ts";

/** An element of a collection. The fields that its kind does not use are empty or 0. */
export interface ElementOf<Text> {
  /** The field of a hash, or the member of a set. */
  readonly name: Text;
  /** The value of a field, or an item of a list. */
  readonly value: Text;
  /** The score in a sorted set. Results for fields use it, too: see results/field-result.ts. */
  readonly score: number;
}

/** Elements in the order of their ranks, after skipping `offset` of them. */
interface Slice {
  readonly reverse: boolean;
  readonly offset: number;
  readonly limit: number;
}

/** Which elements an operation concerns. */
export type ElementPick<Text> =
  /** A name without an element is undefined in the answer. */
  | { readonly by: "name"; readonly names: readonly Text[] }
  /** The ranks from `first` to `last`, both inclusive; negative ones count from the end. */
  | {
      readonly by: "rank";
      readonly first: number;
      readonly last: number;
      readonly reverse: boolean;
    }
  /** A page in the order of names. `name` is undefined for the first page. */
  | { readonly by: "after"; readonly name: Text | undefined; readonly limit: number }
  /** Random elements, determined by `seed`. With `isDistinct`, no element is picked twice. */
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

/** Which parts of the elements the answer contains. */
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

/** Returns the rank of an element: the number of elements before it. */
export interface RankOperation<Text> extends OnCollection<Text> {
  readonly kind: "rank";
  readonly name: Text;
  readonly reverse: boolean;
}

/** Returns the metadata of a key, without its value or its elements. */
export interface DescribeOperation<Text> {
  readonly kind: "describe";
  readonly key: Text;
}

/** The conditions for writing an element, which depend on the existing element. */
export interface Permission {
  readonly when: "always" | "absent" | "present";
  /** Only for scores: the new score must be greater, or less, than the existing score. */
  readonly than: "any" | "greater" | "less";
}

export interface SetElementsOperation<Text> extends OnCollection<Text>, Permission {
  readonly kind: "set-elements";
  /** The elements replace the key's contents. With no elements, the key is deleted. */
  readonly replaces?: boolean | undefined;
  readonly elements: readonly ElementOf<Text>[];
}

export type Amount<Text> =
  /** A 64-bit integer. */
  | { readonly kind: "integer"; readonly amount: bigint }
  /** Digits, with an optional exponent; added exactly. */
  | { readonly kind: "decimal"; readonly amount: Text }
  | { readonly kind: "score"; readonly amount: number };

/** Adds to the value of a field, or to a score. An absent element counts as 0. */
export interface AddToElementOperation<Text> extends OnCollection<Text>, Permission {
  readonly kind: "add-to-element";
  readonly name: Text;
  readonly by: Amount<Text>;
}

/** Removes the picked elements, and returns them or their number. */
export interface TakeOperation<Text> extends OnCollection<Text> {
  readonly kind: "take";
  /** Refuses the operation if the limits of one command do not allow taking all picked elements. */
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
