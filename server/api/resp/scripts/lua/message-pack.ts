/** The library `cmsgpack`: https://msgpack.org, with the choices of the one in Redis. */
import { type ByteString, rangeOf } from "../../../../kv/index.ts";
import { argumentAt, numberArgument, textArgument } from "./arguments.ts";
import { type HostFunction, type Lua, LuaError, TYPE } from "./lua.ts";

/** Deeper tables are written as nil. */
const DEPTH_MAX = 16;
const TWO_32 = 2 ** 32;

function bytes(...values: readonly number[]): ByteString {
  return String.fromCharCode(...values.map((value) => value & 0xff));
}

/** A number in big-endian order. */
function wide(value: number, length: number): ByteString {
  const buffer = Buffer.alloc(8);
  buffer.writeBigInt64BE(BigInt.asIntN(64, BigInt(value)));
  return buffer.toString("latin1", 8 - length);
}

interface Sizes {
  /** The first byte for small lengths, which it contains, and the limit of these. */
  readonly small: number;
  readonly smallMax: number;
  /** The first bytes for lengths of one, two and four bytes. */
  readonly one: number | undefined;
  readonly two: number;
  readonly four: number;
}

const TEXTS: Sizes = { small: 0xa0, smallMax: 31, one: 0xd9, two: 0xda, four: 0xdb };
const LISTS: Sizes = { small: 0x90, smallMax: 15, one: undefined, two: 0xdc, four: 0xdd };
const MAPS: Sizes = { small: 0x80, smallMax: 15, one: undefined, two: 0xde, four: 0xdf };

function sized({ small, smallMax, one, two, four }: Sizes, length: number): ByteString {
  if (length <= smallMax) return bytes(small | length);
  if (one !== undefined && length <= 0xff) return bytes(one, length);
  return length <= 0xffff ? bytes(two) + wide(length, 2) : bytes(four) + wide(length, 4);
}

function packedNumber(value: number): ByteString {
  if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 63) return packedFraction(value);
  if (value >= 0) {
    if (value <= 0x7f) return bytes(value);
    if (value <= 0xff) return bytes(0xcc, value);
    if (value <= 0xffff) return bytes(0xcd) + wide(value, 2);
    return value < TWO_32 ? bytes(0xce) + wide(value, 4) : bytes(0xcf) + wide(value, 8);
  }
  if (value >= -32) return bytes(value);
  if (value >= -0x80) return bytes(0xd0, value);
  if (value >= -0x8000) return bytes(0xd1) + wide(value, 2);
  return value >= -(2 ** 31) ? bytes(0xd2) + wide(value, 4) : bytes(0xd3) + wide(value, 8);
}

function packedFraction(value: number): ByteString {
  const buffer = Buffer.alloc(9);
  if (Math.fround(value) === value) {
    buffer[0] = 0xca;
    buffer.writeFloatBE(value, 1);
    return buffer.toString("latin1", 0, 5);
  }
  buffer[0] = 0xcb;
  buffer.writeDoubleBE(value, 1);
  return buffer.toString("latin1");
}

/** Returns the value on top, and leaves it there. */
function packed(lua: Lua, depth: number): ByteString {
  lua.reserve();
  lua.spendValue();
  switch (lua.typeAt(-1)) {
    case TYPE.string: {
      const text = lua.textAt(-1);
      return sized(TEXTS, text.length) + text;
    }
    case TYPE.number:
      return packedNumber(lua.numberAt(-1));
    case TYPE.boolean:
      return bytes(lua.booleanAt(-1) ? 0xc3 : 0xc2);
    case TYPE.table:
      return depth === DEPTH_MAX ? bytes(0xc0) : packedTable(lua, depth + 1);
    default:
      return bytes(0xc0);
  }
}

function packedTable(lua: Lua, depth: number): ByteString {
  const { count, isList } = shapeOf(lua);
  let text = "";
  if (isList) {
    for (let place = 1; place <= count; place += 1) {
      lua.pushItem(-1, place);
      text += packed(lua, depth);
      lua.cut(-2);
    }
  } else {
    lua.pushNil();
    while (lua.next(-2)) {
      lua.pushCopy(-2);
      text += packed(lua, depth);
      lua.cut(-2);
      text += packed(lua, depth);
      lua.cut(-2);
    }
  }
  lua.counter.spendBytes(text.length);
  return sized(isList ? LISTS : MAPS, count) + text;
}

/** A list has the keys from 1 to its length. */
function shapeOf(lua: Lua): { readonly count: number; readonly isList: boolean } {
  let count = 0;
  let longest = 0;
  let isList = true;
  lua.pushNil();
  while (lua.next(-2)) {
    const key = lua.typeAt(-2) === TYPE.number ? lua.numberAt(-2) : 0;
    isList &&= Number.isInteger(key) && key > 0;
    longest = Math.max(longest, key);
    count += 1;
    lua.cut(-2);
  }
  return { count, isList: isList && longest === count };
}

/** The text must stay at the bottom of the stack. */
class Unpacker {
  readonly #lua: Lua;
  readonly #bytes: ByteString;
  at: number;

  constructor(lua: Lua, text: ByteString, at: number) {
    this.#lua = lua;
    this.#bytes = text;
    this.at = Math.trunc(at);
  }

  get isOver(): boolean {
    return this.at >= this.#bytes.length;
  }

  push(): void {
    const lua = this.#lua;
    lua.expectValue(1);
    const first = this.#unsigned(1);
    if (first <= 0x7f) lua.pushNumber(first);
    else if (first >= 0xe0) lua.pushNumber(first - 0x100);
    else if (first <= 0x8f) this.#map(first & 0x0f);
    else if (first <= 0x9f) this.#list(first & 0x0f);
    else if (first <= 0xbf) this.#text(first & 0x1f);
    else this.#long(first);
  }

  #long(first: number): void {
    const lua = this.#lua;
    switch (first) {
      case 0xc0:
        lua.pushNil();
        return;
      case 0xc2:
      case 0xc3:
        lua.pushBoolean(first === 0xc3);
        return;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        this.#text(this.#unsigned(1 << (first - 0xc4)));
        return;
      case 0xca:
        lua.pushNumber(this.#take(4).readFloatBE());
        return;
      case 0xcb:
        lua.pushNumber(this.#take(8).readDoubleBE());
        return;
      case 0xcc:
      case 0xcd:
      case 0xce:
        lua.pushNumber(this.#unsigned(1 << (first - 0xcc)));
        return;
      case 0xcf:
        lua.pushNumber(Number(this.#take(8).readBigUInt64BE()));
        return;
      case 0xd0:
      case 0xd1:
      case 0xd2: {
        const length = 1 << (first - 0xd0);
        lua.pushNumber(this.#take(length).readIntBE(0, length));
        return;
      }
      case 0xd3:
        lua.pushNumber(Number(this.#take(8).readBigInt64BE()));
        return;
      case 0xd9:
      case 0xda:
      case 0xdb:
        this.#text(this.#unsigned(1 << (first - 0xd9)));
        return;
      case 0xdc:
      case 0xdd:
        this.#list(this.#unsigned(first === 0xdc ? 2 : 4));
        return;
      case 0xde:
      case 0xdf:
        this.#map(this.#unsigned(first === 0xde ? 2 : 4));
        return;
      default:
        throw new LuaError("Bad data format in input.");
    }
  }

  /** Returns the position of the skipped bytes. */
  #skip(length: number): number {
    // The script chooses the first position, which may be NaN.
    if (!(this.at + length <= this.#bytes.length)) throw new LuaError("Missing bytes in input.");
    this.at += length;
    return this.at - length;
  }

  #take(length: number): Buffer {
    return rangeOf(this.#bytes.slice(this.#skip(length), this.at)).bytes;
  }

  #unsigned(length: number): number {
    let value = 0;
    for (let at = this.#skip(length); at < this.at; at += 1)
      value = 256 * value + this.#bytes.charCodeAt(at);
    return value;
  }

  #text(length: number): void {
    this.#lua.pushSlice(1, this.#skip(length), length);
  }

  #list(length: number): void {
    this.#lua.pushTable();
    for (let place = 1; place <= length; place += 1) {
      this.push();
      this.#lua.setItem(-2, place);
    }
  }

  #map(length: number): void {
    this.#lua.pushTable();
    for (let left = length; left > 0; left -= 1) {
      this.push();
      if (this.#lua.typeAt(-1) === TYPE.nil) throw new LuaError("table index is nil");
      this.push();
      this.#lua.set(-3);
    }
  }
}

/** Without a limit, everything is read, and only the values are returned. */
function unpack(lua: Lua, name: string, limit: number | undefined, from: number): number {
  const text = textArgument(lua, 1, name);
  if (from < 0 || from > text.length) {
    throw new LuaError(`Start offset ${from} greater than input length ${text.length}.`);
  }
  lua.spendBytes(text.length * 16);
  lua.cut(1);
  const unpacker = new Unpacker(lua, text, from);
  if (limit !== undefined) lua.pushNil();
  let count = 0;
  for (; !unpacker.isOver && count < (limit ?? text.length); count += 1) unpacker.push();
  if (limit === undefined) return count;
  lua.pushNumber(unpacker.isOver ? -1 : unpacker.at);
  lua.replace(2);
  return count + 1;
}

export const MESSAGE_PACK_LIBRARY: Readonly<Record<string, HostFunction>> = {
  pack: (lua) => {
    const count = lua.top;
    if (count === 0) argumentAt(0, "pack", "MessagePack pack needs input.");
    let text = "";
    for (let at = 1; at <= count; at += 1) {
      lua.pushCopy(at);
      text += packed(lua, 0);
      lua.cut(-2);
    }
    lua.pushText(text);
    return 1;
  },
  unpack: (lua) => unpack(lua, "unpack", undefined, 0),
  unpack_one: (lua) => {
    const from = lua.top < 2 ? 0 : numberArgument(lua, 2, "unpack_one");
    return unpack(lua, "unpack_one", 1, from);
  },
  unpack_limit: (lua) => {
    const limit = numberArgument(lua, 2, "unpack_limit");
    return unpack(lua, "unpack_limit", limit, lua.top < 3 ? 0 : numberArgument(lua, 3, ""));
  },
};
