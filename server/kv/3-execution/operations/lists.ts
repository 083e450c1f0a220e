/** The rows of the operations that only lists have. */

import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import { type ByteRange, isSameKey, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { ListOperation, MoveItemOperation } from "../../2-commands/command/list-operation.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import { bytesOfItem } from "../collections/element-sizes.ts";
import type { ListOperations } from "../collections/list-operations.ts";
import { itemAt } from "../collections/picked.ts";
import { countEqual } from "../collections/searching.ts";
import { measuredBy, trimmingOf } from "../collections/trimming.ts";
import { HEAD_BYTES, isOtherThan } from "../formats/head.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Grown } from "../system/usage.ts";
import { boundOfElements, oneRank, oneValue, unbounded } from "./bound.ts";
import { grownByRemoval } from "./grown.ts";
import { movesKey } from "./rights.ts";
import {
  bothKeys,
  type Change,
  EDITING,
  type Execute,
  NO_COST,
  noGrowth,
  OVERDRAWN,
  one,
  type Rows,
  zero,
} from "./row.ts";
import { touchesBoth, touchesKey } from "./touched.ts";

type Move = MoveItemOperation<ByteRange>;

export const LIST_ROWS: Rows<ListOperation<unknown>["kind"]> = {
  push: {
    ...EDITING,
    named: ({ values }) => values.length,
    touched: touchesKey,
    refusal(keys, { key, values }, head, limits) {
      if (isOtherThan("list", keys, key, head)) return "wrong-type";
      if (values.length > limits.elementsMax) return "too-many-keys";
      return values.some((each) => isTooLarge(each, limits)) ? "too-large" : undefined;
    },
    bound: ({ values }) => boundOfElements(values.length),
    createdBytes: zero,
    cost: { ...NO_COST, changed: (_, { values }) => values.length },
    growth(keys, { key, values, onlyExisting }) {
      const isLeft = onlyExisting && keys.collections.find(key) === undefined;
      return isLeft ? [] : [grownByItems(keys, key, values.map(lengthOf))];
    },
    execute: changing((lists, ...args) => lists.push(...args)),
  },
  "move-item": {
    rights: movesKey,
    writtenKeys: bothKeys,
    named: one,
    touched: touchesBoth,
    refusal(keys, { key, to }, head) {
      if (isOtherThan("list", keys, key, head)) return "wrong-type";
      if (head === undefined) return undefined;
      return isOtherThan("list", keys, to, keys.collections.headOf(to)) ? "wrong-type" : undefined;
    },
    bound: oneValue,
    createdBytes: bytesOfLargeMove,
    cost: { ...NO_COST, changed: () => 2, takenBytes: movedBytes },
    growth: grownByMove,
    execute: changing((lists, ...args) => lists.move(...args)),
  },
  "set-item": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal(keys, operation, head, limits) {
      if (isOtherThan("list", keys, operation.key, head)) return "wrong-type";
      if (head === undefined) return "no-such-key";
      const rank = operation.rank < 0 ? head.length + operation.rank : operation.rank;
      if (rank < 0 || rank >= head.length) return "out-of-range";
      return isTooLarge(operation.value, limits) ? "too-large" : undefined;
    },
    bound: oneRank,
    createdBytes: zero,
    cost: { ...NO_COST, changed: () => 1 },
    growth: ({ collections }, { key, rank, value }) => [
      { key, bytes: lengthOf(value) - itemLength(collections, key, rank), keys: 0 },
    ],
    execute: changing((lists, ...args) => lists.set(...args)),
  },
  "insert-item": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal(keys, { key, value }, head, limits) {
      if (isOtherThan("list", keys, key, head)) return "wrong-type";
      return isTooLarge(value, limits) ? "too-large" : undefined;
    },
    bound: unbounded,
    createdBytes: zero,
    cost: { ...NO_COST, changed: () => 1, compared: allItems },
    growth(keys, { key, value }) {
      const isLeft = keys.collections.find(key) === undefined;
      return isLeft ? [] : [grownByItems(keys, key, [lengthOf(value)])];
    },
    execute: changing((lists, ...args) => lists.insert(...args)),
  },
  "remove-items": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: (keys, { key }, head) =>
      isOtherThan("list", keys, key, head) ? "wrong-type" : undefined,
    bound: unbounded,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      changed(collections, operation) {
        const head = collections.headOf(operation.key);
        return head === undefined ? 0 : countEqual(collections.elements, head, operation);
      },
      compared: allItems,
    },
    growth: noGrowth,
    execute: changing((lists, ...args) => lists.removeEqual(...args)),
  },
  trim: {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal(keys, operation, head, limits) {
      if (isOtherThan("list", keys, operation.key, head)) return "wrong-type";
      const isPossible =
        head === undefined || trimmingOf(keys.collections, head, operation, limits);
      return isPossible === undefined ? "too-many-keys" : undefined;
    },
    bound: unbounded,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      changed(collections, operation, limits) {
        const head = collections.headOf(operation.key);
        const trimming =
          head === undefined ? undefined : trimmingOf(collections, head, operation, limits);
        if (head === undefined || trimming === undefined) return 0;
        return trimming.isMoving ? head.length - trimming.removed : trimming.removed;
      },
      compared(collections, operation, limits) {
        const head = collections.headOf(operation.key);
        return head === undefined ? 0 : measuredBy(head, operation, limits);
      },
      copiedBytes(collections, operation, limits) {
        const head = collections.headOf(operation.key);
        if (head === undefined) return 0;
        return trimmingOf(collections, head, operation, limits)?.writtenBytes ?? 0;
      },
    },
    growth: noGrowth,
    execute: changing((lists, ...args) => lists.trim(...args)),
  },
};

/** An absent key is an empty list. */
function changing<One>(change: Change<ListOperations, One>): Execute<One> {
  return ({ lists, allowance, head, revision, moment }, operation) =>
    allowance.isOverdrawn
      ? OVERDRAWN
      : change(lists, operation, lists.begin(head, revision), revision, moment);
}

function isTooLarge(value: ByteRange, limits: CommandLimits): boolean {
  return lengthOf(value) > limits.elementBytesMax;
}

function allItems(collections: Collections, { key }: ListOperation<ByteRange>): number {
  return collections.headOf(key)?.length ?? 0;
}

function grownByItems(keys: KeyStores, key: ByteRange, lengths: readonly number[]): Grown {
  const created = keys.collections.find(key) === undefined ? 1 : 0;
  const headBytes = created * recordBytes(lengthOf(key), HEAD_BYTES);
  const bytes = lengths.reduce((sum, length) => sum + bytesOfItem(length), headBytes);
  return { key, bytes, keys: created, elements: lengths.length };
}

/** The two keys may have different quotas. */
function grownByMove(keys: KeyStores, move: Move): readonly Grown[] {
  const { key, to } = move;
  const length = keys.collections.headOf(key)?.length ?? 0;
  if (length === 0 || isSameKey(key, to)) return [];
  const moved = movedBytes(keys.collections, move);
  const isLast = length === 1;
  const left = isLast
    ? grownByRemoval(keys, key)
    : { key, bytes: -bytesOfItem(moved), keys: 0, elements: -1 };
  return [left, grownByItems(keys, to, [moved])];
}

function movedBytes(collections: Collections, { key, from }: Move): number {
  return itemLength(collections, key, from === "first" ? 0 : -1);
}

/** Only a large list can have a large item, so other lists are not searched. */
function bytesOfLargeMove({ collections }: KeyStores, move: Move): number {
  const head = collections.headOf(move.key);
  const isLarge = head?.kind === "list" && head.bytes > ENTRY_VALUE_BYTES_MAX;
  return isLarge ? movedBytes(collections, move) : 0;
}

function itemLength(collections: Collections, key: ByteRange, rank: number): number {
  const head = collections.headOf(key);
  if (head === undefined) return 0;
  const item = itemAt(collections.elements, head, rank < 0 ? head.length + rank : rank);
  return item === undefined ? 0 : lengthOf(item.valueBytes);
}
