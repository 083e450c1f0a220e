/**
 * LCS: the longest common subsequence of two values. It needs time and memory for the product of
 * their lengths, so this is limited, and the work is done in steps.
 */
import type { ByteString } from "../../../kv/index.ts";
import { keyScope } from "../../due/shown.ts";
import {
  type Action,
  fail,
  type LongDone,
  type LongSurroundings,
  SYNTAX_ERROR,
} from "../action.ts";
import { placeIn } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";

/** The number of compared pairs of bytes, as for two values of 2,048 bytes. */
export const PAIRS_MAX = 2 ** 22;
/** The number of pairs in one step, which takes a few hundred microseconds. */
const STEP_PAIRS = 2 ** 17;

interface Options {
  readonly wants: "text" | "length" | "matches";
  readonly matchBytesMin: number;
  readonly isWithLength: boolean;
}

function optionsOf(words: readonly ByteString[]): Options | Action {
  let isLength = false;
  let isMatches = false;
  let isWithLength = false;
  let matchBytesMin = 0;
  for (let at = 0; at < words.length; at += 1) {
    const name = words[at]?.toUpperCase();
    if (name === "LEN") isLength = true;
    else if (name === "IDX") isMatches = true;
    else if (name === "WITHMATCHLEN") isWithLength = true;
    else if (name === "MINMATCHLEN" && at + 1 < words.length) {
      at += 1;
      const least = placeIn(words[at]);
      if (least === undefined) return fail("ERR value is not an integer or out of range");
      matchBytesMin = Math.max(0, least);
    } else return SYNTAX_ERROR;
  }
  if (isLength && isMatches) {
    return fail("ERR If you want both the length and indexes, please just use IDX.");
  }
  const wants = isMatches ? "matches" : isLength ? "length" : "text";
  return { wants, matchBytesMin, isWithLength };
}

/** A run of equal bytes, with its beginning in both values. */
interface Match {
  readonly a: number;
  readonly b: number;
  readonly length: number;
}

/** Computes row by row the length of the longest common subsequence of the beginnings. */
class Comparison {
  readonly #a: ByteString;
  readonly #b: ByteString;
  #row: Uint32Array;
  #before: Uint32Array;
  /** One bit for each pair: whether it is better to skip the byte of `a`. */
  readonly #choices: Uint8Array;
  #rows = 0;

  constructor(a: ByteString, b: ByteString) {
    this.#a = a;
    this.#b = b;
    this.#row = new Uint32Array(b.length + 1);
    this.#before = new Uint32Array(b.length + 1);
    this.#choices = new Uint8Array(Math.ceil((a.length * b.length) / 8));
  }

  get length(): number {
    return this.#row[this.#b.length] ?? 0;
  }

  /** Computes more rows. Returns true after the last one. */
  step(): boolean {
    const a = this.#a;
    const b = this.#b;
    const end = Math.min(a.length, this.#rows + Math.ceil(STEP_PAIRS / (b.length + 1)));
    for (; this.#rows < end; this.#rows += 1) {
      const row = this.#before;
      const before = this.#row;
      const code = a.charCodeAt(this.#rows);
      let left = 0;
      for (let at = 0; at < b.length; at += 1) {
        const up = before[at + 1] ?? 0;
        if (b.charCodeAt(at) === code) left = (before[at] ?? 0) + 1;
        else if (up > left) {
          left = up;
          const pair = this.#rows * b.length + at;
          this.#choices[pair >> 3] = (this.#choices[pair >> 3] ?? 0) | (1 << (pair & 7));
        }
        row[at + 1] = left;
      }
      this.#row = row;
      this.#before = before;
    }
    return this.#rows === a.length;
  }

  /** From the last to the first, as in Redis. */
  matches(): Match[] {
    const matches: Match[] = [];
    let a = this.#a.length;
    let b = this.#b.length;
    let length = 0;
    const close = (): void => {
      if (length > 0) matches.push({ a, b, length });
      length = 0;
    };
    while (a > 0 && b > 0) {
      if (this.#a.charCodeAt(a - 1) === this.#b.charCodeAt(b - 1)) {
        a = a - 1;
        b = b - 1;
        length = length + 1;
        continue;
      }
      close();
      const pair = (a - 1) * this.#b.length + b - 1;
      if ((((this.#choices[pair >> 3] ?? 0) >> (pair & 7)) & 1) === 1) a -= 1;
      else b -= 1;
    }
    close();
    return matches;
  }
}

function lcs([keyA = "", keyB = "", ...words]: readonly ByteString[]): Action {
  const options = optionsOf(words);
  if ("kind" in options) return options;
  const start = ({ reader, newReply, work }: LongSurroundings, done: LongDone): void => {
    const records = [keyA, keyB].map((key) => reader.get(key));
    if (records.some((record) => record?.collection !== undefined)) {
      const reply = newReply();
      reply.error("ERR The specified keys must contain string values");
      done([reply.take()].values());
      return;
    }
    const [a, b] = records.map((record) => record?.value.toString() ?? "");
    const reply = newReply();
    if (a === undefined || b === undefined || a.length * b.length > PAIRS_MAX) {
      reply.error("ERR the values are too long to compare");
      done([reply.take()].values());
      return;
    }
    const comparison = new Comparison(a, b);
    work(() => {
      if (!comparison.step()) return false;
      answer(comparison, a, options, reply);
      done([reply.take()].values());
      return true;
    });
  };
  return { kind: "long", start, shows: () => [keyA, keyB].map(keyScope) };
}

function answer(comparison: Comparison, a: ByteString, options: Options, reply: Reply): void {
  if (options.wants === "length") {
    reply.integer(comparison.length);
    return;
  }
  const matches = comparison.matches();
  if (options.wants === "text") {
    reply.bulk(
      matches
        .map((one) => a.slice(one.a, one.a + one.length))
        .reverse()
        .join(""),
    );
    return;
  }
  const shown = matches.filter(({ length }) => length >= options.matchBytesMin);
  reply.map(2);
  reply.bulk("matches");
  reply.list(shown.length);
  for (const { a: inA, b: inB, length } of shown) {
    reply.list(options.isWithLength ? 3 : 2);
    for (const from of [inA, inB]) {
      reply.list(2);
      reply.integer(from);
      reply.integer(from + length - 1);
    }
    if (options.isWithLength) reply.integer(length);
  }
  reply.bulk("len");
  reply.integer(comparison.length);
}

export const LCS_COMMANDS: Commands = {
  lcs: {
    group: "string",
    keys: [1, 2, 1],
    arity: -3,
    flags: ["readonly"],
    summary: "Finds the longest common subsequence of two values.",
    compile: lcs,
  },
};
