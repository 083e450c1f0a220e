/**
 * Keeps the digits that `JSON.parse` would round. A read returns such an integer as a bigint. A
 * long decimal has no exact type, so an update compares its result with the stored text.
 *
 * Invariant: a number that JavaScript has written is read as a number, however large it is.
 */

/** Each answer is searched, and V8 skips ahead only without a quantifier: 25 times as fast. */
const DIGITS_15 = "\\d".repeat(15);
/** A number with up to 15 digits is never rounded. */
const LONG = new RegExp("[\\d.]".repeat(16));
/** An integer beyond 2^53, outside most strings. Microseconds since 1970 are too small for this. */
const LARGE = new RegExp(`(?:^|[:,[\\s-])(?:9|\\d\\d)${DIGITS_15}`);
/** A pattern for a whole string would overflow its stack on a large value. */
const TOKENS = /\\.|"|-?\d[\d.eE+-]*/gu;
/** The writer of an exponent has had a floating-point number itself. */
const INTEGER = /^(-?\d+)(?:\.0+)?$/u;
/** Other languages print a double with up to so many digits. */
const DOUBLE_DIGITS = 17;
const EXPONENT_FROM = 1e21;

interface NumberToken {
  readonly text: string;
  readonly at: number;
  /** The name of its field; undefined in a list, and for a name that has several spellings. */
  readonly field: string | undefined;
}

/** The texts of the answers that have a long number. */
const texts = new WeakMap<object, string>();

/** Like `parseExactly`, for an answer whose text `storedJsonOf` may need. */
export function parseAnswer(json: string): unknown {
  if (!LONG.test(json)) return JSON.parse(json);
  const answer = parseExactly(json);
  if (typeof answer === "object" && answer !== null) texts.set(answer, json);
  return answer;
}

/** Returns the text of an answer with one record from its value on; empty without a long number. */
export function storedJsonOf(answer: unknown): string {
  const json = texts.get(Object(answer)) ?? "";
  return json.replace(/^.*?"value":/su, "");
}

/** Like `JSON.parse`, but an integer that would get other digits becomes a bigint. */
export function parseExactly(json: string): unknown {
  const parsed: unknown = JSON.parse(json);
  let quoted = "";
  let copied = 0;
  for (const { text, at } of largeIntegersIn(json)) {
    quoted += `${json.slice(copied, at)}"${text.replace(INTEGER, "$1")}"`;
    copied = at + text.length;
  }
  return copied === 0 ? parsed : withBigints(parsed, JSON.parse(quoted + json.slice(copied)));
}

/**
 * `quoted` is the same value with strings for its large integers. Node.js 20 shows a reviver no
 * digits, and a stored string could imitate a marker.
 */
function withBigints(parsed: unknown, quoted: unknown): unknown {
  const root = { value: parsed };
  const pairs: (readonly [Record<string, unknown>, Record<string, unknown>])[] = [
    [root, { value: quoted }],
  ];
  for (const [holder, twin] of pairs) {
    for (const [name, part] of Object.entries(holder)) {
      const other = twin[name];
      if (typeof part === "number" && typeof other === "string") holder[name] = BigInt(other);
      else if (typeof part === "object" && part !== null) pairs.push([Object(part), Object(other)]);
    }
  }
  return root.value;
}

/** Returns the integers that `JSON.parse` would round. */
export function largeIntegersIn(json: string): readonly NumberToken[] {
  if (!LONG.test(json) || !LARGE.test(json)) return [];
  return roundableIn(json).filter(({ text }) => INTEGER.test(text));
}

/** Returns the numbers that `JSON.parse` would round. */
export function roundableIn(json: string): readonly NumberToken[] {
  if (!LONG.test(json)) return [];
  const roundable: NumberToken[] = [];
  for (const token of numbersIn(json)) if (isRoundable(token.text)) roundable.push(token);
  return roundable;
}

/** Returns the first of the stored numbers that `written` has in its rounded form. */
export function firstRounded(stored: readonly NumberToken[], written: string): string | undefined {
  if (stored.length === 0) return undefined;
  const places = new Map<number, Set<string | undefined>>();
  for (const { text, field } of numbersIn(written)) {
    if (isRoundable(text)) continue;
    const number = Number(text);
    places.set(number, (places.get(number) ?? new Set()).add(field));
  }
  return stored.find(({ text, field }) => {
    const fields = places.get(Number(text));
    if (fields === undefined) return false;
    // 1.000000000000000001 becomes 1, which another field may have by chance.
    const mayBeChance = field !== undefined && !LONG.test(String(Number(text)));
    return !mayBeChance || fields.has(field) || fields.has(undefined);
  })?.text;
}

/**
 * Returns the first large integer of `stored` that `written` has only in a converted form: with the
 * digits that `BigInt` gives its double, or as the string of a `BigInt.prototype.toJSON`.
 */
export function firstConverted(stored: string, written: string): string | undefined {
  if (!LARGE.test(stored)) return undefined;
  const numbers = new Set([...numbersIn(written)].map(({ text }) => text));
  for (const { text } of numbersIn(stored)) {
    const number = Number(text);
    if (Number.isSafeInteger(number) || !INTEGER.test(text) || numbers.has(text)) continue;
    const isQuoted = "toJSON" in BigInt.prototype && written.includes(`"${text}"`);
    const double = Number.isFinite(number) ? String(BigInt(number)) : "";
    if (
      isQuoted ||
      (!isRoundable(text) && double !== text.replace(INTEGER, "$1") && numbers.has(double))
    )
      return text;
  }
  return undefined;
}

function isRoundable(text: string): boolean {
  if (text.length < 16) return false;
  const number = Number(text);
  // JavaScript writes such a number with an exponent.
  if (Math.abs(number) >= EXPONENT_FROM && INTEGER.test(text)) return true;
  const digits = digitsOf(text);
  if (Number.isNaN(number) || digits === digitsOf(String(number))) return false;
  if (INTEGER.test(text) || digits.length > DOUBLE_DIGITS) return true;
  return digits !== digitsOf(number.toPrecision(digits.length));
}

function* numbersIn(json: string): Generator<NumberToken, void, undefined> {
  let isInString = false;
  let stringStart = 0;
  let stringEnd = 0;
  for (const { 0: text, index: at } of json.matchAll(TOKENS)) {
    if (text === '"') {
      isInString = !isInString;
      if (isInString) stringStart = at + 1;
      else stringEnd = at;
    } else if (!isInString) {
      const isField = stringEnd > 0 && json.slice(stringEnd + 1, at).trim() === ":";
      const name = isField ? json.slice(stringStart, stringEnd) : undefined;
      stringEnd = 0;
      yield { text, at, field: name?.includes("\\") ? undefined : name };
    }
  }
}

/** Returns the significant digits, which are the same in 1000, 1e+3 and -0.01. */
function digitsOf(number: string): string {
  const digits = number.replaceAll(/e.*|[.-]/giu, "").replace(/^0+/u, "");
  let end = digits.length;
  while (digits[end - 1] === "0") end -= 1;
  return digits.slice(0, end);
}
