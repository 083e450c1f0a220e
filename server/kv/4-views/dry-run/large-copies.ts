/**
 * Recognizes short commands that write a large value all the same. From feature level 8 on they
 * need a long entry, and even a dry run that the meter stops would first build the value.
 */
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { Block, Operation, Step } from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { rowOf } from "../../3-execution/operations/table.ts";
import { FIXED_LIMITS } from "../../3-execution/transaction/limits.ts";
import { bytesUpTo, lengthOfRecord } from "../../3-execution/transaction/value-sizes.ts";

export function writesLargeValue(part: Step | Block, keys: KeyStores): boolean {
  if (part.kind === "block") return part.steps.some((step) => writesLargeValue(step, keys));
  if (part.kind === "operation")
    return createdBytesOf(part.operation, keys) > ENTRY_VALUE_BYTES_MAX;
  return part.transaction.whenMet.some((one) => createdBytesOf(one, keys) > ENTRY_VALUE_BYTES_MAX);
}

/** Returns the size of the value that an operation copies, or of the gap that it fills. */
function createdBytesOf(operation: Operation, keys: KeyStores): number {
  switch (operation.kind) {
    case "copy":
    case "rename":
      return lengthOfRecord(keys.records, operation.key);
    case "move-item": {
      const head = keys.collections.headOf(operation.key);
      if (head?.kind !== "list" || head.bytes <= ENTRY_VALUE_BYTES_MAX) return 0;
      return rowOf(operation).elementCost.takenBytes(keys.collections, operation, FIXED_LIMITS);
    }
    case "set-bit":
    case "set-range": {
      const { kind, key, offset } = operation;
      const end = kind === "set-bit" ? bytesUpTo(offset) : offset;
      return end > ENTRY_VALUE_BYTES_MAX ? end - lengthOfRecord(keys.records, key) : 0;
    }
    default:
      return 0;
  }
}
