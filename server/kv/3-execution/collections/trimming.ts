/**
 * Chooses how a list is trimmed. Either the items outside the range are removed one by one, or the
 * kept items move to a new collection, and later entries remove the old one. The choice depends
 * only on the list, so every replica makes the same one.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { TrimOperation } from "../../2-commands/command/list-operation.ts";
import type { Head } from "../formats/head.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Collections } from "./collections.ts";
import { visitPicked } from "./picked.ts";

export interface Trimming {
  /** The ranks of the kept items: `from` is inclusive, and `to` exclusive. */
  readonly from: number;
  readonly to: number;
  readonly removed: number;
  /** Whether the kept items move to a new collection. */
  readonly isMoving: boolean;
  /** The size of the moved values. */
  readonly writtenBytes: number;
}

type Kept = Pick<TrimOperation<ByteRange>, "first" | "last">;

export function ranksKeptBy(length: number, { first, last }: Kept): Pick<Trimming, "from" | "to"> {
  const from = Math.min(length, Math.max(0, first < 0 ? length + first : first));
  return { from, to: Math.min(length, Math.max(from, (last < 0 ? length + last : last) + 1)) };
}

function remainderOf({ length }: Head, ranks: Kept, limits: CommandLimits) {
  const { from, to } = ranksKeptBy(length, ranks);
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

/** Returns undefined if there are both too many items to remove and too many to move. */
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

/** Larger kept items are not moved, so that the move does not exceed the allowance. */
function movedBytesMax(limits: CommandLimits): number {
  return Math.min(limits.writtenBytesMax, 16 * 1024 * 1024);
}

/** Stops counting once the size exceeds `movedBytesMax`. */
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
  visitPicked({ elements, hasWholeNameOrder: false }, head, pick, limits, "all", (item) => {
    bytes += item?.value.length ?? 0;
    return bytes <= movedBytesMax(limits);
  });
  return bytes;
}
