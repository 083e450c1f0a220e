/**
 * Keeps a program from writing back a large number that `JSON.parse` has rounded, such as a 64-bit
 * id beside the field that the program changes. Only a read sees the digits, and a number has no
 * identity that a copy would keep. So the reads of a process note what they round, and its writes
 * look there.
 */
import { InvalidArgumentError } from "../errors.ts";

/** Each answer is searched, and V8 skips ahead only without a quantifier: 25 times as fast. */
const DIGITS_15 = "\\d".repeat(15);
/** A number beyond 2^53 has at least 16 digits before its point. */
const LONG = new RegExp(`\\d${DIGITS_15}`);
/** The same outside most strings. Microseconds since 1970 are still too small for this. */
const LARGE = new RegExp(`[:,[\\s-](?:9|\\d\\d)${DIGITS_15}`);
/** A pattern for a whole string would overflow its stack on a large value. */
const TOKENS = /\\.|"|\d[\d.eE+-]*/gu;
const GENERATION_SIZE = 10_000;
/** Nearly all rounded numbers print with so many significant digits. */
const ROUNDED_DIGITS = 16;

/** The stored digits, by the rounded number without its sign. */
let recent = new Map<number, string>();
let older = new Map<number, string>();
let hasForgotten = false;

/** Like `JSON.parse`, for an answer that may contain stored values. */
export function parseAnswer(json: string): unknown {
  const parsed: unknown = JSON.parse(json);
  noteRounded(json);
  return parsed;
}

export function noteRounded(json: string): void {
  if (!LONG.test(json) || !LARGE.test(json)) return;
  for (const stored of largeNumbersIn(json)) {
    const number = Number(stored);
    // The writer of an exponent has had a floating-point number itself.
    if (/e/iu.test(stored) || digitsOf(stored) === digitsOf(String(number))) continue;
    if (recent.size === GENERATION_SIZE) {
      hasForgotten ||= older.size > 0;
      older = recent;
      recent = new Map();
    }
    // A slice of the answer would keep the whole answer in memory.
    recent.set(number, [...stored.slice(0, 60)].join(""));
  }
}

/** Refuses JSON with a number that a read has rounded. The stored digits themselves pass. */
export function refuseRounded(json: string): void {
  if (recent.size === 0 || !(LONG.test(json) || json.includes("e+"))) return;
  for (const written of largeNumbersIn(json)) {
    const number = Number(written);
    const stored = recent.get(number) ?? older.get(number);
    const isSuspect = hasForgotten && digitsOf(written).length >= ROUNDED_DIGITS;
    if ((stored === undefined && !isSuspect) || written !== String(number)) continue;
    const what = stored === undefined ? "may have rounded a number" : `has rounded ${stored}`;
    throw new InvalidArgumentError(
      `a read ${what} to ${written}; to keep its digits, use a client with json: "text"`,
    );
  }
}

/** Returns the texts of the numbers beyond 2^53, without their signs. */
function* largeNumbersIn(json: string): Generator<string, void, undefined> {
  let isInString = false;
  for (const [token] of json.matchAll(TOKENS)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && Number(token) > Number.MAX_SAFE_INTEGER) yield token;
  }
}

/** Returns the significant digits, which are the same in 1000 and 1e+3. */
function digitsOf(number: string): string {
  const digits = number.replaceAll(/e.*|\./gu, "");
  let end = digits.length;
  while (digits[end - 1] === "0") end -= 1;
  return digits.slice(0, end);
}
