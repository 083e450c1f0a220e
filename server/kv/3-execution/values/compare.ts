/** Checks the conditions of commands. */
import { unreachable } from "../../../../raft/index.ts";
import { type ByteRange, compareRanges, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { KeysLeft, StoredRecord } from "../../1-store/records/record-store.ts";
import type {
  Compare,
  CompareOperator,
  Condition,
  Range,
} from "../../2-commands/command/operation.ts";
import type { FailedCompare, Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { compareDecimals, DECIMAL_LENGTH_MAX } from "../numbers/decimal.ts";
import { contentOf, isContainer } from "./json-string.ts";
import { isSameJson } from "./same-json.ts";

/** Checks the condition of a single write. `head` is given if the key holds a collection. */
export function isMet(
  condition: Condition,
  current: StoredRecord | undefined,
  head?: StoredRecord | undefined,
): boolean {
  if (head !== undefined) return condition.kind !== "value" && isMet(condition, head);
  switch (condition.kind) {
    case "none":
      return true;
    case "exists":
      return current !== undefined;
    case "absent":
      return current === undefined;
    case "revision":
      return current !== undefined && current.revision === condition.revision;
    case "value":
      return current !== undefined && textOf(current.valueBytes) === condition.value;
    default:
      return unreachable(condition);
  }
}

/**
 * Returns whether the condition holds, or why that is unknown. A collection has revisions and a
 * version like any record, but no value.
 */
export function holds(
  keys: KeyStores,
  compare: Compare,
  left: KeysLeft,
  hasStrictConditions = false,
): boolean | Refused["reason"] {
  const { records, collections } = keys;
  const numbersOf = (key: ByteRange): StoredRecord | undefined =>
    records.find(key) ?? collections.find(key);
  switch (compare.kind) {
    case "revision":
      return isOrdered((numbersOf(compare.key)?.revision ?? 0) - compare.operand, compare);
    case "create-revision":
      return isOrdered((numbersOf(compare.key)?.createRevision ?? 0) - compare.operand, compare);
    case "version":
      return isOrdered((numbersOf(compare.key)?.version ?? 0) - compare.operand, compare);
    case "value": {
      const current = records.find(compare.key);
      if (current === undefined) return compare.operator === "!=";
      if (hasStrictConditions && ordersContainer(current, compare)) return "orders-json";
      const content = hasStrictConditions ? contentOf(current, compare.operand) : undefined;
      if (hasStrictConditions && isEquality(compare) && isSameJson(current, compare.operand))
        return isOrdered(0, compare);
      const value = content ?? current.valueBytes;
      const byBytes = isOrdered(compareRanges(value, compare.operand), compare);
      return hasStrictConditions && asNumerals(value, compare) === !byBytes ? "numerals" : byBytes;
    }
    case "number": {
      const current = records.find(compare.key);
      if (hasStrictConditions && isEquality(compare))
        return isOrdered(current && isNumber(current, compare.operand) ? 0 : 1, compare);
      if (current === undefined)
        return collections.find(compare.key) === undefined ? false : "not-comparable";
      const order = orderOfNumber(current, compare.operand);
      return order === undefined ? "not-comparable" : isOrdered(order, compare);
    }
    case "exists":
      return (numbersOf(compare.key) !== undefined) === compare.operand;
    case "unchanged-since":
      if (hasStrictConditions && compare.revision > records.revision) return "future-revision";
      return isUnchanged(keys, compare, compare.revision, left);
    default:
      return unreachable(compare);
  }
}

/** Describes a condition that does not hold. Called before the transaction changes anything. */
export function failureOf(
  { records, collections }: KeyStores,
  compare: Compare,
  at: number,
): FailedCompare {
  const record = "key" in compare && (records.find(compare.key) ?? collections.find(compare.key));
  return { at, keys: keysComparedBy(compare), createRevision: record ? record.createRevision : 0 };
}

export function keysComparedBy(compare: Compare): FailedCompare["keys"] {
  if ("key" in compare) return { key: textOf(compare.key) };
  return { start: textOf(compare.start), end: compare.end && textOf(compare.end) };
}

function isEquality({ operator }: { readonly operator: CompareOperator }): boolean {
  return operator === "=" || operator === "!=";
}

type TextCompare = { readonly operator: CompareOperator; readonly operand: ByteRange };

/** The bracket of a JSON object or list would decide, whatever the field that the caller means. */
function ordersContainer({ type, valueBytes }: StoredRecord, compare: TextCompare): boolean {
  if (type !== "json" || isEquality(compare) || lengthOf(compare.operand) === 0) return false;
  return isContainer(valueBytes) && !isContainer(compare.operand);
}

/** An exponent needs its sign, since "12e4" is more likely an id in hexadecimal digits. */
const NUMERAL = /^[-+]?\d*\.?\d+(?:e[-+]\d+)?$/iu;

/** Returns whether an ordering would hold for numbers, if both sides are numerals. */
function asNumerals(value: ByteRange, compare: TextCompare): boolean | undefined {
  const { operand } = compare;
  if (isEquality(compare)) return undefined;
  if (Math.max(lengthOf(value), lengthOf(operand)) > DECIMAL_LENGTH_MAX) return undefined;
  const left = textOf(value).trim();
  const right = textOf(operand).trim();
  const order =
    NUMERAL.test(left) && NUMERAL.test(right) ? compareDecimals(left, right) : undefined;
  return order === undefined ? undefined : isOrdered(order, compare);
}

/** Whether the record has this number in any spelling, also as a line or in a JSON string. */
function isNumber(record: StoredRecord, operand: ByteRange): boolean {
  if (lengthOf(record.valueBytes) > DECIMAL_LENGTH_MAX) return false;
  const text = textOf(contentOf(record, operand) ?? record.valueBytes);
  return compareDecimals(text.trim(), textOf(operand)) === 0;
}

/** JSON is stored as it was sent, so a number may have white space around it. */
function orderOfNumber({ valueBytes, type }: StoredRecord, operand: ByteRange): number | undefined {
  if (lengthOf(valueBytes) > DECIMAL_LENGTH_MAX) return undefined;
  const text = textOf(valueBytes);
  return compareDecimals(type === "json" ? text.trim() : text, textOf(operand));
}

export function isOrdered(
  order: number,
  { operator }: { readonly operator: CompareOperator },
): boolean {
  switch (operator) {
    case "=":
      return order === 0;
    case "!=":
      return order !== 0;
    case "<":
      return order < 0;
    case ">":
      return order > 0;
    case "<=":
      return order <= 0;
    case ">=":
      return order >= 0;
    default:
      return unreachable(operator);
  }
}

function isUnchanged(
  { records, collections }: KeyStores,
  range: Range<ByteRange>,
  revision: number,
  left: KeysLeft,
): boolean | Refused["reason"] {
  if (revision < records.compactedRevision) return "compacted";
  const ofValues = records.isUnchanged(range, revision, left);
  const answer =
    ofValues === true ? collections.heads.isUnchanged(range, revision, left) : ofValues;
  return answer === "unknown" ? "too-many-keys" : answer;
}
