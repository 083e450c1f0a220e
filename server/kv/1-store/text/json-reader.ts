/**
 * Reads JSON from its bytes, value by value. The text must be valid (json-check.ts). Only requested
 * values are created, and each can be read exactly as it was sent.
 */

import { type ByteRange, wholeOf } from "../bytes/byte-range.ts";
import { viewOf } from "../bytes/bytes.ts";
import { plainRunEnd } from "./plain-run.ts";

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const SPACE = 0x20;

export type JsonKind = "object" | "array" | "string" | "other";

export class JsonReader {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  /** Without any escape, a string ends at the next quote. */
  readonly #hasEscapes: boolean;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#hasEscapes = bytes.includes(BACKSLASH);
  }

  /** The number of bytes read so far. */
  get position(): number {
    return this.#at;
  }

  /** The kind of the next value. */
  get kind(): JsonKind {
    return kindOf(this.#next());
  }

  /** Enters the next value, an array or object. */
  enter(): void {
    this.#next();
    this.#at += 1;
  }

  /**
   * Whether the current array or object has more elements. If not, consumes its closing bracket.
   */
  hasMore(): boolean {
    const byte = this.#next();
    const isOver = byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;
    if (isOver || byte === COMMA) this.#at += 1;
    return !isOver;
  }

  /** Reads the name of the next member. Its value follows. */
  name(): ByteRange {
    const name = this.value();
    this.#next();
    this.#at += 1;
    return name;
  }

  /** Skips one value and returns the range of its bytes. */
  value(): ByteRange {
    const bytes = this.#bytes;
    const first = this.#next();
    const from = this.#at;
    if (first === QUOTE) this.#skipString();
    else if (first === OPEN_ARRAY || first === OPEN_OBJECT) this.#skipNested();
    else this.#skipWord();
    return { bytes, from, to: this.#at };
  }

  /** Returns the UTF-8 of a string; undefined if it has an unpaired surrogate. */
  text({ bytes, from, to }: ByteRange): ByteRange | undefined {
    const isPlain = !this.#hasEscapes || !bytes.subarray(from, to).includes(BACKSLASH);
    if (isPlain) return { bytes, from: from + 1, to: to - 1 };
    const text: unknown = JSON.parse(bytes.toString("utf8", from, to));
    if (typeof text !== "string" || LONE_SURROGATE.test(text)) return undefined;
    return wholeOf(Buffer.from(text, "utf8"));
  }

  /** Skips white space, and returns the next byte without consuming it. */
  #next(): number {
    const bytes = this.#bytes;
    let byte = bytes[this.#at] ?? 0;
    while (byte <= SPACE && this.#at < bytes.length) {
      this.#at += 1;
      byte = bytes[this.#at] ?? 0;
    }
    return byte;
  }

  #skipString(): void {
    const { length } = this.#bytes;
    let at = plainRunEnd(this.#view, this.#at + 1, length);
    while (this.#bytes[at] === BACKSLASH) at = plainRunEnd(this.#view, at + 2, length);
    this.#at = at + 1;
  }

  #skipNested(): void {
    let depth = 0;
    do {
      const byte = this.#bytes[this.#at];
      if (byte === QUOTE) {
        this.#skipString();
        continue;
      }
      if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth += 1;
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth -= 1;
      this.#at += 1;
    } while (depth > 0);
  }

  /** Skips a number, `true`, `false` or `null`. */
  #skipWord(): void {
    const bytes = this.#bytes;
    let at = this.#at;
    while (at < bytes.length && !endsWord(bytes[at] ?? 0)) at += 1;
    this.#at = at;
  }
}

const LONE_SURROGATE = /\p{Surrogate}/u;

/** Returns the kind of a value from its first byte. */
export function kindOf(byte: number | undefined): JsonKind {
  switch (byte) {
    case OPEN_OBJECT:
      return "object";
    case OPEN_ARRAY:
      return "array";
    case QUOTE:
      return "string";
    default:
      return "other";
  }
}

function endsWord(byte: number): boolean {
  return (
    byte <= SPACE ||
    byte === COMMA ||
    byte === COLON ||
    byte === CLOSE_ARRAY ||
    byte === CLOSE_OBJECT
  );
}
