/**
 * Reads keys and values from the command line. Keys can be typed as they are shown:
 * `typedKey(shown(key))` is the same key. Other backslashes stand for themselves: `C:\x41` is the
 * name of a file, and never the key `C:A`.
 */

import { asText } from "../encoding/bytes.ts";
import { bytesTyped, escapeText, shown } from "../encoding/escapes.ts";
import type { Key } from "../encoding/key.ts";
import { UsageError } from "./arguments.ts";

/** Node.js uses this character for arguments that are not UTF-8. */
const REPLACEMENT = "\uFFFD";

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

export function typedValue(typed: string): string {
  if (!typed.includes(REPLACEMENT)) return typed;
  throw new UsageError("the value is not UTF-8; pass it on standard input: put KEY -");
}
