/**
 * An index is also a constraint: under its prefix, only a put of indexable JSON writes a value.
 * Deletions and changes of an expiry always work. Redis and etcd store no JSON, so only plain puts
 * and transactions can break uniqueness.
 *
 * A transaction writes no key twice, so its final state is checked, and it can swap two values.
 */
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Operation, OperationOf } from "../../2-commands/command/operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { keysWrittenBy } from "../operations/table.ts";
import { VALUE_ROWS } from "../operations/values.ts";
import { isMet } from "../values/compare.ts";
import type { Indexes } from "./indexes.ts";
import type { OpenIndex } from "./open-index.ts";
import { type Fault, tupleOf } from "./tuple.ts";

export interface IndexedKeys extends KeyStores {
  readonly indexes: Indexes;
}

export function indexRefusalOf(
  keys: IndexedKeys,
  operations: readonly Operation[],
  now: number,
): Refused | undefined {
  const { indexes } = keys;
  const puts: [number, OperationOf<"put">][] = [];
  /** The keys whose old values no longer count. */
  const replaced = new Set<ByteString>();
  for (const [at, operation] of operations.entries()) {
    if (operation.kind === "put" || operation.kind === "delete") {
      if (indexes.elementsOf(operation.key) === 0 || !takesPlace(keys, operation)) continue;
      replaced.add(textOf(operation.key));
      if (operation.kind === "put") puts.push([at, operation]);
    } else {
      for (const key of editedBy(operation)) {
        const refusal = refusalOfEdit(indexes, key, at);
        if (refusal !== undefined) return refusal;
      }
    }
  }
  const claimed = new Set<ByteString>();
  for (const [at, { key, type, value }] of puts) {
    for (const index of indexes.covering(key)) {
      const tuple = tupleOf(index.definition, indexes.itemIn(type, value), index.idOf(key));
      if ("problem" in tuple) return refused(index, tuple, at);
      if (!index.isExclusive(tuple)) continue;
      const claim = `${index.revision} ${tuple.bytes}`;
      if (
        claimed.has(claim) ||
        index.holderOf(tuple, now, (one) => replaced.has(one)) !== undefined
      )
        return refused(index, { problem: "duplicate", fields: index.definition.on }, at);
      claimed.add(claim);
    }
  }
  return undefined;
}

/** For a write of a value that is no put of JSON. */
export function refusalOfEdit(indexes: Indexes, key: ByteRange, at = 0): Refused | undefined {
  const [index] = indexes.covering(key);
  return index && refused(index, { problem: "not-json", fields: index.definition.on }, at);
}

/** A failed condition is the more useful answer: an update then reads again. */
function takesPlace(
  { records, collections }: KeyStores,
  { key, condition }: OperationOf<"delete" | "put">,
): boolean {
  return condition.kind === "none" || isMet(condition, records.find(key), collections.find(key));
}

/** A new operation on values counts as an edit, unless it is named here. */
function editedBy(operation: Operation): readonly ByteRange[] {
  if (operation.kind === "set-expiry" || !Object.hasOwn(VALUE_ROWS, operation.kind)) return [];
  return operation.kind === "rename" ? [operation.to] : keysWrittenBy(operation);
}

function refused(index: OpenIndex, fault: Fault, at: number): Refused {
  const reason = fault.problem === "duplicate" ? "unique-violation" : "not-indexable";
  return { kind: "refused", reason, at, violation: index.violationOf(fault) };
}
