/** The arguments of functions for Lua, with its own errors for wrong ones. */
import type { ByteString } from "../../../../kv/index.ts";
import { type Lua, LuaError, TYPE } from "./lua.ts";

export function argumentAt(at: number, name: string, problem: string): never {
  throw new LuaError(`bad argument #${at} to '${name}' (${problem})`);
}

export function textArgument(lua: Lua, at: number, name: string): ByteString {
  const type = lua.typeAt(at);
  if (type === TYPE.string || type === TYPE.number) return lua.textAt(at);
  return argumentAt(at, name, `string expected, got ${lua.typeNameAt(at)}`);
}

export function numberArgument(lua: Lua, at: number, name: string): number {
  const type = lua.typeAt(at);
  const value = lua.numberAt(at);
  const isNumber = type === TYPE.number || (type === TYPE.string && lua.isNumberAt(at));
  return isNumber ? value : argumentAt(at, name, `number expected, got ${lua.typeNameAt(at)}`);
}
