/** The library `cjson`: https://github.com/mpx/lua-cjson, as Redis configures it. */

import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, textArgument } from "./arguments.ts";
import { JoinedText } from "./joined-text.ts";
import { JsonParser } from "./json-parser.ts";
import {
  DEFAULT_SETTINGS,
  DEPTH_MAX,
  INT_MAX,
  type JsonSettings,
  settingFunctions,
} from "./json-settings.ts";
import { type HostFunction, type Lua, LuaError, TYPE } from "./lua.ts";
import { numberText } from "./number-text.ts";

/** The cost of creating the functions of `cjson.new`. */
const STEPS_PER_LIBRARY = 2_000;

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
  const result = new JoinedText(lua);
  let from = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    const isPlain = code >= 0x20 && code !== 0x7f && code !== 0x22 && code !== 0x2f;
    if (isPlain && code !== 0x5c) continue;
    lua.spend(1);
    const escaped = ESCAPES[text[at] ?? ""] ?? `\\u${code.toString(16).padStart(4, "0")}`;
    result.add(text.slice(from, at) + escaped);
    from = at + 1;
  }
  return `"${result.end(text.slice(from))}"`;
}

/** Returns the value on top as JSON, and leaves it there. */
function encoded(lua: Lua, settings: JsonSettings, depth: number): ByteString {
  lua.reserve();
  lua.spendValue();
  switch (lua.typeAt(-1)) {
    case TYPE.string:
      return quoted(lua, lua.textAt(-1));
    case TYPE.number:
      return number(lua.numberAt(-1), settings);
    case TYPE.boolean:
      return lua.booleanAt(-1) ? "true" : "false";
    case TYPE.nil:
    case TYPE.light:
      return "null";
    case TYPE.table: {
      if (depth >= Math.min(settings.encodeDepthMax, DEPTH_MAX)) {
        throw new LuaError(`Cannot serialise, excessive nesting (${depth + 1})`);
      }
      const length = listLength(lua, settings);
      return length > 0 ? list(lua, settings, length, depth + 1) : object(lua, settings, depth + 1);
    }
    default:
      throw new LuaError(`Cannot serialise ${lua.typeNameAt(-1)}: type not supported`);
  }
}

function number(value: number, { encodesInvalid, digits }: JsonSettings): ByteString {
  if (Number.isFinite(value) || encodesInvalid === "on") return numberText(value, digits);
  if (encodesInvalid === "null") return "null";
  throw new LuaError("Cannot serialise number: must not be NaN or Inf");
}

/** Returns the length of the list on top; 0 for anything that is an object. */
function listLength(lua: Lua, { sparseRatio, sparseSafe, convertsSparse }: JsonSettings): number {
  let longest = 0;
  let count = 0;
  lua.pushNil();
  while (lua.next(-2)) {
    const key = lua.typeAt(-2) === TYPE.number ? lua.numberAt(-2) : 0;
    lua.cut(-2);
    if (!Number.isInteger(key) || key < 1) {
      lua.cut(-2);
      return 0;
    }
    if (key <= INT_MAX) longest = Math.max(longest, key);
    count += 1;
  }
  if (sparseRatio === 0 || longest <= count * sparseRatio || longest <= sparseSafe) return longest;
  if (convertsSparse === "on") return 0;
  throw new LuaError("Cannot serialise table: excessively sparse array");
}

function list(lua: Lua, settings: JsonSettings, length: number, depth: number): ByteString {
  let text = "[";
  for (let place = 1; place <= length; place += 1) {
    if (place > 1) text += ",";
    lua.pushItem(-1, place);
    text += encoded(lua, settings, depth);
    lua.cut(-2);
  }
  lua.counter.spendBytes(text.length);
  return `${text}]`;
}

function object(lua: Lua, settings: JsonSettings, depth: number): ByteString {
  let text = "{";
  lua.pushNil();
  while (lua.next(-2)) {
    if (text.length > 1) text += ",";
    const type = lua.typeAt(-2);
    if (type === TYPE.number) text += `"${number(lua.numberAt(-2), settings)}":`;
    else if (type === TYPE.string) text += `${quoted(lua, lua.textAt(-2))}:`;
    else throw new LuaError("Cannot serialise table: table key must be a number or string");
    text += encoded(lua, settings, depth);
    lua.cut(-2);
  }
  lua.counter.spendBytes(text.length);
  return `${text}}`;
}

/** Pushes a table of the library, whose functions share the settings. */
export function pushCjson(
  lua: Lua,
  settings: JsonSettings,
  pushFunction = (work: HostFunction): void => lua.pushFunction(work),
): void {
  const functions: Readonly<Record<string, HostFunction>> = {
    ...settingFunctions(settings),
    encode: () => {
      if (lua.top !== 1) argumentAt(1, "encode", "expected 1 argument");
      lua.pushText(encoded(lua, settings, 0));
      return 1;
    },
    decode: () => {
      if (lua.top !== 1) argumentAt(1, "decode", "expected 1 argument");
      const text = textArgument(lua, 1, "decode");
      lua.spendBytes(text.length * 16);
      new JsonParser(lua, text, settings).push();
      return 1;
    },
    new: () => {
      lua.spend(STEPS_PER_LIBRARY);
      pushCjson(lua, { ...DEFAULT_SETTINGS }, (work) => lua.pushOneTimeFunction(work));
      return 1;
    },
  };
  lua.pushTable();
  for (const [name, work] of Object.entries(functions)) {
    pushFunction(work);
    lua.setField(-2, name);
  }
  lua.pushNull();
  lua.setField(-2, "null");
}
