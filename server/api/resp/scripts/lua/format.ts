/**
 * Lua's functions that turn numbers into text with a format, and texts with a base into numbers.
 * Its own ones have only 32 bits for integers here, and Redis has 64.
 */
import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { type Lua, LuaError, TYPE } from "./lua.ts";
import { exponentText, fixedText, numberText, scientific } from "./number-text.ts";
import { replaced } from "./replacing.ts";

const DIRECTIVE = /%([-+ #0]*)(\d*)(?:\.(\d*))?([\s\S]?)/gu;
const WIDTH_DIGITS_MAX = 2;
const INT_MIN = -(2n ** 63n);
const ALL_BITS = 2n ** 64n - 1n;
/** Longer texts are not cut or padded, as in Lua. */
const SHORT_TEXT_BYTES = 100;

interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly kind: string;
}

function format(lua: Lua): number {
  const template = textArgument(lua, 1, "format");
  lua.spendBytes(template.length * 64);
  const { top } = lua;
  let at = 1;
  const result = replaced(
    lua,
    template,
    DIRECTIVE,
    ([whole, flags = "", width = "", precision, kind = ""]) => {
      if (whole === "%%") return "%";
      if (Math.max(width.length, precision?.length ?? 0) > WIDTH_DIGITS_MAX) {
        throw new LuaError("invalid format (width or precision too long)");
      }
      at += 1;
      if (at > top) argumentAt(at, "format", "no value");
      const fixed = precision === undefined ? undefined : Number(precision);
      return formatted(lua, at, { flags, width: Number(width), precision: fixed, kind });
    },
  );
  lua.pushText(result);
  return 1;
}

function formatted(lua: Lua, at: number, directive: Directive): ByteString {
  const { kind, precision } = directive;
  switch (kind) {
    case "c":
      return padded(String.fromCharCode(numberArgument(lua, at, "format") & 0xff), directive);
    case "d":
    case "i":
      return wholeNumber(int64(numberArgument(lua, at, "format")), directive);
    case "o":
    case "u":
    case "x":
    case "X":
      return wholeNumber(uint64(numberArgument(lua, at, "format")), directive);
    case "e":
    case "E":
    case "f":
    case "g":
    case "G":
      return fraction(numberArgument(lua, at, "format"), directive);
    case "q":
      return quoted(lua, textArgument(lua, at, "format"));
    case "s": {
      const text = textArgument(lua, at, "format");
      if (precision === undefined && text.length >= SHORT_TEXT_BYTES) return text;
      // C takes a zero for the end.
      return padded(text.split("\0", 1)[0]?.slice(0, precision) ?? "", directive);
    }
    default:
      throw new LuaError(`invalid option '%${kind}' to 'format'`);
  }
}

function int64(value: number): bigint {
  return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : INT_MIN;
}

/** As C converts a number without a sign on x86-64. */
function uint64(value: number): bigint {
  if (value >= 2 ** 64) return 0n;
  return value >= 2 ** 63 ? BigInt(value) : int64(value);
}

function padded(text: ByteString, { flags, width }: Directive): ByteString {
  return flags.includes("-") ? text.padEnd(width) : text.padStart(width);
}

/** `sign` and prefix stay in front of zeros. */
function number(sign: string, digits: string, directive: Directive, mayZero: boolean): string {
  const { flags, width } = directive;
  if (!mayZero || !flags.includes("0") || flags.includes("-")) {
    return padded(sign + digits, directive);
  }
  return sign + digits.padStart(width - sign.length, "0");
}

function signOf(isNegative: boolean, flags: string): string {
  if (isNegative) return "-";
  return flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
}

function wholeNumber(value: bigint, directive: Directive): string {
  const { kind, flags, precision } = directive;
  const isSigned = kind === "d" || kind === "i";
  const size = isSigned && value < 0n ? -value : BigInt.asUintN(64, value);
  const base = { o: 8, x: 16, X: 16 }[kind] ?? 10;
  let digits = precision === 0 && size === 0n ? "" : size.toString(base);
  if (kind === "X") digits = digits.toUpperCase();
  digits = digits.padStart(precision ?? 0, "0");
  let sign = isSigned ? signOf(value < 0n, flags) : "";
  if (flags.includes("#") && size !== 0n) {
    if (base === 16) sign = `0${kind}`;
    else if (base === 8 && !digits.startsWith("0")) digits = `0${digits}`;
  }
  return number(sign, digits, directive, precision === undefined);
}

function fraction(value: number, directive: Directive): string {
  const { kind, flags, precision = 6 } = directive;
  const size = Math.abs(value);
  const sign = signOf(value < 0 || Object.is(value, -0), flags);
  const hasDigits = Number.isFinite(value);
  const digits = hasDigits ? fractionDigits(size, kind, precision, flags) : numberText(size, 14);
  const cased = kind === "E" || kind === "G" ? digits.toUpperCase() : digits;
  return number(sign, cased, directive, hasDigits);
}

function fractionDigits(size: number, kind: string, precision: number, flags: string): string {
  const point = precision === 0 && flags.includes("#") ? "." : "";
  if (kind === "f") return fixedText(size, precision) + point;
  if (kind === "g" || kind === "G") return numberText(size, Math.max(1, precision));
  const [mantissa, exponent] = scientific(size, precision);
  return mantissa + point + exponentText(exponent);
}

function quoted(lua: Lua, text: ByteString): ByteString {
  const escaped = replaced(lua, text, /["\\\n\r\0]/gu, ([sign]) => {
    if (sign === "\r") return "\\r";
    return sign === "\0" ? "\\000" : `\\${sign}`;
  });
  return `"${escaped}"`;
}

/** `tonumber` with a base. */
function numberWithBase(lua: Lua): number {
  const base = numberArgument(lua, 2, "tonumber");
  if (base < 2 || base > 36) argumentAt(2, "tonumber", "base out of range");
  const whole = lua.typeAt(1) === TYPE.table ? "" : textArgument(lua, 1, "tonumber");
  lua.spendBytes(whole.length * 256);
  // C takes a zero for the end.
  const [text = ""] = whole.split("\0", 1);
  const [, sign = "", digits = ""] =
    (base === 16 ? /^\s*([-+]?)(?:0x)?([0-9a-f]+)\s*$/iu : /^\s*([-+]?)([0-9a-z]+)\s*$/iu).exec(
      text,
    ) ?? [];
  let value = 0n;
  for (const digit of digits) {
    const worth = Number.parseInt(digit, 36);
    if (worth >= base) {
      lua.pushNil();
      return 1;
    }
    value = value * BigInt(base) + BigInt(worth);
    if (value > ALL_BITS) value = ALL_BITS + 1n;
  }
  if (digits === "") lua.pushNil();
  else if (value > ALL_BITS) lua.pushNumber(Number(ALL_BITS));
  else lua.pushNumber(Number(sign === "-" ? BigInt.asUintN(64, -value) : value));
  return 1;
}

export const FORMAT_FUNCTIONS = { format, numberWithBase } as const;
