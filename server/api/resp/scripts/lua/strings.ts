/** Lua's functions with patterns: find, match, gmatch and gsub. */
import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { type HostFunction, type Lua, LuaError, TYPE } from "./lua.ts";
import { type Capture, type Match, Pattern } from "./patterns.ts";

const SPECIAL = /[\^$*+?.([%-]/u;

/** Returns the place where a search begins, from 0. */
function startOf(lua: Lua, name: string, length: number): number {
  const wanted = lua.typeAt(3) <= TYPE.nil ? 1 : Math.trunc(numberArgument(lua, 3, name));
  const place = wanted < 0 ? length + wanted : wanted - 1;
  return Math.min(length, Math.max(0, place));
}

function pushCaptures(lua: Lua, text: ByteString, match: Match, isWholeIfNone: boolean): number {
  const { captures, from, to } = match;
  lua.reserve();
  if (captures.length === 0 && isWholeIfNone) {
    lua.pushText(text.slice(from, to));
    return 1;
  }
  for (const capture of captures) pushCapture(lua, capture);
  return captures.length;
}

function pushCapture(lua: Lua, capture: Capture): void {
  const value = finished(capture);
  if (typeof value === "number") lua.pushNumber(value);
  else lua.pushText(value);
}

function finished(capture: Capture): ByteString | number {
  if (capture === null) throw new LuaError("unfinished capture");
  return capture;
}

function find(lua: Lua): number {
  const text = textArgument(lua, 1, "find");
  const pattern = textArgument(lua, 2, "find");
  const start = startOf(lua, "find", text.length);
  if (lua.booleanAt(4) || !SPECIAL.test(pattern)) {
    lua.budget.spendBytes(text.length);
    const at = text.indexOf(pattern, start);
    if (at === -1) {
      lua.pushNil();
      return 1;
    }
    lua.pushNumber(at + 1);
    lua.pushNumber(at + pattern.length);
    return 2;
  }
  const match = new Pattern(text, pattern, lua.budget).find(start);
  if (match === undefined) {
    lua.pushNil();
    return 1;
  }
  lua.pushNumber(match.from + 1);
  lua.pushNumber(match.to);
  return 2 + pushCaptures(lua, text, match, false);
}

function matchFirst(lua: Lua): number {
  const text = textArgument(lua, 1, "match");
  const pattern = textArgument(lua, 2, "match");
  const match = new Pattern(text, pattern, lua.budget).find(startOf(lua, "match", text.length));
  if (match !== undefined) return pushCaptures(lua, text, match, true);
  lua.pushNil();
  return 1;
}

/** In an iteration, `^` has no special meaning. */
function matchAll(lua: Lua): number {
  const text = textArgument(lua, 1, "gmatch");
  const pattern = new Pattern(text, textArgument(lua, 2, "gmatch"), lua.budget);
  let at = 0;
  lua.pushOneTimeFunction(() => {
    for (; at <= text.length; at += 1) {
      const match = pattern.matchAt(at);
      if (match === undefined) continue;
      at = match.to === match.from ? match.to + 1 : match.to;
      return pushCaptures(lua, text, match, true);
    }
    return 0;
  });
  return 1;
}

function replaceAll(lua: Lua): number {
  const text = textArgument(lua, 1, "gsub");
  const pattern = textArgument(lua, 2, "gsub");
  const type = lua.typeAt(3);
  const isReplacement = [TYPE.number, TYPE.string, TYPE.table, TYPE.function].some(
    (each) => each === type,
  );
  if (!isReplacement) argumentAt(3, "gsub", "string/function/table expected");
  const countMax = lua.typeAt(4) <= TYPE.nil ? text.length + 1 : numberArgument(lua, 4, "gsub");
  const isAnchored = pattern.startsWith("^");
  const matcher = new Pattern(text, pattern, lua.budget);
  let [result, at, count] = ["", 0, 0];
  while (count < countMax) {
    const match = matcher.matchAt(at, isAnchored ? 1 : 0);
    if (match !== undefined) {
      count += 1;
      const replaced = replacement(lua, text, match, type);
      if (!lua.budget.spendBytes(replaced.length)) throw new LuaError(lua.budget.excess ?? "");
      result += replaced;
    }
    if (match !== undefined && match.to > at) at = match.to;
    else if (at < text.length) {
      result += text[at] ?? "";
      at += 1;
    } else break;
    if (isAnchored) break;
  }
  lua.pushText(result + text.slice(at));
  lua.pushNumber(count);
  return 2;
}

function replacement(lua: Lua, text: ByteString, match: Match, type: number): ByteString {
  const whole = text.slice(match.from, match.to);
  const [first = whole] = match.captures;
  if (type === TYPE.number || type === TYPE.string) return expanded(lua.textAt(3), whole, match);
  if (type === TYPE.table) {
    pushCapture(lua, first);
    lua.getField(3);
  } else {
    lua.pushCopy(3);
    lua.call(pushCaptures(lua, text, match, true), 1);
  }
  const found = lua.typeAt(-1);
  const isKept = found === TYPE.nil || (found === TYPE.boolean && !lua.booleanAt(-1));
  if (!isKept && found !== TYPE.string && found !== TYPE.number) {
    throw new LuaError(`invalid replacement value (a ${lua.typeNameAt(-1)})`);
  }
  const replaced = isKept ? whole : lua.textAt(-1);
  lua.cut(-2);
  return replaced;
}

function expanded(template: ByteString, whole: ByteString, { captures }: Match): ByteString {
  return template.replaceAll(/%([\s\S]?)/gu, (_all, sign: string) => {
    if (!/[0-9]/u.test(sign)) return sign;
    if (sign === "0" || (sign === "1" && captures.length === 0)) return whole;
    const capture = captures[Number(sign) - 1];
    if (capture === undefined) throw new LuaError("invalid capture index");
    return String(finished(capture));
  });
}

function repeat(lua: Lua): number {
  const text = textArgument(lua, 1, "rep");
  const wanted = numberArgument(lua, 2, "rep");
  const count = text === "" || Number.isNaN(wanted) ? 0 : Math.max(0, Math.trunc(wanted));
  const length = text.length * count;
  if (!lua.budget.spendBytes(length) || !lua.budget.mayUse(length)) {
    throw new LuaError(lua.budget.excess ?? "");
  }
  lua.pushText(length === 0 ? "" : text.repeat(count));
  return 1;
}

export const STRING_FUNCTIONS: Readonly<Record<string, HostFunction>> = {
  rep: repeat,
  find,
  match: matchFirst,
  gmatch: matchAll,
  gsub: replaceAll,
};
