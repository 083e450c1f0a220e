/** Finds the items of a list that equal a value, by linear search. */

import { type ByteRange, isEqual } from "../../1-store/bytes/byte-range.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import type { RemoveItemsOperation } from "../../2-commands/command/list-operation.ts";
import { nameInKey, rangeOfCollection } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";

/** Returns false to stop. Must not write to the store. */
type VisitEqual = (place: ByteRange, rank: number) => boolean;

/**
 * Visits the items that equal `value`, from the end if `reverse`, and compares at most `most` of
 * them. Returns how many it compared.
 */
export function visitEqual(
  elements: Pick<RecordStore, "scan">,
  head: Head,
  { value, reverse, most }: { value: ByteRange; reverse: boolean; most: number },
  visit: VisitEqual,
): number {
  let compared = 0;
  if (head.length === 0) return compared;
  const { start, end } = rangeOfCollection(head.id, "name");
  elements.scan({ start, end, reverse }, (item) => {
    compared += 1;
    // An engine only decodes the keys that are read.
    const goesOn = !isEqual(item.valueBytes, value) || visit(nameInKey(item.key), compared - 1);
    return goesOn && compared < most;
  });
  return compared;
}

/** Returns how many items the operation removes. */
export function countEqual(
  elements: Pick<RecordStore, "scan">,
  head: Head,
  { value, count }: Pick<RemoveItemsOperation<ByteRange>, "value" | "count">,
): number {
  const wanted = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
  let found = 0;
  const how = { value, reverse: count < 0, most: Number.POSITIVE_INFINITY };
  visitEqual(elements, head, how, () => {
    found += 1;
    return found < wanted;
  });
  return found;
}
