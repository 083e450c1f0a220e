/**
 * Shows keys and values as text, in the command line and the dashboard. Control characters, line
 * ends, changes of the writing direction and bytes that are not text are shown as `\xHH`.
 */

import { asText, joined } from "./bytes.ts";

const OBEYED = String.raw`[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]`;
/** A backslash is only escaped if it would otherwise begin an escaped byte. */
const ESCAPED = new RegExp(String.raw`${OBEYED}|\\(?=x[0-9A-Fa-f]{2})`, "gu");
const ESCAPED_IN_LINES = new RegExp(String.raw`(?![\n\t]|\r\n)${OBEYED}`, "gu");
const TYPED_BYTE = /\\x([0-9A-Fa-f]{2})/u;

const ASCII_ESCAPES = Array.from({ length: 0x80 }, (_, byte) => hex(byte));
const SHOWN_BYTES = Array.from({ length: 0x100 }, (_, byte) => escapeByte(byte));
const SLICE_BYTES = 64 * 1024;

const encoder = new TextEncoder();

/** Shows a key on one line. */
export function shown(value: string | Uint8Array): string {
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

/** Takes every `\xHH` for a byte. */
export function bytesTyped(typed: string): Uint8Array {
  const parts = typed.split(TYPED_BYTE);
  return joined(
    parts.map((part, index) =>
      index % 2 === 0 ? encoder.encode(part) : Uint8Array.of(Number.parseInt(part, 16)),
    ),
  );
}

/** A sparse bitmap is text with millions of NULs, so ASCII has a fast path. */
export function escapeText(character: string): string {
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
