/** The library `struct`: numbers and texts as bytes (http://www.inf.puc-rio.br/~roberto/struct). */

import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { JoinedText } from "./joined-text.ts";
import { type HostFunction, type Lua, LuaError } from "./lua.ts";

const INTEGER_BYTES_MAX = 32;
const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
};
/** The default alignment of `!`. */
const ALIGNMENT = 8;

interface Field {
  readonly option: string;
  readonly size: number;
  /** The number of bytes before the field that align it. */
  readonly padding: number;
  readonly isLittle: boolean;
}

/** Reads the format field by field. Each one needs to know where it begins. */
class Format {
  readonly #text: string;
  readonly #name: string;
  #at = 0;
  #isLittle = true;
  #align = 1;

  constructor(lua: Lua, name: string) {
    this.#text = textArgument(lua, 1, name);
    lua.spendBytes(this.#text.length * 64);
    this.#name = name;
  }

  next(offset: number): Field | undefined {
    for (;;) {
      const option = this.#text[this.#at];
      if (option === undefined) return undefined;
      this.#at += 1;
      if (option === " ") continue;
      if (option === "<" || option === ">") this.#isLittle = option === "<";
      else if (option === "!") this.#align = this.#number(ALIGNMENT);
      else {
        const size = this.#sizeOf(option);
        const align = Math.min(size, this.#align);
        const isAligned = option !== "c" && option !== "s" && option !== "x" && align > 1;
        const padding = isAligned ? (align - (offset % align)) % align : 0;
        return { option, size, padding, isLittle: this.#isLittle };
      }
    }
  }

  #sizeOf(option: string): number {
    const fixed = SIZES[option];
    if (fixed !== undefined) return fixed;
    switch (option) {
      case "c":
        return this.#number(1);
      case "s":
        return 0;
      case "i":
      case "I": {
        const size = this.#number(4);
        if (size > INTEGER_BYTES_MAX) {
          throw new LuaError(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`);
        }
        return size;
      }
      default:
        if (this.#name === "size" && /\w/u.test(option)) return 0;
        return argumentAt(1, this.#name, `invalid format option '${option}'`);
    }
  }

  #number(otherwise: number): number {
    const [digits = ""] = /^\d*/u.exec(this.#text.slice(this.#at)) ?? [];
    this.#at += digits.length;
    if (digits.length > 9) throw new LuaError("integral size overflow");
    return digits === "" ? otherwise : Number(digits);
  }
}

function integerBytes(value: number, { size, isLittle }: Field): ByteString {
  const whole = Number.isFinite(value) ? BigInt(Math.trunc(value)) : 0n;
  const hex = BigInt.asUintN(8 * size, whole)
    .toString(16)
    .padStart(2 * size, "0");
  const bytes = Buffer.from(hex, "hex");
  return (isLittle ? bytes.reverse() : bytes).toString("latin1");
}

function fractionBytes(value: number, { size, isLittle }: Field): ByteString {
  const bytes = Buffer.alloc(size);
  if (size === 4) bytes.writeFloatBE(value);
  else bytes.writeDoubleBE(value);
  return (isLittle ? bytes.reverse() : bytes).toString("latin1");
}

function pack(lua: Lua): number {
  const format = new Format(lua, "pack");
  const text = new JoinedText(lua);
  let at = 2;
  for (let field = format.next(0); field !== undefined; field = format.next(text.length)) {
    text.add("\0".repeat(field.padding));
    if (field.option === "x") text.add("\0");
    else {
      text.add(packed(lua, field, at));
      at += 1;
    }
    lua.spend(1);
    lua.spendBytes(field.size);
  }
  lua.pushText(text.end(""));
  return 1;
}

function packed(lua: Lua, field: Field, at: number): ByteString {
  switch (field.option) {
    case "s":
      return `${textArgument(lua, at, "pack")}\0`;
    case "c": {
      const text = textArgument(lua, at, "pack");
      const size = field.size === 0 ? text.length : field.size;
      // Redis names the argument behind the text.
      if (text.length < size) argumentAt(at + 1, "pack", "string too short");
      return text.slice(0, size);
    }
    case "f":
    case "d":
      return fractionBytes(numberArgument(lua, at, "pack"), field);
    default:
      return integerBytes(numberArgument(lua, at, "pack"), field);
  }
}

function unpack(lua: Lua): number {
  const format = new Format(lua, "unpack");
  const text = textArgument(lua, 2, "unpack");
  let at = lua.top < 3 ? 0 : numberArgument(lua, 3, "unpack") - 1;
  if (at < 0) argumentAt(3, "unpack", "offset must be 1 or greater");
  if (at > text.length && lua.lengthAt(1) > 0) argumentAt(2, "unpack", "data string too short");
  lua.cut(0);
  let count = 0;
  /** The last number, which is the length of a text with the format `c0`. */
  let last: number | undefined;
  for (let field = format.next(at); field !== undefined; field = format.next(at)) {
    lua.expectValue();
    at += field.padding;
    const isCounted = field.option === "c" && field.size === 0;
    if (isCounted && last === undefined) {
      throw new LuaError("format 'c0' needs a previous size");
    }
    if (isCounted) {
      lua.cut(-2);
      count -= 1;
    }
    const size = isCounted ? (last ?? 0) : field.size;
    if (at + size > text.length) argumentAt(2, "unpack", "data string too short");
    const part = text.slice(at, at + size);
    at += size;
    last = undefined;
    if (field.option === "x") continue;
    if (field.option === "s") {
      const end = text.indexOf("\0", at);
      if (end === -1) throw new LuaError("unfinished string in data");
      lua.pushText(text.slice(at, end));
      at = end + 1;
    } else if (field.option === "c") lua.pushText(part);
    else {
      last = unpacked(part, field);
      lua.pushNumber(last);
    }
    count += 1;
  }
  lua.pushNumber(at + 1);
  return count + 1;
}

function unpacked(part: ByteString, { option, size, isLittle }: Field): number {
  const bytes = Buffer.from(part, "latin1");
  if (isLittle) bytes.reverse();
  if (option === "f") return bytes.readFloatBE();
  if (option === "d") return bytes.readDoubleBE();
  const value = BigInt(`0x${bytes.toString("hex") || "0"}`);
  const isSigned = option !== option.toUpperCase();
  return Number(isSigned ? BigInt.asIntN(8 * size, value) : value);
}

function sizeOf(lua: Lua): number {
  const format = new Format(lua, "size");
  let size = 0;
  for (let field = format.next(0); field !== undefined; field = format.next(size)) {
    const isOpen = field.option === "s" || (field.option === "c" && field.size === 0);
    if (isOpen) {
      const name = field.option === "s" ? "s" : "c0";
      argumentAt(1, "size", `option '${name}' has no fixed size`);
    }
    size += field.padding + field.size;
  }
  lua.pushNumber(size);
  return 1;
}

export const STRUCT_LIBRARY: Readonly<Record<string, HostFunction>> = {
  pack,
  unpack,
  size: sizeOf,
};
