/**
 * Recognizes steps that are small whatever the store has, such as `INCR` or `LPOP`. They need no
 * overlay. An operation that this file does not know is tried, which is slower but never wrong.
 */
import type { ElementPick } from "../command/collection-operation.ts";
import type { Block, Operation, Step } from "../command/operation.ts";
import type { StreamChange } from "../command/stream-operation.ts";
import type { ByteRange } from "../store/byte-range.ts";
import { WORK } from "./meter.ts";

/** A stored value may have 4 MiB, so a small step shows or copies only a few. */
const VALUES_MAX = 8;
const RECORD_WORK = WORK.find + WORK.change;

interface Bound {
  work: number;
  /** The number of stored values that are shown or copied. */
  values: number;
  /** Whether a limit on a value or a stream may refuse a step. */
  mayMeetLimit: boolean;
}

/** Returns the most work that a step or block can be; Infinity if it has to be tried. */
export function boundOf(part: Step | Block): number {
  const bound: Bound = { work: 0, values: 0, mayMeetLimit: false };
  if (part.kind !== "block") addStep(bound, part);
  else {
    bound.work += part.compares.length * WORK.watched;
    for (const step of part.steps) addStep(bound, step);
    // The other steps would be executed all the same.
    if (bound.mayMeetLimit && part.steps.length > 1) return Infinity;
  }
  return bound.values > VALUES_MAX ? Infinity : bound.work;
}

/** Returns how many keys and elements a step or block names, whatever the store has. */
export function namedIn<Text>(part: Step<Text> | Block<Text>): number {
  if (part.kind === "block") return part.steps.reduce((sum, step) => sum + namedIn(step), 0);
  if (part.kind === "operation") return namedBy(part.operation);
  return part.transaction.whenMet.reduce((sum, operation) => sum + namedBy(operation), 0);
}

function namedBy<Text>(operation: Operation<Text>): number {
  switch (operation.kind) {
    case "set-elements":
      return operation.elements.length;
    case "push":
      return operation.values.length;
    case "take":
      return operation.pick.by === "name" ? operation.pick.names.length : 1;
    case "change-stream":
      return "ids" in operation.change ? operation.change.ids.length : 1;
    default:
      return 1;
  }
}

function addStep(bound: Bound, step: Step): void {
  if (step.kind === "operation") add(bound, step.operation);
  else {
    const { compares, whenMet, otherwise } = step.transaction;
    bound.work += compares.length * WORK.find;
    for (const operation of whenMet) add(bound, operation);
    for (const operation of otherwise) add(bound, operation);
  }
}

function add(bound: Bound, operation: Operation): void {
  bound.work += RECORD_WORK;
  switch (operation.kind) {
    case "put":
    case "delete":
      if (operation.wantPrevious || operation.condition.kind !== "none") bound.values += 1;
      return;
    case "add":
    case "add-to-element":
    case "describe":
      return;
    case "append":
    case "set-range":
    case "set-bit":
      bound.mayMeetLimit = true;
      bound.values += 1;
      return;
    case "get":
    case "add-decimal":
    case "set-expiry":
    case "rename":
    case "move-item":
      bound.values += 1;
      return;
    case "rank":
    case "set-item":
      bound.work += WORK.rank;
      return;
    case "push":
      bound.work += operation.values.length * RECORD_WORK;
      return;
    case "set-elements":
      bound.work += operation.elements.length * RECORD_WORK;
      return;
    case "elements":
    case "take":
      addPick(bound, operation);
      return;
    case "change-stream":
      addChange(bound, operation.change);
      return;
    default:
      bound.work = Infinity;
  }
}

function addPick(
  bound: Bound,
  { kind, pick, shows }: Extract<Operation, { readonly kind: "elements" | "take" }>,
): void {
  const isCounted = kind === "elements" && shows === "count" && pick.by !== "name";
  const count = isCounted ? 0 : countOf(pick);
  bound.work += count * RECORD_WORK + ranksOf(pick, count) * WORK.rank;
  if (shows !== "count") bound.values += count;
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

function addChange(bound: Bound, change: StreamChange<ByteRange>): void {
  if (change.does === "acknowledge" || change.does === "delete") {
    bound.work += 2 * change.ids.length * RECORD_WORK;
  } else if (change.does === "deliver") {
    bound.mayMeetLimit = true;
    bound.work += 2 * change.limit * RECORD_WORK;
    bound.values += change.limit;
  } else if (change.does !== "add" || change.trim !== undefined) bound.work = Infinity;
}
