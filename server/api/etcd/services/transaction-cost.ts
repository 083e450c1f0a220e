/**
 * Refuses transactions that would hold every node for long, before they are in the log. The store
 * counts only the keys that a range has before the transaction, and that is part of the meaning of
 * its entries. It is not known yet which branches will be taken, so all count.
 */
import {
  type KvReader,
  type NestedOperation,
  type NestedTransaction,
  SortedPuts,
  textOf,
} from "../../../kv/index.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { RANGES_TOO_WIDE, type Status, TOO_MANY_NESTED } from "../status.ts";

export function refusalOfCost(
  transaction: NestedTransaction,
  reader: Pick<KvReader, "countKeys">,
): Status | undefined {
  const operations: NestedOperation[] = [];
  if (collect(transaction, operations) > ETCD_LIMITS.nestedOperationsMax) return TOO_MANY_NESTED;
  const reads = operations.filter((operation) => operation.kind === "read");
  const puts = new SortedPuts(
    operations.filter((operation) => operation.kind === "put"),
    () => 1,
  );
  const isRepeated = reads.filter(({ revision }) => revision !== 0).length > 1;
  let own = 0;
  let passed = 0;
  for (const { keys, revision } of reads) {
    own += puts.weightIn(keys);
    // A range of the past passes over all keys that were created since.
    if (isRepeated && revision !== 0 && "start" in keys) {
      passed += reader.countKeys(textOf(keys.start), keys.end && textOf(keys.end));
    }
    if (own > ETCD_LIMITS.ownKeysReadMax || passed > ETCD_LIMITS.keysPassedMax)
      return RANGES_TOO_WIDE;
  }
  return undefined;
}

/** Adds the operations of all levels. Returns their number, with that of the comparisons. */
function collect(
  { compares, whenMet, otherwise }: NestedTransaction,
  all: NestedOperation[],
): number {
  let count = compares.length;
  for (const operation of [...whenMet, ...otherwise]) {
    all.push(operation);
    count += 1 + (operation.kind === "transaction" ? collect(operation.transaction, all) : 0);
  }
  return count;
}
