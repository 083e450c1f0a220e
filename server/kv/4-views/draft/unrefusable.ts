/**
 * The writes that can be postponed (postponed-steps.ts): if they are small and there is no quota,
 * a look at their key shows that their rows will not refuse them, and their work is known.
 */

import { type Bytes, pooledRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { keyByName } from "../../3-execution/collections/element-key.ts";
import type { Head } from "../../3-execution/collections/head.ts";
import { sumOf } from "../../3-execution/collections/sum.ts";
import { LAST_IDS } from "../../3-execution/streams/stream-id.ts";

/** Far below every limit on a value. */
export const UNREFUSABLE_BYTES_MAX = 64 * 1024;
/** A trim may remove so many entries besides one for each that was added. */
const SURPLUS_MAX = 4;

/** The collection that a key has before its postponed steps, or gets by the first of them. */
export type Contents = Pick<Head, "kind" | "length" | "stream">;

/** Whether an operation overwrites or deletes its key, whatever the key has. */
export function isReplacing(operation: Operation<Bytes>): boolean {
  if (operation.kind !== "put" && operation.kind !== "delete") return false;
  if (operation.condition.kind !== "none" || operation.wantPrevious) return false;
  return operation.kind === "delete" || ["none", "ttl"].includes(operation.expiry.kind);
}

/**
 * Returns the kind of collection that an operation certainly changes. A trim may change nothing, so
 * it counts only behind another write. An increment needs the present value (`canAdd`).
 */
export function kindChangedBy(
  operation: Operation<Bytes>,
  isFirst: boolean,
): Head["kind"] | undefined {
  switch (operation.kind) {
    case "set-elements": {
      const { of, when, than, replaces } = operation;
      const isPlain = when === "always" && than === "any" && replaces !== true;
      return of === "hash" && isPlain ? of : undefined;
    }
    case "add-to-element":
      return isFirst &&
        operation.of === "hash" &&
        operation.when === "always" &&
        operation.than === "any"
        ? "hash"
        : undefined;
    case "push":
      return operation.onlyExisting ? undefined : "list";
    case "change-stream": {
      const { change } = operation;
      const isAdded = change.does === "add" && change.id.kind === "now" && !change.onlyExisting;
      return isAdded || (change.does === "trim" && !isFirst) ? "stream" : undefined;
    }
    default:
      return undefined;
  }
}

/** Whether a stream has ids left, and the operation trims little. True for other collections. */
export function isBounded(operation: Operation<Bytes>, { length, stream }: Contents): boolean {
  if (operation.kind !== "change-stream") return true;
  if (stream !== undefined && (stream.isQueue || stream.last >= LAST_IDS)) return false;
  const trim = "trim" in operation.change ? operation.change.trim : undefined;
  return trim === undefined || (trim.by === "length" && length <= trim.length + SURPLUS_MAX);
}

/** False for an increment that may fail, or that is not by an integer. */
export function canAdd(
  operation: Operation<Bytes>,
  head: Head | undefined,
  elements: RecordView,
): boolean {
  if (operation.kind !== "add-to-element") return true;
  const { of, name, by } = operation;
  if (by.kind !== "integer" || typeof name !== "string") return false;
  const current = head && elements.find(keyByName(head.id, pooledRangeOf(name)));
  return current === undefined || typeof sumOf({ of, by }, current) !== "string";
}

/** An upper bound. Each new entry of a stream also counts for the one that a trim then removes. */
export function elementsChangedBy(operation: Operation<Bytes>, named: number): number {
  if (operation.kind !== "change-stream") return named;
  return "trim" in operation.change && operation.change.trim !== undefined ? 2 + SURPLUS_MAX : 2;
}
