/**
 * The rows of the operations on values. Some of them also replace, move or delete a collection as a
 * whole.
 */

import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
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
import { addDecimals } from "../numbers/decimal.ts";
import type { Grown } from "../system/usage.ts";
import { allows, windowIn } from "../values/rate-window.ts";
import {
  appendRefusal,
  bytesUpTo,
  lengthAfter,
  lengthOfRecord,
  lengthsOfSources,
  lengthWithBit,
  lengthWithRange,
  setBitRefusal,
  setRangeRefusal,
  sumOf,
} from "../values/value-sizes.ts";
import {
  boundOfElements,
  boundOfWrite,
  growingValue,
  oneRecord,
  oneValue,
  unbounded,
} from "./bound.ts";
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
  bothKeys,
  EDITING,
  NO_COST,
  noGrowth,
  noKey,
  none,
  one,
  ownKey,
  READING,
  type Reason,
  type Rows,
  type TransactionCheck,
  wouldWrite,
  zero,
} from "./row.ts";
import { touchesBoth, touchesKey, touchesRange } from "./touched.ts";

/** The length of -9223372036854775808. */
const INTEGER_BYTES_MAX = 20;

export const VALUE_ROWS: Rows<ValueOperation<unknown>["kind"]> = {
  put: {
    rights: overwritesKey,
    writtenKeys: ownKey,
    named: one,
    touched: touchesKey,
    refusal: previousNeedsValue,
    bound: boundOfWrite,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      ofValues: (check, put) =>
        attachRefusal(check, put) ?? wouldWrite(lengthOf(put.value), check.left),
    },
    growth: (keys, { key, value }) => [grownByPut(keys, key, lengthOf(value))],
    execute: ({ values, revision }, operation) => values.put(operation, revision),
  },
  delete: {
    rights: overwritesKey,
    writtenKeys: ownKey,
    named: one,
    touched: touchesKey,
    refusal: previousNeedsValue,
    bound: boundOfWrite,
    createdBytes: zero,
    cost: NO_COST,
    growth: (keys, { key }) => [grownByRemoval(keys, key)],
    execute: ({ values, revision }, operation) => values.delete(operation, revision),
  },
  "delete-range": {
    rights: ({ start, end }) => [{ right: "write", keys: { start, end } }],
    writtenKeys: noKey,
    named: one,
    touched: touchesRange,
    refusal: none,
    bound: unbounded,
    createdBytes: zero,
    cost: { ...NO_COST, ofValues: wouldScan },
    // The freed space is not counted, because that would require reading the whole range.
    growth: noGrowth,
    execute: ({ values, revision }, operation) => values.deleteRange(operation, revision),
  },
  get: {
    ...READING,
    touched: touchesKey,
    refusal: needsValue,
    bound: oneValue,
    cost: NO_COST,
    execute: ({ values }, operation) => values.get(operation),
  },
  range: {
    ...READING,
    rights: ({ start, end }) => [{ right: "read", keys: { start, end } }],
    touched: touchesRange,
    refusal: none,
    bound: unbounded,
    cost: { ...NO_COST, ofValues: wouldScan },
    execute: ({ values }, operation) => values.range(operation),
  },
  add: {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: needsValue,
    bound: oneRecord,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      ofValues({ records, left }, operation) {
        const sum = sumOf(records, operation);
        return typeof sum === "string" ? sum : wouldWrite(INTEGER_BYTES_MAX, left);
      },
    },
    growth(keys, operation) {
      const sum = sumOf(keys.records, operation);
      return typeof sum === "string" ? [] : [grownByPut(keys, operation.key, String(sum).length)];
    },
    execute: ({ values, revision }, operation) => values.add(operation, revision),
  },
  append: {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: needsValue,
    bound: growingValue,
    createdBytes: zero,
    cost: {
      ...NO_COST,
      ofValues: (check, operation) =>
        appendRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, "end", lengthOf(operation.value)),
    },
    growth: (keys, append) => [grownByPut(keys, append.key, lengthAfter(keys.records, append))],
    execute: ({ values, revision }, operation) => values.append(operation, revision),
  },
  "add-decimal": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: needsValue,
    bound: oneValue,
    createdBytes: zero,
    cost: NO_COST,
    growth(keys, { key, by }) {
      const current = keys.records.find(key)?.valueBytes;
      const sum = addDecimals(current === undefined ? "0" : textOf(current), textOf(by));
      return sum === undefined ? [] : [grownByPut(keys, key, sum.length)];
    },
    execute: ({ values, revision }, operation) => values.addDecimal(operation, revision),
  },
  "set-range": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: needsValue,
    bound: growingValue,
    createdBytes: (keys, { key, offset }) => largeGap(keys, key, offset),
    cost: {
      ...NO_COST,
      ofValues: (check, operation) =>
        setRangeRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, operation.offset, lengthOf(operation.value)),
    },
    growth: (keys, set) => [grownByPut(keys, set.key, lengthWithRange(keys.records, set))],
    execute: ({ values, revision }, operation) => values.setRange(operation, revision),
  },
  "set-expiry": {
    rights: writesKey,
    writtenKeys: ownKey,
    named: one,
    touched: touchesKey,
    refusal: (_, { expiry }, head) =>
      head !== undefined && expiry.kind === "lease" ? "wrong-type" : undefined,
    bound: oneValue,
    createdBytes: zero,
    cost: { ...NO_COST, ofValues: (check, { key }) => wouldEdit(check, key, 0, 0) },
    growth: noGrowth,
    execute: ({ values, revision }, operation) => values.setExpiry(operation, revision),
  },
  copy: {
    rights: copiesKey,
    writtenKeys: ({ to }) => [to],
    named: one,
    touched: ({ key, to }) => [{ kind: "whole", key }, ...touchesKey({ key: to })],
    refusal(_keys, _operation, head, limits) {
      if (head === undefined) return undefined;
      const { elementsMax, writtenBytesMax } = limits;
      const isLarge = recordsOf(head) > elementsMax || head.bytes > writtenBytesMax;
      return isLarge ? "too-large" : undefined;
    },
    bound: unbounded,
    createdBytes: lengthOfValue,
    cost: {
      ...NO_COST,
      ofValues: rewritesValue,
      changed: (collections, { key }) => recordsOf(collections.headOf(key)),
      copiedBytes: (collections, { key }) => collections.headOf(key)?.bytes ?? 0,
    },
    growth: (keys, operation) => [grownByCopy(keys, operation)],
    execute: ({ values, revision }, operation) => values.copy(operation, revision),
  },
  rename: {
    rights: movesKey,
    writtenKeys: bothKeys,
    named: one,
    touched: touchesBoth,
    refusal: none,
    bound: oneValue,
    createdBytes: lengthOfValue,
    cost: { ...NO_COST, ofValues: rewritesValue },
    growth: (keys, rename) => [grownByCopy(keys, rename), grownByRemoval(keys, rename.key)],
    execute: ({ values, revision }, operation) => values.copy(operation, revision),
  },
  "set-bit": {
    ...EDITING,
    named: one,
    touched: touchesKey,
    refusal: needsValue,
    bound: growingValue,
    createdBytes: (keys, { key, offset }) => largeGap(keys, key, bytesUpTo(offset)),
    cost: {
      ...NO_COST,
      ofValues: (check, operation) =>
        setBitRefusal(check, operation, check.left.limits) ??
        wouldEdit(check, operation.key, bytesUpTo(operation.offset) - 1, 1),
    },
    growth: (keys, set) => [grownByPut(keys, set.key, lengthWithBit(keys.records, set))],
    execute: ({ values, revision }, operation) => values.setBit(operation, revision),
  },
  "combine-bits": {
    rights: ({ key, sources }) => [
      ...writesKey({ key }),
      ...sources.flatMap((source) => readsKey({ key: source })),
    ],
    writtenKeys: ownKey,
    named: ({ sources }) => sources.length,
    touched: ({ key, sources }) => [key, ...sources].flatMap((each) => touchesKey({ key: each })),
    refusal: ({ collections }, { sources }) =>
      sources.some((source) => collections.find(source) !== undefined) ? "wrong-type" : undefined,
    bound: unbounded,
    // Reading large sources is long work, too.
    createdBytes: ({ records }, operation) => lengthsOfSources(records, operation).total,
    cost: {
      ...NO_COST,
      ofValues: ({ records, left }, operation) =>
        wouldWrite(lengthsOfSources(records, operation).longest, left),
    },
    growth(keys, operation) {
      const { key } = operation;
      const { longest } = lengthsOfSources(keys.records, operation);
      return [longest === 0 ? grownByRemoval(keys, key) : grownByPut(keys, key, longest)];
    },
    execute: ({ values, revision }, operation) => values.combineBits(operation, revision),
  },
  "rate-limit": {
    rights: ({ key, labelKey }) => [
      ...writesAndReadsKey({ key }),
      ...writesAndReadsKey({ key: labelKey }),
    ],
    writtenKeys: ({ key, labelKey }) => [key, labelKey],
    named: one,
    touched: ({ key, labelKey }) => touchesBoth({ key, to: labelKey }),
    // The execution finds the reasons, so that a call looks its keys up only once.
    refusal: none,
    bound: () => boundOfElements(1),
    createdBytes: zero,
    cost: {
      ...NO_COST,
      ofValues(check, operation) {
        const window = windowIn(check, operation);
        return typeof window === "string" ? window : wouldWrite(2 * INTEGER_BYTES_MAX, check.left);
      },
    },
    growth(keys, operation) {
      const { key, labelKey, cost, windowMs } = operation;
      const window = windowIn(keys, operation);
      if (typeof window === "string" || !allows(window, operation)) return [];
      const counted = grownByPut(keys, key, String(window.count + cost).length);
      return window.isLabelled
        ? [counted]
        : [counted, grownByPut(keys, labelKey, String(windowMs).length)];
    },
    execute: ({ values, revision }, operation) => values.rateLimit(operation, revision),
  },
};

type Overwrite<Text = ByteRange> = OperationOf<"delete" | "put", Text>;

/** If the condition does not hold, the answer contains the record. */
export function mayShowRecord<Text>({ condition, wantPrevious }: Overwrite<Text>): boolean {
  return wantPrevious || condition.kind !== "none";
}

function overwritesKey<Text>(operation: Overwrite<Text>): readonly Access<Text>[] {
  return mayShowRecord(operation) ? writesAndReadsKey(operation) : writesKey(operation);
}

function lengthOfValue({ records }: KeyStores, { key }: CopyOperation<ByteRange>): number {
  return lengthOfRecord(records, key);
}

/** Returns the gap before `end` that an edit fills with zeros, if the gap can be large. */
function largeGap({ records }: KeyStores, key: ByteRange, end: number): number {
  return end > ENTRY_VALUE_BYTES_MAX ? end - lengthOfRecord(records, key) : 0;
}

function wouldScan(
  { records, left }: TransactionCheck,
  range: OperationOf<"delete-range" | "range">,
): Reason | undefined {
  let seen = 0;
  records.scan(range, ({ key }) => {
    seen += 1;
    left.keys -= weightOfKey(key);
    return seen < range.limit && left.keys >= 0;
  });
  return left.keys < 0 ? "too-many-keys" : undefined;
}

function needsValue(_keys: KeyStores, _operation: unknown, head?: Head): Reason | undefined {
  return head === undefined ? undefined : "wrong-type";
}

function previousNeedsValue(_: KeyStores, operation: Overwrite, head?: Head): Reason | undefined {
  return head !== undefined && operation.wantPrevious ? "wrong-type" : undefined;
}

function attachRefusal(
  { records, leases, left }: TransactionCheck,
  { key, expiry, keepsExpiry }: OperationOf<"put">,
): Reason | undefined {
  if (expiry.kind !== "lease") return undefined;
  if (keepsExpiry === true && records.find(key) !== undefined) return undefined;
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
