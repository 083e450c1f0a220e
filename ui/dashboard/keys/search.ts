/**
 * What the list of keys shows: the keys with a prefix, or those that match a pattern such as
 * `users:*:profile`. A star stands for any bytes; the star in a key is typed as `\x2A`.
 */
import { type ByteString, shown, typed } from "../bytes.ts";

export interface Search {
  readonly prefix: ByteString;
  /** The text behind each star. Without stars, keys may continue after the prefix. */
  readonly parts: readonly ByteString[];
}

export function searchOf([prefix = "", ...parts]: readonly ByteString[]): Search {
  return { prefix, parts };
}

export function typedSearch(text: string): Search {
  return searchOf(text.split("*").map(typed));
}

export function shownSearch({ prefix, parts }: Search): string {
  return [prefix, ...parts].map((part) => shown(part).replaceAll("*", "\\x2A")).join("*");
}

/** The earliest place of each part leaves the most room for the others, so nothing is retried. */
export function matches({ prefix, parts }: Search, key: ByteString): boolean {
  let at = prefix.length;
  for (const part of parts.slice(0, -1)) {
    const found = key.indexOf(part, at);
    if (found === -1) return false;
    at = found + part.length;
  }
  return key.startsWith(prefix) && key.slice(at).endsWith(parts.at(-1) ?? "");
}
