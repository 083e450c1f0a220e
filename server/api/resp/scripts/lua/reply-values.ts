/**
 * Turns replies of commands into values of Lua, and the result of a script into a reply, by the
 * rules of Redis: https://redis.io/docs/latest/develop/programmability/lua-api/
 */
import type { ByteString } from "../../../../kv/index.ts";
import { textOfDouble } from "../../wire/doubles.ts";
import type { Protocol } from "../../wire/reply.ts";
import { type Lua, LuaError, TYPE } from "./lua.ts";
import { replaced } from "./replacing.ts";

const ZERO = "0".charCodeAt(0);

/** Reads one reply of a command, and pushes its value. */
export class ReplyReader {
  readonly #lua: Lua;
  readonly #text: ByteString;
  #at = 0;

  constructor(lua: Lua, text: ByteString) {
    this.#lua = lua;
    this.#text = text;
  }

  push(): void {
    const lua = this.#lua;
    const kind = this.#text[this.#at];
    if (kind !== "$" && kind !== "*" && kind !== ":") {
      this.#pushRare(kind, this.#line());
      return;
    }
    const number = this.#integer();
    if (kind === ":") lua.pushNumber(number);
    else if (number === -1) lua.pushBoolean(false);
    else if (kind === "$") lua.pushText(this.#bytes(number));
    else this.#pushList(number);
  }

  /** Reads the number in a line, without a string if its digits can be added exactly. */
  #integer(): number {
    const text = this.#text;
    const isNegative = text[this.#at + 1] === "-";
    let at = this.#at + (isNegative ? 2 : 1);
    let value = 0;
    for (; text.charCodeAt(at) >= ZERO; at += 1) value = 10 * value + (text.charCodeAt(at) - ZERO);
    if (!Number.isSafeInteger(value)) return Number(this.#line());
    this.#at = at + 2;
    return isNegative ? -value : value;
  }

  #pushRare(kind: string | undefined, line: ByteString): void {
    const lua = this.#lua;
    switch (kind) {
      case "+":
        this.#pushFields("ok", () => lua.pushText(line));
        return;
      case "-":
        pushFailure(lua, line);
        return;
      case "_":
        lua.pushNil();
        return;
      case "#":
        lua.pushBoolean(line === "t");
        return;
      case ",":
        this.#pushFields("double", () => lua.pushNumber(doubleOf(line)));
        return;
      case "(":
        this.#pushFields("big_number", () => lua.pushText(line));
        return;
      case "=":
        this.#pushVerbatim(this.#bytes(Number(line)));
        return;
      case "%":
        this.#pushFields("map", () => this.#pushMap(Number(line)));
        return;
      case "~":
        this.#pushFields("set", () => this.#pushSet(Number(line)));
        return;
      default:
        throw new Error("a reply begins with its type");
    }
  }

  #line(): ByteString {
    const end = this.#text.indexOf("\r\n", this.#at);
    const line = this.#text.slice(this.#at + 1, end);
    this.#at = end + 2;
    return line;
  }

  #bytes(length: number): ByteString {
    const from = this.#at;
    this.#at += length + 2;
    return this.#text.slice(from, from + length);
  }

  /** Pushes a table with one field. */
  #pushFields(name: string, pushValue: () => void): void {
    this.#lua.pushTable(0, 1);
    pushValue();
    this.#lua.setField(-2, name);
  }

  #pushList(length: number): void {
    this.#lua.pushTable(length);
    for (let place = 1; place <= length; place += 1) {
      this.push();
      this.#lua.setItem(-2, place);
    }
  }

  /** The table grows as in Redis, since that decides the order of its fields. */
  #pushMap(pairs: number): void {
    this.#lua.pushTable();
    for (let left = pairs; left > 0; left -= 1) {
      this.push();
      this.push();
      this.#lua.set(-3);
    }
  }

  #pushSet(length: number): void {
    this.#lua.pushTable();
    for (let left = length; left > 0; left -= 1) {
      this.push();
      this.#lua.pushBoolean(true);
      this.#lua.set(-3);
    }
  }

  #pushVerbatim(text: ByteString): void {
    this.#pushFields("verbatim_string", () => {
      this.#lua.pushTable(0, 2);
      this.#lua.pushText(text.slice(0, 3));
      this.#lua.setField(-2, "format");
      this.#lua.pushText(text.slice(4));
      this.#lua.setField(-2, "string");
    });
  }
}

function doubleOf(text: string): number {
  if (text === "inf") return Number.POSITIVE_INFINITY;
  return text === "-inf" ? Number.NEGATIVE_INFINITY : Number(text);
}

/** Pushes what `redis.error_reply` returns, and what failed commands raise. */
export function pushFailure(lua: Lua, text: ByteString): void {
  lua.pushTable(0, 1);
  lua.pushText(text);
  lua.setField(-2, "err");
}

/** An error without a line number, like the errors of commands. */
export function failure(text: ByteString): LuaError {
  return new LuaError(text, (lua) => pushFailure(lua, text));
}

const DEPTH_MAX = 200;
const LOWEST = "-9223372036854775808";
const NONE: Readonly<Record<Protocol, string>> = { 2: "$-1\r\n", 3: "_\r\n" };

/** Writes the result of a script for its client. */
export class ResultWriter {
  readonly #lua: Lua;
  readonly #client: Protocol;
  /** The version that the script has chosen for its own replies. */
  readonly #script: Protocol;

  constructor(lua: Lua, client: Protocol, script: Protocol) {
    this.#lua = lua;
    this.#client = client;
    this.#script = script;
  }

  /** Removes the value on top, and returns it as a reply. */
  take(depth = 0): ByteString {
    this.#lua.spendValue();
    const isTooDeep = depth > DEPTH_MAX || !this.#lua.reserve();
    const reply = isTooDeep ? "-ERR reached lua stack limit\r\n" : this.#write(depth);
    this.#lua.cut(-2);
    return reply;
  }

  #write(depth: number): ByteString {
    const lua = this.#lua;
    switch (lua.typeAt(-1)) {
      case TYPE.string:
        return bulk(lua.textAt(-1));
      case TYPE.number:
        return `:${integerOf(lua.numberAt(-1))}\r\n`;
      case TYPE.boolean: {
        const isTrue = lua.booleanAt(-1);
        if (this.#script === 3 && this.#client === 3) return isTrue ? "#t\r\n" : "#f\r\n";
        if (this.#script === 3) return isTrue ? ":1\r\n" : ":0\r\n";
        return isTrue ? ":1\r\n" : NONE[this.#client];
      }
      case TYPE.table:
        return this.#special(depth) ?? this.#list(depth);
      default:
        return NONE[this.#client];
    }
  }

  /** Converts a table whose field, such as `err` or `ok`, names the type of the reply. */
  #special(depth: number): ByteString | undefined {
    if (!this.#lua.mayHaveFields(-1)) return undefined;
    const failed = this.#field("err", TYPE.string, () => this.#lua.textAt(-1));
    if (failed !== undefined) return `-${this.#line(failed)}\r\n`;
    const ok = this.#field("ok", TYPE.string, () => this.#lua.textAt(-1));
    if (ok !== undefined) return `+${this.#line(ok)}\r\n`;
    const double = this.#field("double", TYPE.number, () => doubleText(this.#lua.numberAt(-1)));
    if (double !== undefined) return this.#client === 3 ? `,${double}\r\n` : bulk(double);
    const map = this.#field("map", TYPE.table, () => this.#pairs(depth, true));
    if (map !== undefined) return map;
    const set = this.#field("set", TYPE.table, () => this.#pairs(depth, false));
    if (set !== undefined) return set;
    const big = this.#field("big_number", TYPE.string, () => this.#lua.textAt(-1));
    if (big !== undefined) return this.#client === 3 ? `(${this.#line(big)}\r\n` : bulk(big);
    return this.#field("verbatim_string", TYPE.table, () => {
      const format = this.#field("format", TYPE.string, () => this.#lua.textAt(-1)) ?? "txt";
      const text = this.#field("string", TYPE.string, () => this.#lua.textAt(-1)) ?? "";
      if (this.#client === 2) return bulk(text);
      return `=${text.length + 4}\r\n${format.slice(0, 3).padEnd(3)}:${text}\r\n`;
    });
  }

  /** In C, a text also ends before a zero. */
  #line(text: ByteString): ByteString {
    return inOneLine(this.#lua, text.split("\0", 1)[0] ?? "");
  }

  /** Reads a field of the table on top if it has this type. */
  #field(name: string, type: number, read: () => ByteString): ByteString | undefined {
    this.#lua.pushField(-1, name);
    const value = this.#lua.typeAt(-1) === type ? read() : undefined;
    this.#lua.cut(-2);
    return value;
  }

  #pairs(depth: number, isMap: boolean): ByteString {
    const lua = this.#lua;
    let text = "";
    let count = 0;
    lua.pushNil();
    while (lua.next(-2)) {
      lua.pushCopy(-2);
      text += this.take(depth + 1);
      if (isMap) text += this.take(depth + 1);
      else lua.cut(-2);
      count += 1;
    }
    if (this.#client === 3) return `${isMap ? "%" : "~"}${count}\r\n${text}`;
    return `*${isMap ? 2 * count : count}\r\n${text}`;
  }

  /** The items up to the first nil. */
  #list(depth: number): ByteString {
    const lua = this.#lua;
    let text = "";
    let count = 0;
    for (;;) {
      lua.pushItem(-1, count + 1);
      if (lua.typeAt(-1) === TYPE.nil) break;
      text += this.take(depth + 1);
      count += 1;
    }
    lua.cut(-2);
    return `*${count}\r\n${text}`;
  }
}

/** With the shortest digits, as scores. */
function doubleText(value: number): ByteString {
  if (Number.isNaN(value)) return "nan";
  return Object.is(value, -0) ? "-0" : textOfDouble(value);
}

function bulk(text: ByteString): ByteString {
  return `$${text.length}\r\n${text}\r\n`;
}

export function inOneLine(lua: Lua, text: ByteString): ByteString {
  return replaced(lua, text, /[\r\n]/gu, () => " ");
}

/** Numbers lose their fraction. Those that do not fit into 64 bits become the lowest one. */
function integerOf(value: number): string {
  const whole = Math.trunc(value);
  if (Number.isSafeInteger(whole)) return String(whole === 0 ? 0 : whole);
  return Math.abs(whole) < 2 ** 63 ? String(BigInt(whole)) : LOWEST;
}
