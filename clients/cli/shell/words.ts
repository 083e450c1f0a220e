/**
 * Splits lines of the shell into words. Both kinds of quotes keep a word together. A word that
 * begins with a bracket is JSON up to the closing bracket, including quotes. A backslash stands for
 * itself except in front of a double quote, since keys may contain \xHH.
 */
import { UsageError } from "../arguments.ts";

export interface Word {
  readonly text: string;
  /** The position in the line, including quotes. */
  readonly start: number;
  readonly end: number;
  readonly kind: "plain" | "quoted" | "json";
  /** A quote or bracket is missing its end, so the word continues to the end of the line. */
  readonly isOpen: boolean;
}

export function wordsOf(line: string): readonly Word[] {
  const words: Word[] = [];
  for (let at = 0; at < line.length; ) {
    if (/\s/u.test(line[at] ?? "")) at += 1;
    else {
      const word = /[{[]/u.test(line[at] ?? "") ? jsonAt(line, at) : wordAt(line, at);
      words.push(word);
      at = word.end;
    }
  }
  return words;
}

/** Returns the contents of the words. Throws if a closing quote is missing. */
export function typedWords(line: string): readonly string[] {
  const words = wordsOf(line);
  if (words.some(({ kind, isOpen }) => isOpen && kind !== "json")) {
    throw new UsageError("a closing quote is missing");
  }
  return words.map(({ text }) => text);
}

/** Returns the word as it must be typed. */
export function quoted(text: string): string {
  if (text !== "" && !/[\s'"]/u.test(text) && !/^[{[]/u.test(text)) return text;
  return text.includes("'") ? `"${text.replaceAll('"', '\\"')}"` : `'${text}'`;
}

function wordAt(line: string, start: number): Word {
  let text = "";
  let quote = "";
  let kind: Word["kind"] = "plain";
  let at = start;
  for (; at < line.length; at += 1) {
    const character = line[at] ?? "";
    if (character === quote) quote = "";
    else if (quote === "" && /\s/u.test(character)) break;
    else if (quote === "" && /['"]/u.test(character)) {
      quote = character;
      kind = "quoted";
    } else if (quote === '"' && character === "\\" && line[at + 1] === '"') {
      text += '"';
      at += 1;
    } else text += character;
  }
  return { text, start, end: at, kind, isOpen: quote !== "" };
}

function jsonAt(line: string, start: number): Word {
  let depth = 0;
  let isString = false;
  for (let at = start; at < line.length; at += 1) {
    const character = line[at] ?? "";
    if (isString && character === "\\") at += 1;
    else if (character === '"') isString = !isString;
    else if (!isString && /[{[]/u.test(character)) depth += 1;
    else if (!isString && /[}\]]/u.test(character)) depth -= 1;
    if (depth === 0) {
      const end = at + 1;
      return { text: line.slice(start, end), start, end, kind: "json", isOpen: false };
    }
  }
  return { text: line.slice(start), start, end: line.length, kind: "json", isOpen: true };
}
