/**
 * Shows keys and values as text. Control characters, line ends, changes of the writing direction
 * and bytes that are not text are shown as `\xHH`, and keys can be typed in the same way:
 * `typedKey(shown(key))` is the same key. Other backslashes stand for themselves: `C:\x41` is the
 * name of a file, and never the key `C:A`.
 */

import { joined } from "../encoding/bytes.ts";
import type { Key } from "../encoding/key.ts";
import { UsageError } from "./arguments.ts";

const OBEYED = String.raw`[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]`;
/** A backslash is only escaped if it would otherwise begin an escaped byte. */
const ESCAPED = new RegExp(String.raw`${OBEYED}|\\(?=x[0-9A-Fa-f]{2})`, "gu");
const ESCAPED_IN_LINES = new RegExp(String.raw`(?![\n\t]|\r\n)${OBEYED}`, "gu");
const TYPED_BYTE = /\\x([0-9A-Fa-f]{2})/u;
/** Node.js uses this character for arguments that are not UTF-8. */
const REPLACEMENT = "\uFFFD";

const ASCII_ESCAPES = Array.from({ length: 0x80 }, (_, byte) => hex(byte));
const SHOWN_BYTES = Array.from({ length: 0x100 }, (_, byte) => escapeByte(byte));
const SLICE_BYTES = 64 * 1024;

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

/** Returns undefined if the bytes are not text. */
export function asText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Quotes a word for a shell. */
export function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

/** Shows a key on one line. */
export function shown(value: Key): string {
  const text = typeof value === "string" ? value : asText(value);
  if (text !== undefined) return text.replaceAll(ESCAPED, escapeText);
  return typeof value === "string" ? value : escapeBytes(value);
}

/** Shows a text with its line ends and tabs, but without other control characters. */
export function shownInLines(value: string | Uint8Array): string {
  const text = typeof value === "string" ? value : asText(value);
  return text === undefined ? shown(value) : text.replaceAll(ESCAPED_IN_LINES, escapeText);
}

/**
 * Returns equivalent JSON on one line: between tokens, a line end has the same meaning as a space.
 */
export function shownJson(json: string): string {
  return json.replaceAll(/[\n\r\t]/gu, " ").replaceAll(new RegExp(OBEYED, "gu"), (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

export function typedKey(typed: string): Key {
  return typedAs(typed, [""]);
}

/**
 * Like `typedKey`, for a prefix. The rest of the key affects how the prefix is shown: digits turn a
 * backslash into an escape, and a byte that is not text causes all special bytes to be escaped.
 */
export function typedPrefix(typed: string): Key {
  return typedAs(typed, ["", "x00", "00", "0", "\\xFF"]);
}

/** Interprets escapes only if a key with one of `endings` would be shown like this. */
function typedAs(typed: string, endings: readonly string[]): Key {
  if (typed.includes(REPLACEMENT)) {
    throw new UsageError("the key is not UTF-8; type each byte that is not text as \\xHH");
  }
  const isShown = endings.some((ending) => {
    const key = shown(bytesTyped(typed + ending));
    // This character is shown as itself, but can only be typed as bytes.
    return key.replaceAll(REPLACEMENT, escapeText) === typed + ending;
  });
  if (!isShown) return typed;
  const bytes = bytesTyped(typed);
  return asText(bytes) ?? bytes;
}

function bytesTyped(typed: string): Uint8Array {
  const parts = typed.split(TYPED_BYTE);
  return joined(
    parts.map((part, index) =>
      index % 2 === 0 ? encoder.encode(part) : Uint8Array.of(Number.parseInt(part, 16)),
    ),
  );
}

export function typedValue(typed: string): string {
  if (!typed.includes(REPLACEMENT)) return typed;
  throw new UsageError("the value is not UTF-8; pass it on standard input: put KEY -");
}

/** A sparse bitmap is text with millions of NULs, so ASCII has a fast path. */
function escapeText(character: string): string {
  return (
    ASCII_ESCAPES[character.charCodeAt(0)] ?? Array.from(encoder.encode(character), hex).join("")
  );
}

/** Works in slices, since an array with a string for each byte of a large value fills the heap. */
function escapeBytes(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
    text += Array.from(bytes.subarray(at, at + SLICE_BYTES), (byte) => SHOWN_BYTES[byte]).join("");
  }
  return text;
}

function escapeByte(byte: number): string {
  const isPlain = byte > 0x20 && byte < 0x7f && byte !== 0x5c;
  return isPlain ? String.fromCharCode(byte) : hex(byte);
}

function hex(byte: number): string {
  return `\\x${byte.toString(16).toUpperCase().padStart(2, "0")}`;
}
