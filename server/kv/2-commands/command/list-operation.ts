/**
 * The operations that only lists have. Types only: their codes and formats are in
 * operation-encodings.ts, and their rows in 3-execution/operations/lists.ts. An absent key is an
 * empty list.
 */

/** The first item of a list is on its left. */
export type ListEnd = "first" | "last";

/** Adds items one after the other, so the last one is the outermost. */
export interface PushOperation<Text> {
  readonly kind: "push";
  readonly key: Text;
  readonly end: ListEnd;
  readonly values: readonly Text[];
  /** Adds nothing if there is no list. */
  readonly onlyExisting: boolean;
}

/** Pops an item from one end of a list, and pushes it onto another list or the same list. */
export interface MoveItemOperation<Text> {
  readonly kind: "move-item";
  readonly key: Text;
  readonly from: ListEnd;
  readonly to: Text;
  readonly end: ListEnd;
}

/** Replaces an item. Ranks count from 0, and negative ones from the end. */
export interface SetItemOperation<Text> {
  readonly kind: "set-item";
  readonly key: Text;
  readonly rank: number;
  readonly value: Text;
}

/** Adds an item next to the first one that equals `pivot`. */
export interface InsertItemOperation<Text> {
  readonly kind: "insert-item";
  readonly key: Text;
  readonly pivot: Text;
  readonly value: Text;
  readonly isBefore: boolean;
}

/** Removes the first `count` items that equal `value`, from the end if negative; 0 for all. */
export interface RemoveItemsOperation<Text> {
  readonly kind: "remove-items";
  readonly key: Text;
  readonly value: Text;
  readonly count: number;
}

/** Removes all items except those from rank `first` to `last`. */
export interface TrimOperation<Text> {
  readonly kind: "trim";
  readonly key: Text;
  readonly first: number;
  readonly last: number;
}

export type ListOperation<Text> =
  | PushOperation<Text>
  | MoveItemOperation<Text>
  | SetItemOperation<Text>
  | InsertItemOperation<Text>
  | RemoveItemsOperation<Text>
  | TrimOperation<Text>;
