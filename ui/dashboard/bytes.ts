/**
 * Keys as bytes. A key can contain any bytes, so here it is a string with one character for each
 * byte, which compares like the store. It is shown and typed as on the command line: text as text,
 * everything else as `\xHH`.
 */
import type { KeyItem } from "../../clients/contract.ts";

/** One character, from U+0000 to U+00FF, for each byte. */
export type ByteString = string;

const OBEYED = String.raw`[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]`;
/** A backslash is escaped only if it would otherwise begin a byte. */
const ESCAPED = new RegExp(String.raw`${OBEYED}|\\(?=x[0-9A-Fa-f]{2})`, "gu");
const TYPED_BYTE = /\\x([0-9A-Fa-f]{2})/u;

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

function toBytes(text: ByteString): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/** In pieces, because the number of arguments of a call is limited. */
function fromBytes(bytes: Uint8Array): ByteString {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8_192) {
    text += String.fromCharCode(...bytes.subarray(at, at + 8_192));
  }
  return text;
}

/** Returns undefined if the bytes are not text. */
export function asText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns a key of the API. */
export function keyOf(item: KeyItem): ByteString {
  return item.keyEncoding === "base64" ? atob(item.key) : fromBytes(encoder.encode(item.key));
}

/** Formats a key for people, on one line. */
export function shown(key: ByteString): string {
  const text = asText(toBytes(key));
  if (text === undefined) return Array.from(key, shownByte).join("");
  return text.replaceAll(ESCAPED, (obeyed) => Array.from(encoder.encode(obeyed), hex).join(""));
}

/** The same for a text of the API, such as the name of a lock. */
export function shownText(text: string): string {
  return shown(keyOf({ key: text }));
}

/** Parses the output of `shown`. */
export function typed(text: string): ByteString {
  return text
    .split(TYPED_BYTE)
    .map((part, at) =>
      at % 2 === 0
        ? fromBytes(encoder.encode(part))
        : String.fromCharCode(Number.parseInt(part, 16)),
    )
    .join("");
}

/** Encodes a key for a URL without changing any byte. */
export function escaped(key: ByteString): string {
  return Array.from(key, (character) =>
    /[\w~-]/u.test(character) ? character : `%${hexOf(character.charCodeAt(0))}`,
  ).join("");
}

/** Returns undefined for a text that `escaped` cannot have created. */
export function unescaped(text: string): ByteString | undefined {
  if (/%(?![0-9A-Fa-f]{2})/u.test(text)) return undefined;
  // Text that a user typed into the address is UTF-8.
  return fromBytes(encoder.encode(text)).replace(/%(..)/gu, (_all, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}

function shownByte(character: string): string {
  const isPlain = character > " " && character < "\x7F" && character !== "\\";
  return isPlain ? character : hex(character.charCodeAt(0));
}

function hex(byte: number): string {
  return `\\x${hexOf(byte)}`;
}

function hexOf(byte: number): string {
  return byte.toString(16).toUpperCase().padStart(2, "0");
}
