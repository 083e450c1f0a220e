/**
 * Recognizes steps that are small in any state of the store, such as `INCR` or `LPOP`. Such steps
 * need no dry run.
 */
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { Block, Operation, Step } from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { WORK } from "../../3-execution/limits/work.ts";
import type { Bound } from "../../3-execution/operations/row.ts";
import { namedBy, rowOf } from "../../3-execution/operations/table.ts";
import { lengthOfRecord } from "../../3-execution/values/value-sizes.ts";

/** A stored value may have 4 MiB, so a small step may return or copy only a few values. */
const VALUES_MAX = 8;

type Sum = { -readonly [Field in keyof Bound]: Bound[Field] };

/**
 * Returns an upper bound on the work of a step or block; Infinity if it needs a dry run. `keys` is
 * given if they may have large values, of which a small step may return or copy only one.
 */
export function boundOf(part: Step | Block, keys?: KeyStores): number {
  const bound: Sum = { work: 0, values: 0, mayMeetLimit: false };
  if (part.kind !== "block") addStep(bound, part);
  else {
    bound.work += part.compares.length * WORK.watched;
    for (const step of part.steps) addStep(bound, step);
    // If one step met a limit, the other steps would still be executed.
    if (bound.mayMeetLimit && part.steps.length > 1) return Infinity;
  }
  if (bound.values > VALUES_MAX) return Infinity;
  return bound.values > 1 && keys !== undefined && namesLarge(part, keys) ? Infinity : bound.work;
}

/** Whether a few values of the keys that a step or block shows may exceed their usual size. */
function namesLarge(part: Step | Block, keys: KeyStores): boolean {
  if (part.kind === "block") return part.steps.some((step) => namesLarge(step, keys));
  const operations =
    part.kind === "operation"
      ? [part.operation]
      : [...part.transaction.whenMet, ...part.transaction.otherwise];
  return operations.some((operation) => {
    if (!("key" in operation) || rowOf(operation).bound(operation).values === 0) return false;
    const head = keys.collections.headOf(operation.key);
    return head === undefined
      ? lengthOfRecord(keys.records, operation.key) > ENTRY_VALUE_BYTES_MAX
      : head.bytes > VALUES_MAX * ENTRY_VALUE_BYTES_MAX;
  });
}

/** Returns how many keys and elements a step or block names, regardless of the store. */
export function namedIn<Text>(part: Step<Text> | Block<Text>): number {
  if (part.kind === "block") return part.steps.reduce((sum, step) => sum + namedIn(step), 0);
  if (part.kind === "operation") return namedBy(part.operation);
  return part.transaction.whenMet.reduce((sum, operation) => sum + namedBy(operation), 0);
}

/** Whether a short step or block writes a large value all the same. */
export function writesLargeValue(part: Step | Block, keys: KeyStores): boolean {
  if (part.kind === "block") return part.steps.some((step) => writesLargeValue(step, keys));
  if (part.kind === "operation")
    return rowOf(part.operation).createdBytes(keys, part.operation) > ENTRY_VALUE_BYTES_MAX;
  return part.transaction.whenMet.some(
    (operation) => rowOf(operation).createdBytes(keys, operation) > ENTRY_VALUE_BYTES_MAX,
  );
}

function addStep(bound: Sum, step: Step): void {
  if (step.kind === "operation") add(bound, step.operation);
  else {
    const { compares, whenMet, otherwise } = step.transaction;
    bound.work += compares.length * WORK.find;
    for (const operation of whenMet) add(bound, operation);
    for (const operation of otherwise) add(bound, operation);
  }
}

function add(bound: Sum, operation: Operation): void {
  const { work, values, mayMeetLimit } = rowOf(operation).bound(operation);
  bound.work += work;
  bound.values += values;
  bound.mayMeetLimit ||= mayMeetLimit;
}
