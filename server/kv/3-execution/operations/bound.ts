/**
 * Upper bounds for the cost of operations, whatever the store holds (dry-run/bounds.ts).
 * Bounds decide which commands an entry defers, so they are part of the meaning of the log.
 */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { ElementPick } from "../../2-commands/command/collection-operation.ts";
import type { OperationOf } from "../../2-commands/command/operation.ts";
import { WORK } from "../limits/work.ts";
import type { Bound } from "./row.ts";

const RECORD_WORK = WORK.find + WORK.change;

/** `elements` counts the records touched besides the key's own, and `ranks` the rank searches. */
function boundBy(elements: number, ranks: number, values: number, mayMeetLimit = false): Bound {
  return { work: (1 + elements) * RECORD_WORK + ranks * WORK.rank, values, mayMeetLimit };
}

/** An operation without a bound gets a dry run first, which is slower but never wrong. */
export const unbounded = (): Bound => boundBy(Infinity, 0, 0);
export const oneRecord = (): Bound => boundBy(0, 0, 0);
export const oneRank = (): Bound => boundBy(0, 1, 0);
export const oneValue = (): Bound => boundBy(0, 0, 1);
export const growingValue = (): Bound => boundBy(0, 0, 1, true);
export const boundOfElements = (count: number): Bound => boundBy(count, 0, 0);

export function boundOfWrite({ wantPrevious, condition }: OperationOf<"delete" | "put">): Bound {
  return boundBy(0, 0, wantPrevious || condition.kind !== "none" ? 1 : 0);
}

export function boundOfPick({ kind, pick, shows }: OperationOf<"elements" | "take">): Bound {
  const isCounted = kind === "elements" && shows === "count" && pick.by !== "name";
  const count = isCounted ? 0 : countOf(pick);
  return boundBy(count, ranksOf(pick, count), shows === "count" ? 0 : count);
}

function countOf(pick: ElementPick<ByteRange>): number {
  switch (pick.by) {
    case "name":
      return pick.names.length;
    case "random":
      return pick.count;
    case "rank":
      return pick.first < 0 === pick.last < 0 ? Math.max(0, pick.last - pick.first + 1) : Infinity;
    default:
      return pick.limit;
  }
}

/** Returns how many ranks are searched for. The ends of a collection need no search. */
function ranksOf(pick: ElementPick<ByteRange>, count: number): number {
  if (pick.by === "random") return count;
  return pick.by === "name" || (pick.by === "rank" && pick.first === 0) ? 0 : 1;
}

export function boundInStream({ change }: OperationOf<"change-stream">): Bound {
  if (change.does === "acknowledge" || change.does === "delete") {
    return boundOfElements(2 * change.ids.length);
  }
  if (change.does === "deliver") return boundBy(2 * change.limit, 0, change.limit, true);
  return change.does === "add" && change.trim === undefined ? oneRecord() : unbounded();
}
