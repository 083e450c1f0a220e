/**
 * Checks whether bytes are one JSON text (RFC 8259), without building anything: a few bits of
 * state, and a table with the next state for each state and byte. It works in portions, so that a
 * large text does not block the event loop.
 *
 * - It accepts what JSON.parse accepts, within limits on depth and on the number of values.
 * - Brackets and commas are not in the table, because what may follow them depends on the open
 *   brackets.
 */
import { isUtf8 } from "node:buffer";
import { LIMITS } from "../../../../clients/contract.ts";
import { viewOf } from "../bytes/bytes.ts";
import { plainRunEnd } from "./plain-run.ts";

export type JsonVerdict = "valid" | "more" | BadJson;

export interface BadJson {
  readonly kind: "bad-json";
  readonly message: string;
}

const BAD_JSON = badJson("the body is not valid JSON");
const NOT_UTF8 = badJson("JSON is UTF-8");
const TOO_DEEP = badJson(`JSON is nested at most ${LIMITS.jsonDepthMax} levels deep`);
const TOO_MANY = badJson(`JSON has at most ${LIMITS.jsonValuesMax} values`);

/** The states, named after what is expected next. TransitionTable creates those within tokens. */
const NOTHING = 0;
const VALUE = 1;
const VALUE_OR_END = 2;
const KEY = 3;
const KEY_OR_END = 4;
const COLON = 5;
const COMMA_OR_END = 6;
/** Inside a string. */
const IN_KEY = 7;
const IN_VALUE = 8;
const FIRST_MADE = 9;

/** Brackets and commas have codes above all states, and `#turn` computes the next state. */
const OPEN_ARRAY = 250;
const OPEN_OBJECT = 251;
const CLOSE_ARRAY = 252;
const CLOSE_OBJECT = 253;
const COMMA = 254;
const FIRST_TURN = OPEN_ARRAY;

const SPACE = " \t\n\r";
const DIGITS = "0123456789";

class TransitionTable {
  readonly next = new Uint8Array(FIRST_TURN * 256);
  /** States in which a number may end with the text. */
  readonly isNumberEnd = new Uint8Array(FIRST_TURN);
  #made = FIRST_MADE;

  constructor() {
    for (const state of [VALUE, VALUE_OR_END, KEY, KEY_OR_END, COLON, COMMA_OR_END]) {
      this.#on(state, SPACE, state);
    }
    this.#afterValue(COMMA_OR_END);
    this.#on(COLON, ":", VALUE);
    this.#string([KEY, KEY_OR_END], IN_KEY, COLON);
    this.#on(KEY_OR_END, "}", CLOSE_OBJECT);
    this.#value([VALUE, VALUE_OR_END]);
    this.#on(VALUE_OR_END, "]", CLOSE_ARRAY);
  }

  #on(state: number, bytes: string, next: number): void {
    for (const byte of Buffer.from(bytes, "latin1")) this.next[state * 256 + byte] = next;
  }

  #state(): number {
    return this.#made++;
  }

  #value(from: readonly number[]): void {
    this.#string(from, IN_VALUE, COMMA_OR_END);
    this.#number(from);
    for (const state of from) {
      this.#on(state, "[", OPEN_ARRAY);
      this.#on(state, "{", OPEN_OBJECT);
    }
    for (const literal of ["true", "false", "null"]) this.#literal(from, literal);
  }

  #afterValue(state: number): void {
    this.#on(state, SPACE, COMMA_OR_END);
    this.#on(state, ",", COMMA);
    this.#on(state, "]", CLOSE_ARRAY);
    this.#on(state, "}", CLOSE_OBJECT);
  }

  #literal(from: readonly number[], literal: string): void {
    let states = from;
    for (const [at, letter] of [...literal].entries()) {
      const next = at === literal.length - 1 ? COMMA_OR_END : this.#state();
      for (const state of states) this.#on(state, letter, next);
      states = [next];
    }
  }

  /** Bytes from 0x80 belong to characters, because the text is valid UTF-8. */
  #string(from: readonly number[], inside: number, after: number): void {
    const escaped = this.#state();
    for (const state of from) this.#on(state, '"', inside);
    this.next.fill(inside, inside * 256 + 0x20, inside * 256 + 0x100);
    this.#on(inside, '"', after);
    this.#on(inside, "\\", escaped);
    this.#on(escaped, '"\\/bfnrt', inside);
    let hex = escaped;
    for (const digits of ["u", HEX_DIGITS, HEX_DIGITS, HEX_DIGITS]) {
      const next = this.#state();
      this.#on(hex, digits, next);
      hex = next;
    }
    this.#on(hex, HEX_DIGITS, inside);
  }

  #number(from: readonly number[]): void {
    const minus = this.#state();
    const zero = this.#numberEnd();
    const integer = this.#numberEnd();
    const point = this.#state();
    const fraction = this.#numberEnd();
    const exponent = this.#state();
    const sign = this.#state();
    const power = this.#numberEnd();
    for (const state of [...from, minus]) {
      this.#on(state, DIGITS, integer);
      this.#on(state, "0", zero);
    }
    for (const state of from) this.#on(state, "-", minus);
    this.#on(integer, DIGITS, integer);
    for (const state of [zero, integer]) this.#on(state, ".", point);
    for (const state of [point, fraction]) this.#on(state, DIGITS, fraction);
    for (const state of [zero, integer, fraction]) this.#on(state, "eE", exponent);
    this.#on(exponent, "+-", sign);
    for (const state of [exponent, sign, power]) this.#on(state, DIGITS, power);
  }

  /** A state in which the number may be complete. Whatever may follow a value may follow here. */
  #numberEnd(): number {
    const state = this.#state();
    this.#afterValue(state);
    this.isNumberEnd[state] = 1;
    return state;
  }
}

const HEX_DIGITS = "0123456789abcdefABCDEF";
const { next: NEXT, isNumberEnd: IS_NUMBER_END } = new TransitionTable();

type JsonLimits = Readonly<Record<"jsonDepthMax" | "jsonValuesMax", number>>;

const WORD_BITS = 32;

export class JsonCheck {
  readonly #limits: JsonLimits;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;
  #state = VALUE;
  #depth = 0;
  /** One bit for each open bracket, the innermost lowest: 1 for an object. */
  #objects = 0;
  /** The bits of the outer brackets, if those do not fit into one word. */
  #outer: number[] | undefined;
  #values = 1;

  constructor(bytes: Uint8Array, limits: JsonLimits = LIMITS) {
    this.#limits = limits;
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }

  /** Checks `count` more bytes. Returns "more" if unchecked bytes remain. */
  advance(count: number): JsonVerdict {
    const bytes = this.#bytes;
    if (this.#at === 0 && !isUtf8(bytes)) return NOT_UTF8;
    const end = Math.min(bytes.length, this.#at + count);
    let state = this.#state;
    for (let at = this.#at; at < end; ) {
      state = NEXT[state * 256 + (bytes[at] ?? 0)] ?? NOTHING;
      if (state >= FIRST_TURN) state = this.#turn(state);
      if (state === NOTHING) return this.#complaint();
      at += 1;
      if (state === IN_VALUE || state === IN_KEY) at = plainRunEnd(this.#view, at, end);
    }
    this.#at = end;
    this.#state = state;
    if (end < bytes.length) return "more";
    const isWhole = state === COMMA_OR_END || IS_NUMBER_END[state] === 1;
    return isWhole && this.#depth === 0 ? "valid" : BAD_JSON;
  }

  #turn(turn: number): number {
    const isInObject = (this.#objects & 1) === 1;
    switch (turn) {
      case OPEN_ARRAY:
        return this.#open(0) ? VALUE_OR_END : NOTHING;
      case OPEN_OBJECT:
        return this.#open(1) ? KEY_OR_END : NOTHING;
      case COMMA:
        this.#values += 1;
        if (this.#depth === 0 || this.#values > this.#limits.jsonValuesMax) return NOTHING;
        return isInObject ? KEY : VALUE;
      default:
        if (this.#depth === 0 || isInObject !== (turn === CLOSE_OBJECT)) return NOTHING;
        this.#depth -= 1;
        this.#objects >>>= 1;
        if (this.#depth % WORD_BITS === 0) this.#objects = this.#outer?.pop() ?? 0;
        return COMMA_OR_END;
    }
  }

  #open(bit: 0 | 1): boolean {
    if (this.#depth > 0 && this.#depth % WORD_BITS === 0) {
      this.#outer ??= [];
      this.#outer.push(this.#objects);
    }
    this.#depth += 1;
    this.#values += 1;
    this.#objects = (this.#objects << 1) | bit;
    return this.#depth <= this.#limits.jsonDepthMax && this.#values <= this.#limits.jsonValuesMax;
  }

  #complaint(): BadJson {
    if (this.#depth > this.#limits.jsonDepthMax) return TOO_DEEP;
    return this.#values > this.#limits.jsonValuesMax ? TOO_MANY : BAD_JSON;
  }
}

function badJson(message: string): BadJson {
  return { kind: "bad-json", message };
}
