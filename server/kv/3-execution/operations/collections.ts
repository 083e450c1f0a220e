/** The rows of the operations that several kinds of collections have. */

import { type ByteRange, lengthOf, rangeOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type {
  CollectionOperation,
  ElementOf,
  ElementPick,
  OnCollection,
  Permission,
} from "../../2-commands/command/collection-operation.ts";
import type { OperationOf } from "../../2-commands/command/operation.ts";
import type { CollectionOperations } from "../collections/collection-operations.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import { grownByElement } from "../collections/element-sizes.ts";
import { countPicked, effortOf, isDropped, visitPicked, weightOf } from "../collections/picked.ts";
import { sumOf } from "../collections/sum.ts";
import { keyByName } from "../formats/element-key.ts";
import { HEAD_BYTES, isOtherThan, newHead, recordsPerElement } from "../formats/head.ts";
import { ELEMENT_ANSWER_BYTES } from "../limits/allowance.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Grown } from "../system/usage.ts";
import { boundOfElements, boundOfPick, oneRank, oneRecord } from "./bound.ts";
import { grownByRemoval } from "./grown.ts";
import {
  type Change,
  EDITING,
  type Execute,
  NO_COST,
  noGrowth,
  none,
  OVERDRAWN,
  one,
  READING,
  type Rows,
  zero,
} from "./row.ts";
import { touchesFields, touchesKey, touchesPicked, touchesWritten } from "./touched.ts";

export const COLLECTION_ROWS: Rows<CollectionOperation<unknown>["kind"]> = {
  elements: {
    ...READING,
    touched: touchesPicked,
    refusal(keys, { key, of, pick }, head, limits) {
      if (isOtherThan(of, keys, key, head)) return "wrong-type";
      return namesIn(pick) > limits.elementsMax ? "too-many-keys" : undefined;
    },
    bound: boundOfPick,
    cost: { ...NO_COST, compared: effortOfRead },
    execute: ({ elements, head }, operation) => elements.read(operation, head),
  },
  rank: {
    ...READING,
    touched: ({ key, of }) => [{ kind: of === "hash" ? "whole" : "key", key }],
    refusal: (keys, { key, of }, head) =>
      isOtherThan(of, keys, key, head) ? "wrong-type" : undefined,
    bound: oneRank,
    cost: { ...NO_COST, compared: effortOfRead },
    execute: ({ elements, head }, operation) => elements.rank(operation, head),
  },
  describe: {
    ...READING,
    touched: touchesKey,
    refusal: none,
    bound: oneRecord,
    cost: NO_COST,
    execute: ({ elements }, { key }) => elements.describe(key),
  },
  "set-elements": {
    ...EDITING,
    named: ({ elements }) => elements.length,
    touched: (operation) => touchesWritten(operation, operation.elements),
    refusal(keys, operation, head, limits) {
      const { key, of, replaces, elements } = operation;
      if (isOtherThan(of, keys, key, head) && replaces !== true) return "wrong-type";
      if (!isWritableByName(operation)) return "wrong-type";
      const records = elements.length * recordsPerElement(of);
      if (records > limits.elementsMax) return "too-many-keys";
      return elements.some((each) => isTooLarge(each, limits)) ? "too-large" : undefined;
    },
    bound: ({ elements }) => boundOfElements(elements.length),
    createdBytes: zero,
    cost: { ...NO_COST, changed: (_, { of, elements }) => elements.length * recordsPerElement(of) },
    growth(keys, operation) {
      const { key, replaces, elements } = operation;
      const grown = grownByElements(keys, operation, elements, replaces);
      return replaces === true ? [grown, grownByRemoval(keys, key)] : [grown];
    },
    execute: changing((elements, ...args) => elements.set(...args)),
  },
  "add-to-element": {
    ...EDITING,
    named: one,
    touched: ({ key, name }) => touchesFields(key, [name]),
    refusal(keys, operation, head, limits) {
      const { key, of, name } = operation;
      if (isOtherThan(of, keys, key, head) || !isWritableByName(operation)) return "wrong-type";
      return lengthOf(name) > limits.elementBytesMax ? "too-large" : undefined;
    },
    bound: oneRecord,
    createdBytes: zero,
    cost: { ...NO_COST, changed: () => 1 },
    growth(keys, operation) {
      const { key, of, name } = operation;
      const { collections } = keys;
      const head = collections.headOf(key);
      if (head !== undefined && head.kind !== of) return [];
      const current = head && collections.elements.find(keyByName(head.id, name));
      const sum = sumOf(operation, current);
      if (typeof sum === "string") return [];
      const element = { name, value: rangeOf(sum.value), score: sum.score };
      return [grownByElements(keys, operation, [element])];
    },
    execute: changing((elements, ...args) => elements.add(...args)),
  },
  take: {
    ...EDITING,
    named: ({ pick }) => (pick.by === "name" ? pick.names.length : 1),
    touched: touchesPicked,
    refusal(keys, { key, of, pick }, head, limits) {
      // Streams are only changed by operations of their own.
      if (isOtherThan(of, keys, key, head) || of === "stream") return "wrong-type";
      const records = namesIn(pick) * recordsPerElement(of);
      return records > limits.elementsMax ? "too-many-keys" : undefined;
    },
    bound: boundOfPick,
    createdBytes: zero,
    cost: { ...NO_COST, changed: countTaken, takenBytes: bytesTaken },
    growth: noGrowth,
    execute: changing((elements, ...args) => elements.take(...args)),
  },
};

/** An absent key is an empty collection. */
function changing<One extends OnCollection<ByteRange>>(
  change: Change<CollectionOperations, One>,
): Execute<One> {
  return ({ elements, allowance, head, revision, moment }, operation) =>
    allowance.isOverdrawn
      ? OVERDRAWN
      : change(elements, operation, head ?? newHead(operation.of, revision), revision, moment);
}

/**
 * Lists cannot be written by name, since their items have places, and streams have operations of
 * their own. The conditions "greater" and "less" apply only to scores.
 */
function isWritableByName({ of, than }: OnCollection<ByteRange> & Permission): boolean {
  return of !== "list" && of !== "stream" && (than === "any" || of === "sorted-set");
}

/** Each name is looked up, whether it exists or not. */
function namesIn(pick: ElementPick<ByteRange>): number {
  return pick.by === "name" ? pick.names.length : 0;
}

export function isTooLarge(
  { name, value }: Omit<ElementOf<ByteRange>, "score">,
  limits: CommandLimits,
): boolean {
  return lengthOf(name) + lengthOf(value) > limits.elementBytesMax;
}

function effortOfRead(
  collections: Collections,
  read: OperationOf<"elements" | "rank">,
  limits: CommandLimits,
): number {
  return effortOf(read, collections.headOf(read.key), limits);
}

function countTaken(
  collections: Collections,
  { key, pick }: OperationOf<"take">,
  limits: CommandLimits,
): number {
  const head = collections.headOf(key);
  if (head === undefined) return 0;
  // Looking up an absent name costs about as much as removing an element.
  const each = weightOf(pick, head, limits);
  if (pick.by === "name") return pick.names.length * each;
  const count = countPicked(collections, head, pick);
  return isDropped(head, pick, count, limits) ? 0 : count * each;
}

function bytesTaken(
  collections: Collections,
  { key, pick, shows }: OperationOf<"take">,
  limits: CommandLimits,
): number {
  const head = collections.headOf(key);
  let bytes = 0;
  if (head === undefined || shows === "count") return bytes;
  visitPicked(collections, head, pick, limits, shows, (element) => {
    bytes += ELEMENT_ANSWER_BYTES + (element?.name.length ?? 0) + (element?.value.length ?? 0);
    return bytes <= limits.answerBytesMax;
  });
  return bytes;
}

/** An element that is named twice counts twice, so the result is never too low. */
function grownByElements(
  { collections }: KeyStores,
  { key, of }: OnCollection<ByteRange>,
  elements: readonly ElementOf<ByteRange>[],
  replaces = false,
): Grown {
  if (elements.length === 0) return { key, bytes: 0, keys: 0 };
  const head = replaces ? undefined : collections.headOf(key);
  const created = head === undefined ? 1 : 0;
  let bytes = created * recordBytes(lengthOf(key), HEAD_BYTES);
  let records = 0;
  for (const element of elements) {
    const grown = grownByElement(collections, of, head, element);
    bytes += grown.bytes;
    records += grown.records;
  }
  return { key, bytes, keys: created, elements: records };
}
