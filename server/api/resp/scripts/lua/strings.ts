/** Lua's functions with patterns: find, match, gmatch and gsub. */

import type { ByteString } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { JoinedText } from "./joined-text.ts";
import { type HostFunction, type Lua, LuaError, TYPE } from "./lua.ts";
import { type Capture, type Match, Pattern } from "./patterns.ts";
import { replaced } from "./replacing.ts";

/** For longer texts, the time of `indexOf` can be the product of both lengths. */
const SHORT_BYTES = 250;
const BYTES_PER_LOOK = 2 ** 16;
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
    lua.counter.spendBytes(text.length);
    const at = indexOf(text, pattern, start, lua);
    if (at === -1) {
      lua.pushNil();
      return 1;
    }
    lua.pushNumber(at + 1);
    lua.pushNumber(at + pattern.length);
    return 2;
  }
  const match = new Pattern(text, pattern, lua.counter).find(start);
  if (match === undefined) {
    lua.pushNil();
    return 1;
  }
  lua.pushNumber(match.from + 1);
  lua.pushNumber(match.to);
  return 2 + pushCaptures(lua, text, match, false);
}

/** Long texts are found by the method of Knuth, Morris and Pratt. */
function indexOf(text: ByteString, wanted: ByteString, start: number, lua: Lua): number {
  if (wanted.length <= SHORT_BYTES) return text.indexOf(wanted, start);
  if (wanted.length > text.length - start) return -1;
  // For each beginning of `wanted`, the length of the longest shorter one with which it ends.
  const borders = new Int32Array(wanted.length + 1);
  const extended = (matched: number, code: number, at: number): number => {
    if (at % BYTES_PER_LOOK === 0) lua.spendBytes(BYTES_PER_LOOK);
    let length = matched;
    while (length > 0 && wanted.charCodeAt(length) !== code) length = borders[length] ?? 0;
    return wanted.charCodeAt(length) === code ? length + 1 : 0;
  };
  for (let at = 1; at < wanted.length; at += 1) {
    borders[at + 1] = extended(borders[at] ?? 0, wanted.charCodeAt(at), at);
  }
  for (let at = start, matched = 0; at < text.length; at += 1) {
    matched = extended(matched, text.charCodeAt(at), at + 1);
    if (matched === wanted.length) return at + 1 - matched;
  }
  return -1;
}

function matchFirst(lua: Lua): number {
  const text = textArgument(lua, 1, "match");
  const pattern = textArgument(lua, 2, "match");
  const match = new Pattern(text, pattern, lua.counter).find(startOf(lua, "match", text.length));
  if (match !== undefined) return pushCaptures(lua, text, match, true);
  lua.pushNil();
  return 1;
}

/** In an iteration, `^` has no special meaning. */
function matchAll(lua: Lua): number {
  const text = textArgument(lua, 1, "gmatch");
  const pattern = new Pattern(text, textArgument(lua, 2, "gmatch"), lua.counter);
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
  const matcher = new Pattern(text, pattern, lua.counter);
  const result = new JoinedText(lua);
  let at = 0;
  let count = 0;
  while (count < countMax) {
    const match = matcher.matchAt(at, isAnchored ? 1 : 0);
    if (match !== undefined) {
      count += 1;
      result.add(replacement(lua, text, match, type));
    }
    if (match !== undefined && match.to > at) at = match.to;
    else if (at < text.length) {
      result.add(text[at] ?? "");
      at += 1;
    } else break;
    if (isAnchored) break;
  }
  lua.pushText(result.end(text.slice(at)));
  lua.pushNumber(count);
  return 2;
}

function replacement(lua: Lua, text: ByteString, match: Match, type: number): ByteString {
  const whole = text.slice(match.from, match.to);
  const [first = whole] = match.captures;
  if (type === TYPE.number || type === TYPE.string) return expanded(lua, whole, match);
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
  const value = isKept ? whole : lua.textAt(-1);
  lua.cut(-2);
  return value;
}

/** Returns the third argument with the captures in it. */
function expanded(lua: Lua, whole: ByteString, { captures }: Match): ByteString {
  const textOf = (sign: string): ByteString => {
    if (!/[0-9]/u.test(sign)) return sign;
    if (sign === "0" || (sign === "1" && captures.length === 0)) return whole;
    const capture = captures[Number(sign) - 1];
    if (capture === undefined) throw new LuaError("invalid capture index");
    return String(finished(capture));
  };
  return replaced(lua, lua.textAt(3), /%([\s\S]?)/gu, ([, sign = ""]) => textOf(sign));
}

function repeat(lua: Lua): number {
  const text = textArgument(lua, 1, "rep");
  const wanted = numberArgument(lua, 2, "rep");
  const count = text === "" || Number.isNaN(wanted) ? 0 : Math.max(0, Math.trunc(wanted));
  const length = text.length * count;
  lua.counter.hold(length);
  lua.spendBytes(length);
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
