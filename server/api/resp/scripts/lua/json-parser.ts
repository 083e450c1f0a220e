/** Reads JSON into values of Lua, with the errors of cjson, which some scripts show. */

import type { ByteString } from "../../../../kv/index.ts";
import { JoinedText } from "./joined-text.ts";
import { DEPTH_MAX, type JsonSettings } from "./json-settings.ts";
import { type Lua, LuaError } from "./lua.ts";

/** The beginning of what C takes for a number, and JSON does not. */
const INVALID_NUMBER = /^(?:\+|-?(?:0[x\d]|inf|nan))/iu;
const NUMBER = /[-+]?(?:0x[0-9a-f]+|inf(?:inity)?|nan|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)/iuy;
const PLAIN = /[^"\\]*/uy;
const SIMPLE: Readonly<Record<string, string>> = {
  '"': '"',
  "\\": "\\",
  "/": "/",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
};

type Kind = "{" | "}" | "[" | "]" | ":" | "," | "string" | "number" | "word" | "end" | "invalid";

interface Token {
  readonly kind: Kind;
  /** From 0. */
  readonly at: number;
  readonly text: ByteString;
  readonly number: number;
}

const TOKEN_NAMES: Readonly<Record<Kind, string>> = {
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ":": "T_COLON",
  ",": "T_COMMA",
  string: "T_STRING",
  number: "T_NUMBER",
  word: "T_BOOLEAN",
  end: "T_END",
  invalid: "invalid token",
};

export class JsonParser {
  readonly #lua: Lua;
  readonly #text: ByteString;
  readonly #settings: JsonSettings;
  #at = 0;

  constructor(lua: Lua, text: ByteString, settings: JsonSettings) {
    this.#lua = lua;
    this.#settings = settings;
    this.#text = text;
  }

  push(): void {
    if (this.#text.length >= 2 && (this.#text[0] === "\0" || this.#text[1] === "\0")) {
      throw new LuaError("JSON parser does not support UTF-16 or UTF-32");
    }
    this.#value(this.#next(), 0);
    const last = this.#next();
    if (last.kind !== "end") this.#fail("the end", last);
  }

  #fail(expected: string, { kind, at, text }: Token): never {
    const found = kind === "invalid" && text !== "" ? text : nameOf(kind, text);
    throw new LuaError(`Expected ${expected} but found ${found} at character ${at + 1}`);
  }

  #value(token: Token, depth: number): void {
    const lua = this.#lua;
    lua.expectValue();
    switch (token.kind) {
      case "string":
        lua.pushText(token.text);
        return;
      case "number":
        lua.pushNumber(token.number);
        return;
      case "word":
        if (token.text === "null") lua.pushNull();
        else lua.pushBoolean(token.text === "true");
        return;
      case "{":
      case "[":
        if (depth >= Math.min(this.#settings.decodeDepthMax, DEPTH_MAX)) {
          throw new LuaError(
            `Found too many nested data structures (${depth + 1}) at character ${token.at + 1}`,
          );
        }
        if (token.kind === "{") this.#object(depth + 1);
        else this.#list(depth + 1);
        return;
      default:
        this.#fail("value", token);
    }
  }

  #object(depth: number): void {
    this.#lua.pushTable();
    let token = this.#next();
    if (token.kind === "}") return;
    for (;;) {
      if (token.kind !== "string") this.#fail("object key string", token);
      this.#lua.pushText(token.text);
      const colon = this.#next();
      if (colon.kind !== ":") this.#fail("colon", colon);
      this.#value(this.#next(), depth);
      this.#lua.set(-3);
      const end = this.#next();
      if (end.kind === "}") return;
      if (end.kind !== ",") this.#fail("comma or object end", end);
      token = this.#next();
    }
  }

  #list(depth: number): void {
    this.#lua.pushTable();
    let token = this.#next();
    if (token.kind === "]") return;
    for (let place = 1; ; place += 1) {
      this.#value(token, depth);
      this.#lua.setItem(-2, place);
      const end = this.#next();
      if (end.kind === "]") return;
      if (end.kind !== ",") this.#fail("comma or array end", end);
      token = this.#next();
    }
  }

  #next(): Token {
    const text = this.#text;
    while (isSpace(text.charCodeAt(this.#at))) this.#at += 1;
    const at = this.#at;
    const sign = text[at];
    const token = (kind: Kind, value = "", number = 0): Token => ({
      kind,
      at,
      text: value,
      number,
    });
    if (sign === undefined) return token("end");
    if ("{}[]:,".includes(sign)) {
      this.#at += 1;
      return token(sign as Kind);
    }
    if (sign === '"') return this.#string(at);
    for (const word of ["true", "false", "null"]) {
      if (!text.startsWith(word, at)) continue;
      this.#at += word.length;
      return token("word", word);
    }
    NUMBER.lastIndex = at;
    const [found] = NUMBER.exec(text) ?? [];
    if (found === undefined) return token("invalid");
    if (this.#settings.decodesInvalid === "off" && INVALID_NUMBER.test(found)) {
      return token("invalid", /^[-\d]/u.test(found) ? "invalid number" : "");
    }
    this.#at += found.length;
    return token("number", found, numberOf(found));
  }

  #string(at: number): Token {
    const text = this.#text;
    const invalid = (place: number, problem: string): Token => ({
      kind: "invalid",
      at: place,
      text: problem,
      number: 0,
    });
    const value = new JoinedText(this.#lua);
    this.#at += 1;
    for (;;) {
      this.#lua.spend(1);
      PLAIN.lastIndex = this.#at;
      const [plain = ""] = PLAIN.exec(text) ?? [];
      this.#at += plain.length;
      const sign = text[this.#at];
      if (sign === undefined) return invalid(this.#at, "unexpected end of string");
      if (sign === '"') {
        this.#at += 1;
        return { kind: "string", at, text: value.end(plain), number: 0 };
      }
      const escaped = text[this.#at + 1] ?? "";
      const simple = SIMPLE[escaped];
      if (simple !== undefined) {
        value.add(plain + simple);
        this.#at += 2;
      } else {
        const code = escaped === "u" ? this.#codePoint() : undefined;
        if (code === undefined) {
          const problem = escaped === "u" ? "invalid unicode escape code" : "invalid escape code";
          return invalid(this.#at, problem);
        }
        value.add(plain + Buffer.from(String.fromCodePoint(code)).toString("latin1"));
      }
    }
  }

  /** Reads `\u` with four digits, and the second half of a pair. */
  #codePoint(): number | undefined {
    const first = this.#unit(this.#at);
    if (first === undefined || (first >= 0xdc00 && first < 0xe000)) return undefined;
    if (first < 0xd800 || first >= 0xe000) {
      this.#at += 6;
      return first;
    }
    const second = this.#unit(this.#at + 6);
    if (second === undefined || second < 0xdc00 || second >= 0xe000) return undefined;
    this.#at += 12;
    return 0x10000 + (first - 0xd800) * 0x400 + (second - 0xdc00);
  }

  #unit(at: number): number | undefined {
    const digits = /^\\u([0-9a-fA-F]{4})/u.exec(this.#text.slice(at, at + 6))?.[1];
    return digits === undefined ? undefined : Number.parseInt(digits, 16);
  }
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09 || code === 0x0a || code === 0x0d;
}

function nameOf(kind: Kind, text: ByteString): string {
  return kind === "word" && text === "null" ? "T_NULL" : TOKEN_NAMES[kind];
}

/** Parses a number as `strtod` does. */
function numberOf(text: string): number {
  const digits = text.toLowerCase().replace(/^[-+]/u, "");
  const value = digits.startsWith("inf") ? Number.POSITIVE_INFINITY : Number(digits);
  return text.startsWith("-") ? -value : value;
}
