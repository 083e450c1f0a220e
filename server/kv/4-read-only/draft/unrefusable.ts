/**
 * Recognizes the writes that can be postponed (postponed-steps.ts). If such a write is small and no
 * quota or index covers it, its key alone shows that it will not be refused, and its work is known.
 */

import { type Bytes, pooledRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { sumOf } from "../../3-execution/collections/sum.ts";
import { keyByName } from "../../3-execution/formats/element-key.ts";
import type { Head } from "../../3-execution/formats/head.ts";
import { LAST_IDS } from "../../3-execution/formats/stream-id.ts";

/** Far below every limit on a value. */
export const UNREFUSABLE_BYTES_MAX = 64 * 1024;
/** How many entries a trim may remove, beyond one for each entry that was added. */
const SURPLUS_MAX = 4;

/** The collection of a key before its postponed steps, or the one that the first step creates. */
export type Contents = Pick<Head, "kind" | "length" | "stream">;

/** Whether an operation overwrites or deletes its key, regardless of the key's contents. */
export function isReplacing(operation: Operation<Bytes>): boolean {
  if (operation.kind !== "put" && operation.kind !== "delete") return false;
  if (operation.condition.kind !== "none" || operation.wantPrevious) return false;
  return operation.kind === "delete" || ["none", "ttl"].includes(operation.expiry.kind);
}

export function isPlainDelete(operation: Operation<Bytes>): boolean {
  return operation.kind === "delete" && isReplacing(operation);
}

/**
 * Returns the kind of collection that an operation is certain to change. A trim may change nothing,
 * so it only qualifies after another write. An increment only qualifies as the first write, because
 * `canAdd` needs the current value.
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

/**
 * The same for an operation that may change nothing: a removal by name, or an addition of elements
 * that may exist. After an addition, the collection is certain to exist.
 */
export function kindPerhapsChangedBy(operation: Operation<Bytes>): Head["kind"] | undefined {
  if (operation.kind !== "take" && operation.kind !== "set-elements") return undefined;
  const { of } = operation;
  if (of === "list" || of === "stream") return undefined;
  if (operation.kind === "take") {
    return operation.pick.by === "name" && operation.shows === "count" ? of : undefined;
  }
  const { when, than, replaces } = operation;
  if (when === "present" || than !== "any" || replaces === true) return undefined;
  return of === "hash" && when === "always" ? undefined : of;
}

/** Whether a stream has ids left, and the operation trims few entries. True for other kinds. */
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

/** An upper bound. Each new stream entry counts twice, for the entry that a later trim removes. */
export function elementsChangedBy(operation: Operation<Bytes>, named: number): number {
  if (operation.kind !== "change-stream") return named;
  return "trim" in operation.change && operation.change.trim !== undefined ? 2 + SURPLUS_MAX : 2;
}
