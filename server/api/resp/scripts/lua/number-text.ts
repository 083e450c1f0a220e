/** Writes numbers as `printf` does in C, on which Lua and its libraries rely. */

/** `%g` with this precision. */
export function numberText(value: number, digits: number): string {
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value < 0 ? "-inf" : "inf";
  if (Number.isSafeInteger(value)) {
    const text = Object.is(value, -0) ? "-0" : `${value}`;
    if (text.length <= digits || value === 0) return text;
  }
  const [mantissa, exponent] = scientific(value, digits - 1);
  if (exponent < -4 || exponent >= digits) return withoutZeros(mantissa) + exponentText(exponent);
  return withoutZeros(fixedText(value, Math.max(0, digits - 1 - exponent)));
}

/** `%f` with this precision. */
export function fixedText(value: number, places: number): string {
  if (Math.abs(value) < 1e21) return toEven(value.toFixed(places), value, places);
  // `toFixed` gives up on large numbers, which have no fraction.
  return `${BigInt(value)}${places > 0 ? `.${"0".repeat(places)}` : ""}`;
}

/** The parts of `%e` with this precision. */
export function scientific(value: number, places: number): [mantissa: string, exponent: number] {
  const [mantissa = "", power] = value.toExponential(places).split("e");
  const exponent = Number(power);
  return [toEven(mantissa, value, places - exponent), exponent];
}

export function exponentText(exponent: number): string {
  return `e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

/** JavaScript rounds an exact half away from zero, and C to the even digit. */
function toEven(rounded: string, value: number, places: number): string {
  const last = Number(rounded.at(-1));
  const isTooHigh = last % 2 === 1 && isHalf(Math.abs(value), places);
  return isTooHigh ? rounded.slice(0, -1) + (last - 1) : rounded;
}

/** Whether the number is exactly between two with so many places behind the point. */
function isHalf(size: number, places: number): boolean {
  if (places >= 0) return (size * 2 ** (places + 1)) % 2 === 1;
  const unit = 10n ** BigInt(-places);
  return Number.isInteger(size) && (BigInt(size) % unit) * 2n === unit;
}

function withoutZeros(text: string): string {
  return text.includes(".") ? text.replace(/\.?0+$/u, "") : text;
}
