/**
 * How a list is trimmed. Either the items outside are removed one by one, or those that remain move
 * to a new collection, and the old one is left to later entries. This depends on the list alone, so
 * that every replica does the same.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { TrimOperation } from "../../2-commands/command/list-operation.ts";
import type { CommandLimits } from "../transaction/limits.ts";
import type { Collections } from "./collections.ts";
import type { Head } from "./head.ts";
import { visitPicked } from "./picked.ts";

export interface Trimming {
  /** The ranks of the items that remain: from the first one up to and without the second one. */
  readonly from: number;
  readonly to: number;
  readonly removed: number;
  /** Whether those that remain move. */
  readonly isMoving: boolean;
  /** The size of what is written. */
  readonly writtenBytes: number;
}

type Kept = Pick<TrimOperation<ByteRange>, "first" | "last">;

function remainderOf({ length }: Head, { first, last }: Kept, limits: CommandLimits) {
  const from = Math.min(length, Math.max(0, first < 0 ? length + first : first));
  const to = Math.min(length, Math.max(from, (last < 0 ? length + last : last) + 1));
  const kept = to - from;
  const removed = length - (to - from);
  const isFew = kept < removed && kept <= limits.elementsMax;
  return { from, to, kept, removed, isMovable: removed > limits.fewElements && isFew };
}

/** Returns how many items are measured to find out whether they can move. */
export function measuredBy(head: Head, operation: Kept, limits: CommandLimits): number {
  const { kept, isMovable } = remainderOf(head, operation, limits);
  return isMovable ? kept : 0;
}

/** Returns undefined if too many items go, and too many remain. */
export function trimmingOf(
  { elements }: Pick<Collections, "elements">,
  head: Head,
  { first, last }: Kept,
  limits: CommandLimits,
): Trimming | undefined {
  const { from, to, removed, isMovable } = remainderOf(head, { first, last }, limits);
  const { elementsMax } = limits;
  if (isMovable) {
    const writtenBytes = bytesBetween(elements, head, from, to, limits);
    if (writtenBytes <= movedBytesMax(limits))
      return { from, to, removed, isMoving: true, writtenBytes };
  }
  if (removed > elementsMax) return undefined;
  return { from, to, removed, isMoving: false, writtenBytes: 0 };
}

/** Items beyond this stay in their place, so that moving them does not exceed the allowance. */
function movedBytesMax(limits: CommandLimits): number {
  return Math.min(limits.writtenBytesMax, 16 * 1024 * 1024);
}

/** Stops when it is too much. */
function bytesBetween(
  elements: Collections["elements"],
  head: Head,
  from: number,
  to: number,
  limits: CommandLimits,
): number {
  let bytes = 0;
  if (from === to) return bytes;
  const pick = { by: "rank", first: from, last: to - 1, reverse: false } as const;
  visitPicked(elements, head, pick, limits, "all", (item) => {
    bytes += item?.value.length ?? 0;
    return bytes <= movedBytesMax(limits);
  });
  return bytes;
}
