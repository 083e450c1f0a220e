/** What indexes add to the work of a command, and to the size of the state. */

import { type ByteRange, compareRanges } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { Command } from "../../2-commands/command/command-decoder.ts";
import {
  type Block,
  NO_LIMIT,
  type Operation,
  type OperationOf,
  type Step,
} from "../../2-commands/command/operation.ts";
import type { SystemWrite } from "../../2-commands/command/system-write.ts";
import { ELEMENT_KEY_BYTES } from "../formats/element-key.ts";
import { keysWrittenBy } from "../operations/table.ts";
import { ALL_INDEXES, declarationIn } from "./definition.ts";
import { ELEMENTS_PER_ITEM, SHORT_INDEX_ELEMENTS_MAX } from "./indexes.ts";
import { OpenIndex } from "./open-index.ts";
import type { IndexedKeys } from "./refusal.ts";
import { itemIn, tupleOf } from "./tuple.ts";

/** The size of a new index is estimated from this many items. */
const SAMPLED_ITEMS = 16;

/** Returns the branches of which a command without a meter, or a step, executes one. */
function branchesOf(part: Command | Step): readonly (readonly Operation[])[] {
  if (part.kind === "put" || part.kind === "delete") return [[part]];
  if (part.kind === "operation") return [[part.operation]];
  return part.kind === "transaction" ? [part.transaction.whenMet, part.transaction.otherwise] : [];
}

function largestOf(part: Command | Step, costOf: (operation: Operation) => number): number {
  const sumOf = (operations: readonly Operation[]): number =>
    operations.reduce((sum, operation) => sum + costOf(operation), 0);
  const sums = branchesOf(part).map(sumOf);
  return sums.length === 0 ? 0 : Math.max(...sums);
}

/** A deletion of a range with a limit ends early instead (../values/value-operations.ts). */
export function isLongByIndexes(keys: IndexedKeys, command: Command): boolean {
  const only = command.kind === "operation" ? command.operation : undefined;
  if (only?.kind === "delete-range" && only.limit !== NO_LIMIT) return false;
  return indexElementsOf(keys, command) > SHORT_INDEX_ELEMENTS_MAX;
}

/** Returns how many elements of indexes a command without a meter, or a step, may change. */
export function indexElementsOf(keys: IndexedKeys, part: Command | Step | Block): number {
  if (part.kind === "block")
    return part.steps.reduce((sum, step) => sum + indexElementsOf(keys, step), 0);
  return largestOf(part, (operation) =>
    operation.kind === "delete-range"
      ? elementsInRange(keys, operation)
      : keysWrittenBy(operation).reduce((sum, key) => sum + keys.indexes.elementsOf(key), 0),
  );
}

function elementsInRange(
  { records, indexes }: IndexedKeys,
  range: OperationOf<"delete-range">,
): number {
  let count = 0;
  for (const { keys } of indexes.active) {
    if (keys.start.database !== range.start.database) continue;
    const start = compareRanges(keys.start, range.start) > 0 ? keys.start : range.start;
    const end = earlier(keys.end, range.end);
    if (end === undefined || compareRanges(start, end) < 0)
      count += Math.min(range.limit, records.count({ start, end }));
  }
  return ELEMENTS_PER_ITEM * count;
}

function earlier(one: ByteRange | undefined, other: ByteRange | undefined): ByteRange | undefined {
  if (one === undefined || other === undefined || one.database !== other.database)
    return one ?? other;
  return compareRanges(one, other) < 0 ? one : other;
}

/**
 * Returns by how many bytes the indexes would grow by a command, without the space that deletions
 * free. `savedBytes` is what packing saves for each element.
 */
export function indexGrowthOf(keys: IndexedKeys, command: Command, savedBytes: number): number {
  const bytesOf = (id: ByteString, tuple: ByteString | undefined): number => {
    if (tuple === undefined) return 0;
    return (
      ELEMENTS_PER_ITEM * (recordBytes(ELEMENT_KEY_BYTES + id.length, tuple.length) - savedBytes)
    );
  };
  const grownBy = (index: OpenIndex, { key, type, value }: Written): number => {
    const id = index.idOf(key);
    const tuple = tupleOf(index.definition, itemIn(type, value), id);
    return "problem" in tuple ? 0 : bytesOf(id, tuple.bytes) - bytesOf(id, index.find(id));
  };
  if (command.kind === "system") return growthOfDeclarations(keys, command.write, grownBy);
  return largestOf(command, (operation) => {
    if (operation.kind !== "put") return 0;
    const indexes = keys.indexes.covering(operation.key);
    return indexes.reduce((sum, index) => sum + grownBy(index, operation), 0);
  });
}

type Written = Pick<OperationOf<"put">, "key" | "type" | "value">;

function growthOfDeclarations(
  keys: IndexedKeys,
  { changes }: SystemWrite,
  grownBy: (index: OpenIndex, written: Written) => number,
): number {
  const { records } = keys;
  let growth = 0;
  for (const { name, value } of changes) {
    if (value === undefined || !name.startsWith(ALL_INDEXES)) continue;
    const index = new OpenIndex(keys, declarationIn({ name, value }), records.revision + 1);
    const count = records.count(index.keys);
    const sampled = Math.min(count, SAMPLED_ITEMS);
    for (let at = 0; at < sampled; at += 1) {
      const found = records.nth(index.keys, Math.floor((at * count) / sampled));
      if (found === undefined) continue;
      const written = { key: found.key, type: found.type, value: found.valueBytes };
      growth += (grownBy(index, written) * count) / sampled;
    }
  }
  return Math.ceil(growth);
}
