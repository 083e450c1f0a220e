/** The parts of sorted sets that commands name: by rank, by score, or by name. */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { double } from "../wire/doubles.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Picked } from "./elements.ts";

const NOT_A_FLOAT = fail("ERR min or max is not a float");
const NOT_A_NAME = fail("ERR min or max not valid string range item");
const NO_LIMIT = fail(
  "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
);
const NO_SCORES = fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
/** A count that selects all elements. */
export const EVERYTHING = 2 ** 32 - 1;

export type Order = "rank" | "score" | "lex";

export interface Slice {
  readonly reverse: boolean;
  /** How many elements are left out at the beginning. If negative, there are none left. */
  readonly offset: number;
  /** Negative for all. */
  readonly count: number;
}

export const WHOLE: Slice = { reverse: false, offset: 0, count: -1 };

interface Bound<Value> {
  readonly value: Value;
  readonly isOpen: boolean;
}

function scoreBound(word: ByteString | undefined): Bound<number> | undefined {
  if (word === undefined) return undefined;
  const isOpen = word.startsWith("(");
  const text = isOpen ? word.slice(1) : word;
  // As in Redis, an empty text is 0, and leading spaces do not matter.
  const value = text === "" ? 0 : double(text.trimStart());
  return value === undefined ? undefined : { value, isOpen };
}

/** `end`: beyond all names, in one direction or the other. */
function nameBound(word: ByteString | undefined): Bound<ByteString> | "-" | "+" | undefined {
  if (word === "-" || word === "+") return word;
  const [mark] = word ?? "";
  if (word === undefined || (mark !== "[" && mark !== "(")) return undefined;
  return { value: word.slice(1), isOpen: mark === "(" };
}

function sliceOf({ reverse, offset, count }: Slice) {
  const isEmpty = offset < 0 || count === 0;
  const limit = isEmpty ? 0 : count < 0 ? EVERYTHING : Math.min(count, EVERYTHING);
  return { reverse, offset: Math.min(Math.max(0, offset), EVERYTHING), limit };
}

/** `first` and `last` are in the order of the reply: with `reverse`, the greater one is first. */
export function pickBetween(
  order: Order,
  [first, last]: readonly [first: ByteString | undefined, last: ByteString | undefined],
  slice: Slice,
): Picked | Action {
  const { reverse } = slice;
  const [low, high] = reverse ? [last, first] : [first, last];
  if (order === "rank") {
    const from = placeIn(first);
    const to = placeIn(last);
    if (from === undefined || to === undefined) return NOT_AN_INTEGER;
    return { by: "rank", first: from, last: to, reverse };
  }
  if (order === "score") {
    const min = scoreBound(low);
    const max = scoreBound(high);
    if (min === undefined || max === undefined) return NOT_A_FLOAT;
    const { offset, limit } = sliceOf(slice);
    return {
      by: "score",
      min: min.value,
      max: max.value,
      isMinOpen: min.isOpen,
      isMaxOpen: max.isOpen,
      reverse,
      offset,
      limit,
    };
  }
  const min = nameBound(low);
  const max = nameBound(high);
  if (min === undefined || max === undefined) return NOT_A_NAME;
  const isEmpty = min === "+" || max === "-";
  return {
    by: "lex",
    min: typeof min === "string" ? undefined : min.value,
    max: typeof max === "string" ? undefined : max.value,
    isMinOpen: typeof min !== "string" && min.isOpen,
    isMaxOpen: typeof max !== "string" && max.isOpen,
    ...sliceOf(isEmpty ? { ...slice, count: 0 } : slice),
  };
}

export interface RangeOptions {
  readonly pick: Picked;
  readonly withScores: boolean;
}

/** The options that the name of a command implies. ZRANGE takes them as arguments. */
export interface Fixed {
  readonly order: Order;
  readonly reverse: boolean;
}

interface Asked {
  readonly fixed?: Fixed | undefined;
  /** Whether the reply can have scores. */
  readonly mayHaveScores: boolean;
}

/** Parses both ends of a range, and the options behind them. */
export function rangeOf(
  [first, last, ...words]: readonly ByteString[],
  { fixed, mayHaveScores }: Asked,
): RangeOptions | Action {
  let order = fixed?.order;
  let reverse = fixed?.reverse ?? false;
  let limit: readonly [offset: number, count: number] | undefined;
  let withScores = false;
  for (let at = 0; at < words.length; at += 1) {
    const name = words[at]?.toUpperCase();
    if (name === "WITHSCORES" && mayHaveScores) withScores = true;
    else if (name === "LIMIT" && at + 2 < words.length) {
      const offset = placeIn(words[at + 1]);
      const count = placeIn(words[at + 2]);
      if (offset === undefined || count === undefined) return NOT_AN_INTEGER;
      limit = [offset, count];
      at += 2;
    } else if (fixed === undefined && name === "REV") reverse = true;
    else if (fixed === undefined && order === undefined && name === "BYSCORE") order = "score";
    else if (fixed === undefined && order === undefined && name === "BYLEX") order = "lex";
    else return SYNTAX_ERROR;
  }
  const chosen = order ?? "rank";
  const [offset, count] = limit ?? [0, -1];
  if (count !== -1 && chosen === "rank") return NO_LIMIT;
  if (withScores && chosen === "lex") return NO_SCORES;
  const pick = pickBetween(chosen, [first, last], { reverse, offset, count });
  return "by" in pick ? { pick, withScores } : pick;
}
