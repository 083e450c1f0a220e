/**
 * Splits a JSON array into its elements while it arrives, since the file may be larger than memory.
 */
import { invalid, RECORD_CHARACTERS_MAX } from "./record.ts";

export interface Element {
  /** The text of the element. It ends in the right place, but may be invalid JSON. */
  readonly json: string;
  /** The line on which it begins. The first has number 1. */
  readonly line: number;
}

export class ArrayReader {
  /** The examined beginning of the current element. Apart from `#text`, it is copied only once. */
  #before = "";
  /** The text that follows it. */
  #text = "";
  #line: number;
  /** The position up to which the text was examined. */
  #at = 0;
  #depth = 0;
  #isString = false;
  #isEmpty = true;
  #isClosed = false;

  /** `line` is the line of the opening bracket, which is not passed to `take`. */
  constructor(line: number) {
    this.#line = line;
  }

  /** The text after the closing bracket, or undefined before it. */
  get rest(): string | undefined {
    return this.#isClosed ? this.#text : undefined;
  }

  *take(chunk: string): Generator<Element, void, undefined> {
    this.#text += chunk;
    while (this.#at < this.#text.length && !this.#isClosed) {
      const character = this.#text[this.#at];
      this.#at += 1;
      if (this.#isString) {
        if (character === "\\") this.#at += 1;
        this.#isString = character !== '"';
      } else if (this.#isAtEnd(character)) {
        this.#isClosed = character === "]";
        const element = this.#element();
        if (element !== undefined) yield element;
      }
    }
    if (this.#isClosed) return;
    this.#before += this.#text;
    this.#at -= this.#text.length;
    this.#text = "";
    if (this.#before.length <= RECORD_CHARACTERS_MAX) return;
    invalid(`line ${this.#line}: it is longer than any record`);
  }

  /** Whether an element ends here. Only called outside of strings. */
  #isAtEnd(character: string | undefined): boolean {
    const isOutermost = this.#depth === 0;
    if (character === '"') this.#isString = true;
    else if (character === "{" || character === "[") this.#depth += 1;
    else if ((character === "}" || character === "]") && !isOutermost) this.#depth -= 1;
    return isOutermost && (character === "," || character === "]");
  }

  #element(): Element | undefined {
    const text = this.#before + this.#text.slice(0, this.#at - 1);
    this.#before = "";
    const json = text.trim();
    const line = this.#line + linesIn(text.slice(0, text.length - text.trimStart().length));
    this.#line += linesIn(text);
    this.#text = this.#text.slice(this.#at);
    this.#at = 0;
    if (json !== "") {
      this.#isEmpty = false;
      return { json, line };
    }
    if (this.#isClosed && this.#isEmpty) return undefined;
    return invalid(`line ${line}: there is a superfluous comma; remove it`);
  }
}

export function linesIn(text: string): number {
  return text.split("\n").length - 1;
}
