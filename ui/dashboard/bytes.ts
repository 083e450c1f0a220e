/**
 * Keys as bytes. A key can contain any bytes, so here it is a string with one character for each
 * byte, which compares like the store. It is shown and typed as on the command line: text as text,
 * everything else as `\xHH`.
 */
import type { KeyItem } from "../../clients/contract.ts";
import { type ByteString, bytesOf, latin1Of } from "../../clients/encoding/bytes.ts";
import { bytesTyped, shown as shownBytes } from "../../clients/encoding/escapes.ts";

export { asText } from "../../clients/encoding/bytes.ts";
export type { ByteString };

const encoder = new TextEncoder();

/** Returns a key of the API. */
export function keyOf(item: KeyItem): ByteString {
  return item.keyEncoding === "base64" ? atob(item.key) : latin1Of(encoder.encode(item.key));
}

/** Formats a key for people, on one line. */
export function shown(key: ByteString): string {
  return shownBytes(bytesOf(key));
}

/** The same for a text of the API, such as the name of a lock. */
export function shownText(text: string): string {
  return shown(keyOf({ key: text }));
}

/** Parses the output of `shown`. Unlike on the command line, every `\xHH` is a byte. */
export function typed(text: string): ByteString {
  return latin1Of(bytesTyped(text));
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
  return latin1Of(encoder.encode(text)).replace(/%(..)/gu, (_all, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}

function hexOf(byte: number): string {
  return byte.toString(16).toUpperCase().padStart(2, "0");
}
