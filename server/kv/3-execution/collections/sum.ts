/** Adds to the value of a field, or to a score. */
import { unreachable } from "../../../../raft/index.ts";
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { AddToElementOperation } from "../../2-commands/command/collection-operation.ts";
import type { Element } from "../../2-commands/results/result.ts";
import { partsOf, scoreOf } from "../formats/element.ts";
import { addDecimals } from "../numbers/decimal.ts";
import { integerOf, isInRange } from "../numbers/integer.ts";

type Sum = Omit<Element, "name">;

/** Returns the new value and score, or the reason for a refusal. An absent element counts as 0. */
export function sumOf(
  { of, by }: Pick<AddToElementOperation<ByteRange>, "by" | "of">,
  current: StoredRecord | undefined,
): Sum | "not-a-number" | "overflow" | "wrong-type" {
  if ((by.kind === "score") !== (of === "sorted-set")) return "wrong-type";
  switch (by.kind) {
    case "integer": {
      const integer = current === undefined ? 0n : integerOf(partsOf(current).value);
      if (integer === undefined) return "not-a-number";
      const sum = integer + by.amount;
      return isInRange(sum) ? { value: String(sum), score: 0 } : "overflow";
    }
    case "decimal": {
      const before = current === undefined ? "0" : textOf(partsOf(current).value);
      const value = addDecimals(before, textOf(by.amount));
      return value === undefined ? "not-a-number" : { value, score: 0 };
    }
    case "score": {
      const score = (current === undefined ? 0 : scoreOf(current)) + by.amount;
      // Infinity plus -Infinity is NaN.
      return Number.isNaN(score) ? "not-a-number" : { value: "", score };
    }
    default:
      return unreachable(by);
  }
}
