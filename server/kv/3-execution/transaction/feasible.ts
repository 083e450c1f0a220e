/**
 * Checks whether a transaction can be executed before its first change, so that nothing must be
 * undone.
 *
 * Each operation is checked against the state before the transaction. That is sufficient, since
 * such a transaction writes no key twice; new jobs and different receipts of one queue do not
 * affect each other's checks. There is one exception from feature level 6 on: a transaction that
 * begins by deleting a key may build a list or a stream there. The caller must then make sure that
 * these operations are possible, as RESTORE does.
 */
import type { Features } from "../../../platform/features.ts";
import { type ByteRange, compareRanges } from "../../1-store/bytes/byte-range.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { Left } from "../limits/transaction-allowance.ts";
import { type Reason, wouldWrite } from "../operations/row.ts";
import { rowOf } from "../operations/table.ts";

/** Returns undefined if the transaction can be executed. */
export function refusalOf(
  keys: KeyStores & { readonly features: Features },
  leases: Leases,
  operations: readonly Operation[],
  left: Left,
): Refused | undefined {
  const [first] = operations;
  const { records, collections, features } = keys;
  const deleted = features.hasRebuilds && first?.kind === "delete" ? first.key : undefined;
  const check = { records, collections, features, leases, left };
  for (const [at, operation] of operations.entries()) {
    const row = rowOf(operation);
    const head = "key" in operation ? keys.collections.headOf(operation.key) : undefined;
    const reason =
      (builds(operation, deleted) ? undefined : row.refusal(keys, operation, head, left.limits)) ??
      wouldChange(keys, operation, left) ??
      row.cost.ofValues(check, operation);
    if (reason !== undefined) return { kind: "refused", reason, at };
  }
  return undefined;
}

function builds(operation: Operation, key: ByteRange | undefined): boolean {
  if (key === undefined || (operation.kind !== "push" && operation.kind !== "change-stream"))
    return false;
  return compareRanges(operation.key, key) === 0;
}

/** All replicas are busy with a transaction until its end, so it is limited as a whole. */
function wouldChange(
  { collections }: KeyStores,
  operation: Operation,
  left: Left,
): Reason | undefined {
  const { cost } = rowOf(operation);
  left.compared -= cost.compared(collections, operation, left.limits);
  if (left.compared < 0) return "too-many-keys";
  left.elements -= cost.changed(collections, operation, left.limits);
  if (left.elements < 0) return "too-many-keys";
  left.takenBytes -= cost.takenBytes(collections, operation, left.limits);
  if (left.takenBytes < 0) return "too-large";
  return wouldWrite(cost.copiedBytes(collections, operation, left.limits), left);
}
