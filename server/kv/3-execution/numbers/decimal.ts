/**
 * Adds and compares decimal fractions exactly. Replicas must agree to the last digit, so the state
 * never depends on floating-point numbers or their output format.
 */

/** Digits before and after the point, and an exponent. */
const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?$/;
/** Longer texts are refused. */
export const DECIMAL_LENGTH_MAX = 128;
const FRACTION_DIGITS_MAX = 17;

/** digits / 10^scale. */
interface Decimal {
  readonly digits: bigint;
  readonly scale: number;
}

/**
 * Returns the sum as digits without an exponent, rounded to 17 decimal places, without trailing
 * zeros. Returns undefined if one of the two is not a decimal.
 */
export function addDecimals(a: string, b: string): string | undefined {
  const left = parse(a);
  const right = parse(b);
  if (left === undefined || right === undefined) return undefined;
  const scale = Math.max(left.scale, right.scale);
  const digits = scaled(left, scale) + scaled(right, scale);
  return print(rounded({ digits, scale }));
}

/** Returns the sign of `a - b`, or undefined if one of the two is not a decimal. */
export function compareDecimals(a: string, b: string): number | undefined {
  const left = parse(a);
  const right = parse(b);
  if (left === undefined || right === undefined) return undefined;
  const scale = Math.max(left.scale, right.scale);
  return Math.sign(Number(scaled(left, scale) - scaled(right, scale)));
}

export function isDecimal(text: string): boolean {
  return parse(text) !== undefined;
}

/** Returns undefined unless the text is a whole number in some spelling, such as 9000.0 or 9e3. */
export function wholeDecimal(text: string): bigint | undefined {
  const decimal = parse(text);
  if (decimal === undefined) return undefined;
  const unit = 10n ** BigInt(decimal.scale);
  return decimal.digits % unit === 0n ? decimal.digits / unit : undefined;
}

function parse(text: string): Decimal | undefined {
  if (text.length > DECIMAL_LENGTH_MAX) return undefined;
  const match = DECIMAL.exec(text);
  if (match === null) return undefined;
  const [, sign, whole = "", fraction = "", exponent = "0"] = match;
  if (whole === "" && fraction === "") return undefined;
  const digits = BigInt(whole + fraction) * (sign === "-" ? -1n : 1n);
  const scale = fraction.length - Number(exponent);
  return scale >= 0 ? { digits, scale } : { digits: digits * 10n ** BigInt(-scale), scale: 0 };
}

function scaled({ digits, scale }: Decimal, to: number): bigint {
  return digits * 10n ** BigInt(to - scale);
}

/** Rounds halves away from zero. */
function rounded({ digits, scale }: Decimal): Decimal {
  if (scale <= FRACTION_DIGITS_MAX) return { digits, scale };
  const unit = 10n ** BigInt(scale - FRACTION_DIGITS_MAX);
  const half = (digits < 0n ? -unit : unit) / 2n;
  return { digits: (digits + half) / unit, scale: FRACTION_DIGITS_MAX };
}

function print({ digits, scale }: Decimal): string {
  const isNegative = digits < 0n;
  const text = String(isNegative ? -digits : digits).padStart(scale + 1, "0");
  const whole = text.slice(0, text.length - scale);
  const fraction = text.slice(text.length - scale).replace(/0+$/, "");
  return `${isNegative ? "-" : ""}${whole}${fraction === "" ? "" : `.${fraction}`}`;
}
