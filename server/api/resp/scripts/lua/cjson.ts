/** The library `cjson`: https://github.com/mpx/lua-cjson, as Redis configures it. */
import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { JsonParser } from "./json-parser.ts";
import { type HostFunction, type Lua, LuaError, TYPE } from "./lua.ts";
import { numberText } from "./number-text.ts";

const DEPTH_MAX = 1_000;
/** A list with gaps is an error if more than this part of it is missing, and it is this long. */
const [SPARSE_RATIO, SPARSE_SAFE] = [2, 10];
const PLACE_MAX = 2 ** 31 - 1;
const DIGITS = 14;

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "/": "\\/",
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
  "\x7f": "\\u007f",
};

function quoted(lua: Lua, text: ByteString): ByteString {
  let result = '"';
  let from = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    const isPlain = code >= 0x20 && code !== 0x7f && code !== 0x22 && code !== 0x2f;
    if (isPlain && code !== 0x5c) continue;
    lua.spend(1);
    const escaped = ESCAPES[text[at] ?? ""] ?? `\\u${code.toString(16).padStart(4, "0")}`;
    result += text.slice(from, at) + escaped;
    from = at + 1;
  }
  return `${result}${text.slice(from)}"`;
}

/** Returns the value on top as JSON, and leaves it there. */
function encoded(lua: Lua, depth: number): ByteString {
  lua.reserve();
  lua.spendValue();
  switch (lua.typeAt(-1)) {
    case TYPE.string:
      return quoted(lua, lua.textAt(-1));
    case TYPE.number: {
      const value = lua.numberAt(-1);
      if (!Number.isFinite(value)) {
        throw new LuaError("Cannot serialise number: must not be NaN or Inf");
      }
      return numberText(value, DIGITS);
    }
    case TYPE.boolean:
      return lua.booleanAt(-1) ? "true" : "false";
    case TYPE.nil:
    case TYPE.light:
      return "null";
    case TYPE.table: {
      if (depth >= DEPTH_MAX) {
        throw new LuaError(`Cannot serialise, excessive depth (${depth + 1})`);
      }
      const length = listLength(lua);
      return length > 0 ? list(lua, length, depth + 1) : object(lua, depth + 1);
    }
    default:
      throw new LuaError(`Cannot serialise ${lua.typeNameAt(-1)}: type not supported`);
  }
}

/** Returns the length of the list on top; 0 for anything that is an object. */
function listLength(lua: Lua): number {
  let [longest, count] = [0, 0];
  lua.pushNil();
  while (lua.next(-2)) {
    const key = lua.typeAt(-2) === TYPE.number ? lua.numberAt(-2) : 0;
    lua.cut(-2);
    if (!Number.isInteger(key) || key < 1) {
      lua.cut(-2);
      return 0;
    }
    if (key <= PLACE_MAX) longest = Math.max(longest, key);
    count += 1;
  }
  if (longest > count * SPARSE_RATIO && longest > SPARSE_SAFE) {
    throw new LuaError("Cannot serialise table: excessively sparse array");
  }
  return longest;
}

function list(lua: Lua, length: number, depth: number): ByteString {
  let text = "[";
  for (let place = 1; place <= length; place += 1) {
    if (place > 1) text += ",";
    lua.pushItem(-1, place);
    text += encoded(lua, depth);
    lua.cut(-2);
  }
  lua.budget.spendBytes(text.length);
  return `${text}]`;
}

function object(lua: Lua, depth: number): ByteString {
  let text = "{";
  lua.pushNil();
  while (lua.next(-2)) {
    if (text.length > 1) text += ",";
    const type = lua.typeAt(-2);
    if (type === TYPE.number) text += `"${numberText(lua.numberAt(-2), DIGITS)}":`;
    else if (type === TYPE.string) text += `${quoted(lua, lua.textAt(-2))}:`;
    else throw new LuaError("Cannot serialise table: table key must be a number or string");
    text += encoded(lua, depth);
    lua.cut(-2);
  }
  lua.budget.spendBytes(text.length);
  return `${text}}`;
}

/** Settings change nothing: they would outlive the script. They return what is in use. */
function setting(...values: readonly (number | boolean)[]): HostFunction {
  return (lua) => {
    for (const value of values) {
      if (typeof value === "number") lua.pushNumber(value);
      else lua.pushBoolean(value);
    }
    return values.length;
  };
}

export const CJSON_LIBRARY: Readonly<Record<string, HostFunction>> = {
  encode: (lua) => {
    if (lua.top !== 1) argumentAt(1, "encode", "expected 1 argument");
    lua.pushText(encoded(lua, 0));
    return 1;
  },
  decode: (lua) => {
    if (lua.top !== 1) argumentAt(1, "decode", "expected 1 argument");
    const text = textArgument(lua, 1, "decode");
    lua.spendBytes(text.length * 16);
    new JsonParser(lua, text).push();
    return 1;
  },
  encode_sparse_array: setting(false, SPARSE_RATIO, SPARSE_SAFE),
  encode_max_depth: setting(DEPTH_MAX),
  decode_max_depth: setting(DEPTH_MAX),
  encode_number_precision: (lua) => {
    const digits = lua.top === 0 ? DIGITS : numberArgument(lua, 1, "encode_number_precision");
    if (digits < 1 || digits > DIGITS) {
      argumentAt(1, "encode_number_precision", `expected integer between 1 and ${DIGITS}`);
    }
    lua.pushNumber(DIGITS);
    return 1;
  },
  encode_keep_buffer: setting(true),
  encode_invalid_numbers: setting(false),
  decode_invalid_numbers: setting(true),
};
