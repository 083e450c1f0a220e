/**
 * The rows of the operations on values. Some of them also replace, move or delete a collection as a
 * whole.
 */

import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { weightOfKey } from "../../1-store/records/key-length.ts";
import { costOfEdit } from "../../1-store/records/large-value.ts";
import type {
  CopyOperation,
  OperationOf,
  ValueOperation,
} from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { bytesOfCollection, type Head, headIn, recordsOf } from "../formats/head.ts";
import type { BlockSize } from "../level-5/block-size.ts";
import { addDecimals } from "../numbers/decimal.ts";
import type { Grown } from "../system/usage.ts";
import {
  appendRefusal,
  bytesUpTo,
  lengthAfter,
  lengthOfRecord,
  lengthWithBit,
  lengthWithRange,
  setBitRefusal,
  setRangeRefusal,
  sumOf,
} from "../values/value-sizes.ts";
import { boundOfWrite, growingValue, oneRecord, oneValue, unbounded } from "./bound.ts";
import { grownByPut, grownByRemoval } from "./grown.ts";
import {
  type Access,
  copiesKey,
  movesKey,
  readsKey,
  writesAndReadsKey,
  writesKey,
} from "./rights.ts";
import {
  NO_ELEMENTS,
  noGrowth,
  none,
  type Reason,
  type Rows,
  type TransactionCheck,
  type ValueCost,
  wouldWrite,
  zero,
} from "./row.ts";

/** The length of -9223372036854775808. */
const INTEGER_BYTES_MAX = 20;
/** The maximum length of a decimal number, including fractions. */
const NUMBER_BYTES_MAX = 160;

/** In a block, a range returns the records that fit, and says whether there are more. */
const RANGE_COST: ValueCost<OperationOf<"delete-range" | "range">> = {
  inTransaction({ records, left }, range) {
    let seen = 0;
    records.scan(range, ({ key }) => {
      seen += 1;
      left.keys -= weightOfKey(key);
      return seen < range.limit && left.keys >= 0;
    });
    return left.keys < 0 ? "too-many-keys" : undefined;
  },
  inBlock: none,
};

const COPY_COST: ValueCost<CopyOperation<ByteRange>> = {
  inTransaction: rewritesValue,
  inBlock(size, { kind, key, to, isReplacing }) {
    const length = size.lengthOf(key);
    size.writtenBytes += length;
    if (!isReplacing) size.answeredBytes += size.lengthOf(to);
    size.becomes(to, length, isReplacing);
    if (kind === "rename") size.becomes(key, 0, isReplacing);
  },
};

export const VALUE_ROWS: Rows<ValueOperation<unknown>["kind"]> = {
  put: {
    rights: overwritesKey,
    refusal: previousNeedsValue,
    bound: boundOfWrite,
    valueCost: {
      inTransaction: (check, put) =>
        attachRefusal(check, put) ?? wouldWrite(lengthOf(put.value), check.left),
      inBlock: (size, put) => overwrites(size, put, lengthOf(put.value)),
    },
    elementCost: NO_ELEMENTS,
    growth: (keys, { key, value }) => [grownByPut(keys, key, lengthOf(value))],
    execute: ({ values, revision }, operation) => values.put(operation, revision),
  },
  delete: {
    rights: overwritesKey,
    refusal: previousNeedsValue,
    bound: boundOfWrite,
    valueCost: { inTransaction: none, inBlock: (size, deletion) => overwrites(size, deletion, 0) },
    elementCost: NO_ELEMENTS,
    growth: (keys, { key }) => [grownByRemoval(keys, key)],
    execute: ({ values, revision }, operation) => values.delete(operation, revision),
  },
  "delete-range": {
    rights: ({ start, end }) => [{ right: "write", keys: { start, end } }],
    refusal: none,
    bound: unbounded,
    valueCost: RANGE_COST,
    elementCost: NO_ELEMENTS,
    // The freed space is not counted, because that would require reading the whole range.
    growth: noGrowth,
    execute: ({ values, revision }, operation) => values.deleteRange(operation, revision),
  },
  get: {
    rights: readsKey,
    refusal: needsValue,
    bound: oneValue,
    valueCost: {
      inTransaction: none,
      inBlock(size, { key }) {
        size.answeredBytes += size.lengthOf(key);
      },
    },
    elementCost: NO_ELEMENTS,
    growth: noGrowth,
    execute: ({ values }, operation) => values.get(operation),
  },
  range: {
    rights: ({ start, end }) => [{ right: "read", keys: { start, end } }],
    refusal: none,
    bound: unbounded,
    valueCost: RANGE_COST,
    elementCost: NO_ELEMENTS,
    growth: noGrowth,
    execute: ({ values }, operation) => values.range(operation),
  },
  add: {
    rights: writesAndReadsKey,
    refusal: needsValue,
    bound: oneRecord,
    valueCost: {
      inTransaction({ records, left }, operation) {
        const sum = sumOf(records, operation);
        return typeof sum === "string" ? sum : wouldWrite(INTEGER_BYTES_MAX, left);
      },
      inBlock: (size, { key }) => size.grows(key, NUMBER_BYTES_MAX),
    },
    elementCost: NO_ELEMENTS,
    growth(keys, operation) {
      const sum = sumOf(keys.records, operation);
      return typeof sum === "string" ? [] : [grownByPut(keys, operation.key, String(sum).length)];
    },
    execute: ({ values, revision }, operation) => values.add(operation, revision),
  },
  append: {
    rights: writesAndReadsKey,
    refusal: needsValue,
    bound: growingValue,
    valueCost: {
      inTransaction: (check, operation) =>
        appendRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, "end", lengthOf(operation.value)),
      inBlock: (size, { key, value }) => size.grows(key, size.lengthOf(key) + lengthOf(value)),
    },
    elementCost: NO_ELEMENTS,
    growth: (keys, append) => [grownByPut(keys, append.key, lengthAfter(keys.records, append))],
    execute: ({ values, revision }, operation) => values.append(operation, revision),
  },
  "add-decimal": {
    rights: writesAndReadsKey,
    refusal: needsValue,
    bound: oneValue,
    valueCost: {
      inTransaction: none,
      inBlock: (size, { key }) => size.grows(key, NUMBER_BYTES_MAX),
    },
    elementCost: NO_ELEMENTS,
    growth(keys, { key, by }) {
      const current = keys.records.find(key)?.valueBytes;
      const sum = addDecimals(current === undefined ? "0" : textOf(current), textOf(by));
      return sum === undefined ? [] : [grownByPut(keys, key, sum.length)];
    },
    execute: ({ values, revision }, operation) => values.addDecimal(operation, revision),
  },
  "set-range": {
    rights: writesAndReadsKey,
    refusal: needsValue,
    bound: growingValue,
    valueCost: {
      inTransaction: (check, operation) =>
        setRangeRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, operation.offset, lengthOf(operation.value)),
      inBlock: (size, { key, offset, value }) => size.grows(key, offset + lengthOf(value)),
    },
    elementCost: NO_ELEMENTS,
    growth: (keys, set) => [grownByPut(keys, set.key, lengthWithRange(keys.records, set))],
    execute: ({ values, revision }, operation) => values.setRange(operation, revision),
  },
  "set-expiry": {
    rights: writesKey,
    refusal: (_, { expiry }, head) =>
      head !== undefined && expiry.kind === "lease" ? "wrong-type" : undefined,
    bound: oneValue,
    valueCost: {
      inTransaction: (check, { key }) => wouldEdit(check, key, 0, 0),
      inBlock(size, { key, when }) {
        size.writtenBytes += size.lengthOf(key);
        if (when !== "always") size.answeredBytes += size.lengthOf(key);
      },
    },
    elementCost: NO_ELEMENTS,
    growth: noGrowth,
    execute: ({ values, revision }, operation) => values.setExpiry(operation, revision),
  },
  copy: {
    rights: copiesKey,
    refusal(_keys, _operation, head, limits) {
      if (head === undefined) return undefined;
      const { elementsMax, writtenBytesMax } = limits;
      const isLarge = recordsOf(head) > elementsMax || head.bytes > writtenBytesMax;
      return isLarge ? "too-large" : undefined;
    },
    bound: unbounded,
    valueCost: COPY_COST,
    elementCost: {
      changed: (collections, { key }) => recordsOf(collections.headOf(key)),
      compared: zero,
      copiedBytes: (collections, { key }) => collections.headOf(key)?.bytes ?? 0,
      takenBytes: zero,
    },
    growth: (keys, operation) => [grownByCopy(keys, operation)],
    execute: ({ values, revision }, operation) => values.copy(operation, revision),
  },
  rename: {
    rights: movesKey,
    refusal: none,
    bound: oneValue,
    valueCost: COPY_COST,
    // The elements stay where they are.
    elementCost: NO_ELEMENTS,
    growth: (keys, rename) => [grownByCopy(keys, rename), grownByRemoval(keys, rename.key)],
    execute: ({ values, revision }, operation) => values.copy(operation, revision),
  },
  "set-bit": {
    rights: writesAndReadsKey,
    refusal: needsValue,
    bound: growingValue,
    valueCost: {
      inTransaction: (check, operation) =>
        setBitRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, bytesUpTo(operation.offset) - 1, 1),
      inBlock: (size, { key, offset }) => size.grows(key, bytesUpTo(offset)),
    },
    elementCost: NO_ELEMENTS,
    growth: (keys, set) => [grownByPut(keys, set.key, lengthWithBit(keys.records, set))],
    execute: ({ values, revision }, operation) => values.setBit(operation, revision),
  },
};

type Overwrite<Text = ByteRange> = OperationOf<"delete" | "put", Text>;

/** If the condition does not hold, the answer contains the record. */
function mayShowRecord<Text>({ condition, wantPrevious }: Overwrite<Text>): boolean {
  return wantPrevious || condition.kind !== "none";
}

function overwritesKey<Text>(operation: Overwrite<Text>): readonly Access<Text>[] {
  return mayShowRecord(operation) ? writesAndReadsKey(operation) : writesKey(operation);
}

function overwrites(size: BlockSize, operation: Overwrite, length: number): void {
  const { key, condition } = operation;
  if (mayShowRecord(operation)) size.answeredBytes += size.lengthOf(key);
  size.becomes(key, length, condition.kind === "none");
}

function needsValue(_keys: KeyStores, _operation: unknown, head?: Head): Reason | undefined {
  return head === undefined ? undefined : "wrong-type";
}

function previousNeedsValue(_: KeyStores, operation: Overwrite, head?: Head): Reason | undefined {
  return head !== undefined && operation.wantPrevious ? "wrong-type" : undefined;
}

function attachRefusal(
  { records, leases, left }: TransactionCheck,
  { key, expiry }: OperationOf<"put">,
): Reason | undefined {
  if (expiry.kind !== "lease") return undefined;
  const { lease } = expiry;
  const isAttached = records.find(key)?.lease === lease;
  const more = (left.attached.get(lease) ?? 0) + (isAttached ? 0 : 1);
  left.attached.set(lease, more);
  return leases.refusalOf(lease, more);
}

function rewritesValue(
  { records, left }: TransactionCheck,
  { key }: OperationOf<"copy">,
): Reason | undefined {
  return wouldWrite(lengthOfRecord(records, key), left);
}

function wouldEdit(
  { records, left }: Pick<TransactionCheck, "left" | "records">,
  key: ByteRange,
  offset: number | "end",
  count: number,
): Reason | undefined {
  const length = lengthOfRecord(records, key);
  return wouldWrite(costOfEdit(records, length, offset === "end" ? length : offset, count), left);
}

function grownByCopy(keys: KeyStores, { key, to }: CopyOperation<ByteRange>): Grown {
  const head = keys.collections.find(key);
  if (head === undefined) return grownByPut(keys, to, lengthOfRecord(keys.records, key));
  const replaced = grownByRemoval(keys, to);
  const copied = bytesOfCollection(head) + lengthOf(to) - lengthOf(key);
  const elements = recordsOf(headIn(head.valueBytes)) + (replaced.elements ?? 0);
  return { key: to, bytes: copied + replaced.bytes, keys: 1 + replaced.keys, elements };
}
