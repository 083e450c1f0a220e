/**
 * Lua's patterns. Its own functions can take forever for a short pattern, and nothing could stop
 * them, so these count their steps.
 */
import type { ByteString } from "../../../../kv/index.ts";
import { LuaError } from "./lua.ts";
import type { StepCounter } from "./step-counter.ts";

const CAPTURES_MAX = 32;
const DEPTH_MAX = 200;
/** The length of a capture that is still open, or that is a position. */
const OPEN = -1;
const POSITION = -2;
/** The cost of one step of matching. */
const STEPS_PER_LOOK = 4;
/** Shorter classes and captures cost no more than a step. */
const LONG_BYTES = 64;

/** Null for an unfinished capture, which is an error only if it is used. */
export type Capture = ByteString | number | null;

export interface Match {
  readonly from: number;
  readonly to: number;
  /** Texts, and positions from 1. */
  readonly captures: readonly Capture[];
}

/** One bit for each class, by the code of a byte. */
const CLASS_NAMES = "acdlpsuwxz";
const CLASSES = Uint16Array.from({ length: 256 }, (_, code) => {
  const text = String.fromCharCode(code);
  const isMember = [
    /[A-Za-z]/.test(text),
    code < 0x20 || code === 0x7f,
    /[0-9]/.test(text),
    /[a-z]/.test(text),
    /[!-/:-@[-`{-~]/.test(text),
    /[ \t\n\v\f\r]/.test(text),
    /[A-Z]/.test(text),
    /[A-Za-z0-9]/.test(text),
    /[0-9A-Fa-f]/.test(text),
    code === 0,
  ];
  return isMember.reduce((bits, one, at) => bits | (one ? 1 << at : 0), 0);
});

export class Pattern {
  readonly #text: ByteString;
  readonly #pattern: ByteString;
  readonly #counter: StepCounter;
  #starts: number[] = [];
  #lengths: number[] = [];
  #depth = 0;

  constructor(text: ByteString, pattern: ByteString, counter: StepCounter) {
    this.#text = text;
    this.#pattern = pattern;
    this.#counter = counter;
  }

  /** Returns the first match that begins at `from` or, unless it is anchored, after it. */
  find(from: number): Match | undefined {
    const isAnchored = this.#pattern.startsWith("^");
    for (let at = from; at <= this.#text.length; at += 1) {
      const match = this.matchAt(at, isAnchored ? 1 : 0);
      if (match !== undefined) return match;
      if (isAnchored) return undefined;
    }
    return undefined;
  }

  matchAt(from: number, patternAt = 0): Match | undefined {
    this.#starts = [];
    this.#lengths = [];
    this.#depth = 0;
    const to = this.#match(from, patternAt);
    if (to === -1) return undefined;
    return { from, to, captures: this.#starts.map((_, index) => this.#capture(index)) };
  }

  #capture(index: number): Capture {
    const start = this.#starts[index] ?? 0;
    const length = this.#lengths[index] ?? OPEN;
    if (length === OPEN) return null;
    return length === POSITION ? start + 1 : this.#text.slice(start, start + length);
  }

  /** Returns the end of the match of the rest of the pattern, or -1. */
  #match(from: number, patternAt: number): number {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw new LuaError("pattern too complex");
    const end = this.#matchRest(from, patternAt);
    this.#depth -= 1;
    return end;
  }

  #matchRest(from: number, patternAt: number): number {
    const text = this.#text;
    const pattern = this.#pattern;
    let at = from;
    let next = patternAt;
    for (;;) {
      this.#look();
      if (next >= pattern.length) return at;
      const first = pattern[next];
      const second = pattern[next + 1];
      if (first === "(") {
        return second === ")" ? this.#open(at, next + 2, POSITION) : this.#open(at, next + 1, OPEN);
      }
      if (first === ")") return this.#close(at, next + 1);
      if (first === "$" && next + 1 === pattern.length) return at === text.length ? at : -1;
      if (first === "%" && second === "b") {
        at = this.#balanced(at, next + 2);
        if (at === -1) return -1;
        next += 4;
        continue;
      }
      if (first === "%" && second === "f") {
        next += 2;
        if (pattern[next] !== "[") throw new LuaError("missing '[' after '%f' in pattern");
        const end = this.#classEnd(next);
        const before = at === 0 ? 0 : text.charCodeAt(at - 1);
        const here = at === text.length ? 0 : text.charCodeAt(at);
        if (this.#isInSet(before, next, end - 1) || !this.#isInSet(here, next, end - 1)) return -1;
        next = end;
        continue;
      }
      if (first === "%" && second !== undefined && second >= "0" && second <= "9") {
        at = this.#repeated(at, second);
        if (at === -1) return -1;
        next += 2;
        continue;
      }
      const end = this.#classEnd(next);
      const suffix = pattern[end];
      if (suffix === "*") return this.#longest(at, next, end, 0);
      if (suffix === "+") return this.#longest(at, next, end, 1);
      if (suffix === "-") return this.#shortest(at, next, end);
      const isOne = this.#isOne(at, next, end);
      if (suffix === "?") {
        const found = isOne ? this.#match(at + 1, end + 1) : -1;
        if (found !== -1) return found;
        next = end + 1;
      } else if (isOne) {
        at = at + 1;
        next = end;
      } else return -1;
    }
  }

  #look(): void {
    if (!this.#counter.spend(STEPS_PER_LOOK)) throw new LuaError(this.#counter.excess ?? "");
  }

  /** A step may compare a whole class or capture. */
  #lookAtLong(length: number): void {
    if (length <= LONG_BYTES || this.#counter.spendBytes(length * 16)) return;
    throw new LuaError(this.#counter.excess ?? "");
  }

  #open(at: number, next: number, length: number): number {
    if (this.#starts.length >= CAPTURES_MAX) throw new LuaError("too many captures");
    this.#starts.push(at);
    this.#lengths.push(length);
    const end = this.#match(at, next);
    if (end === -1) {
      this.#starts.pop();
      this.#lengths.pop();
    }
    return end;
  }

  #close(at: number, next: number): number {
    const index = this.#lengths.lastIndexOf(OPEN);
    if (index === -1) throw new LuaError("invalid pattern capture");
    this.#lengths[index] = at - (this.#starts[index] ?? 0);
    const end = this.#match(at, next);
    if (end === -1) this.#lengths[index] = OPEN;
    return end;
  }

  #longest(at: number, next: number, end: number, least: number): number {
    let count = 0;
    while (this.#isOne(at + count, next, end)) {
      this.#look();
      count += 1;
    }
    for (; count >= least; count -= 1) {
      const found = this.#match(at + count, end + 1);
      if (found !== -1) return found;
    }
    return -1;
  }

  #shortest(from: number, next: number, end: number): number {
    for (let at = from; ; at += 1) {
      const found = this.#match(at, end + 1);
      if (found !== -1) return found;
      if (!this.#isOne(at, next, end)) return -1;
    }
  }

  #balanced(at: number, next: number): number {
    const text = this.#text;
    const opening = this.#pattern[next];
    const closing = this.#pattern[next + 1];
    if (opening === undefined || closing === undefined) throw new LuaError("unbalanced pattern");
    if (text[at] !== opening) return -1;
    let open = 1;
    for (let place = at + 1; place < text.length; place += 1) {
      this.#look();
      if (text[place] === closing) {
        open -= 1;
        if (open === 0) return place + 1;
      } else if (text[place] === opening) open += 1;
    }
    return -1;
  }

  #repeated(at: number, digit: string): number {
    const index = Number(digit) - 1;
    const start = this.#starts[index];
    const length = this.#lengths[index] ?? OPEN;
    if (start === undefined || length === OPEN) throw new LuaError("invalid capture index");
    const part = this.#text.slice(start, start + Math.max(0, length));
    this.#lookAtLong(part.length);
    return this.#text.startsWith(part, at) ? at + part.length : -1;
  }

  /** Returns the place behind the class that begins here. */
  #classEnd(from: number): number {
    const pattern = this.#pattern;
    if (pattern[from] === "%") {
      if (from + 1 >= pattern.length) {
        throw new LuaError("malformed pattern (ends with '%')");
      }
      return from + 2;
    }
    if (pattern[from] !== "[") return from + 1;
    let at = from + 1;
    if (pattern[at] === "^") at += 1;
    do {
      if (at >= pattern.length) throw new LuaError("malformed pattern (missing ']')");
      at += pattern[at] === "%" ? 2 : 1;
    } while (pattern[at] !== "]");
    this.#lookAtLong(at - from);
    return at + 1;
  }

  #isOne(at: number, from: number, end: number): boolean {
    if (at >= this.#text.length) return false;
    const code = this.#text.charCodeAt(at);
    const first = this.#pattern[from];
    if (first === ".") return true;
    if (first === "%") return isOfClass(code, this.#pattern[from + 1] ?? "");
    if (first === "[") return this.#isInSet(code, from, end - 1);
    return this.#pattern.charCodeAt(from) === code;
  }

  /** `last` is the place of the closing bracket. */
  #isInSet(code: number, from: number, last: number): boolean {
    const pattern = this.#pattern;
    this.#lookAtLong(last - from);
    const isNegated = pattern[from + 1] === "^";
    for (let at = from + (isNegated ? 2 : 1); at < last; at += 1) {
      if (pattern[at] === "%") {
        at += 1;
        if (isOfClass(code, pattern[at] ?? "")) return !isNegated;
      } else if (pattern[at + 1] === "-" && at + 2 < last) {
        if (pattern.charCodeAt(at) <= code && code <= pattern.charCodeAt(at + 2)) {
          return !isNegated;
        }
        at += 2;
      } else if (pattern.charCodeAt(at) === code) return !isNegated;
    }
    return isNegated;
  }
}

/** `name` is the letter after `%`. A capital letter stands for all other bytes. */
function isOfClass(code: number, name: string): boolean {
  const lower = name.toLowerCase();
  const at = name === "" ? -1 : CLASS_NAMES.indexOf(lower);
  if (at === -1) return name.charCodeAt(0) === code;
  return (((CLASSES[code] ?? 0) >> at) & 1) === (name === lower ? 1 : 0);
}
