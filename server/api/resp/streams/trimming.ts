/** The options of XADD and XTRIM that say which entries go: `MAXLEN ~ 1000 LIMIT 100`. */
import type { ByteString, Trim } from "../../../kv/index.ts";
import { type Action, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from "../action.ts";
import { safeInteger } from "../wire/numbers.ts";
import { INVALID_ID, idFrom } from "./ids.ts";

const NO_LIMIT = 0xffff_ffff;
/** As in Redis: a hundred times the entries that it stores together. */
const ABOUT_MAX = 10_000;

interface Parsed {
  readonly trim: Trim | undefined;
  /** Where the next words are. */
  readonly at: number;
}

export function isTrimming(word: string): boolean {
  return word === "maxlen" || word === "minid" || word === "limit";
}

interface Threshold {
  readonly length?: number;
  readonly id?: ByteString;
}

function thresholdFrom(name: string, word: ByteString | undefined): Threshold | Action {
  if (name === "minid") {
    const id = idFrom(word);
    return id === undefined ? INVALID_ID : { id };
  }
  const length = safeInteger(word);
  if (length === undefined) return NOT_AN_INTEGER;
  return length < 0 ? fail("ERR The MAXLEN argument must be >= 0.") : { length };
}

/** Parses from the first of these options to the end of them, which XADD has before the id. */
export function parseTrim(
  words: readonly ByteString[],
  from: number,
  isAdding: boolean,
): Parsed | Action {
  let at = from;
  let threshold: Threshold | undefined;
  let isAbout = false;
  let limit: number | undefined;
  while (at < words.length) {
    const name = words[at]?.toLowerCase() ?? "";
    const isLast = at + 1 >= words.length;
    if (!isTrimming(name) || isLast) {
      if (isAdding) break;
      return SYNTAX_ERROR;
    }
    at += 1;
    if (name === "limit") {
      limit = safeInteger(words[at]);
      if (limit === undefined) return NOT_AN_INTEGER;
      if (limit < 0) return fail("ERR The LIMIT argument must be >= 0.");
    } else {
      if (threshold !== undefined) {
        return fail(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
        );
      }
      const sign = at + 1 < words.length ? words[at] : undefined;
      isAbout = sign === "~";
      if (isAbout || sign === "=") at += 1;
      const parsed = thresholdFrom(name, words[at]);
      if ("kind" in parsed) return parsed;
      threshold = parsed;
    }
    at += 1;
  }
  const refusal = refusalOf(threshold !== undefined, isAbout, limit);
  if (refusal !== undefined) return refusal;
  // The next entries remove what XADD leaves. Who only trims expects that all go.
  const usual = isAbout && isAdding ? ABOUT_MAX : NO_LIMIT;
  const most = limit === undefined ? usual : limit === 0 ? NO_LIMIT : Math.min(limit, NO_LIMIT);
  if (threshold?.id !== undefined) return { trim: { by: "id", id: threshold.id, limit: most }, at };
  const { length = 0 } = threshold ?? {};
  return { trim: threshold && { by: "length", length, limit: most }, at };
}

function refusalOf(
  hasThreshold: boolean,
  isAbout: boolean,
  limit: number | undefined,
): Action | undefined {
  if (limit !== undefined && !hasThreshold) {
    return fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  return limit !== undefined && !isAbout
    ? fail("ERR syntax error, LIMIT cannot be used without the special ~ option")
    : undefined;
}
